/** What the suites that share a cluster have in common. */
import { afterAll, beforeAll } from 'vitest';
import { ClusterProject, type Context } from '../../support/cluster-project.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';

export const names = ['primary', 'replica1', 'replica2'];
/** Of shared-cluster.test.ts: all that one of its suites needs, so that no server is replaced between two of them. */
export const common = { nodes: names.length, memory: 512, backup: true };

/** One project for the whole file. It has no cluster yet, since the first suite looks at how that is made. */
export function sharedProject(): () => ClusterProject {
  let opened: ClusterProject | undefined;
  const project = () => {
    if (opened === undefined) throw new Error('the project was not opened; see the error of beforeAll');
    return opened;
  };
  beforeAll(async () => {
    opened = await ClusterProject.open();
  });
  showLogsOfFailed(project);
  afterAll(async () => {
    await opened?.close();
  });
  return project;
}

/** Have a healthy cluster of these settings, also where the suites before have failed or were not selected. */
export async function haveRunning(project: ClusterProject, context: Context): Promise<void> {
  project.configure(context);
  if ((await project.npm('status')).status === 0 && (await project.npm('plan')).status === 0) return;
  await project.mustStart();
}
