/** What holds for the cluster of any release after one deploy of this version. */
import { expect } from 'vitest';
import type { ClusterProject } from './cluster-project.js';

export async function expectEmptyPlan(project: ClusterProject): Promise<void> {
  const { status, output } = await project.npm('plan');
  expect(status, output).toBe(0);
}
