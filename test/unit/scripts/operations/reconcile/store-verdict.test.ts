/** The verdict of a standalone cluster whose backup store stays down. */
import { expect, it, vi } from 'vitest';
import type { ClusterView } from '../../../../../scripts/access/view.js';
import { awaitVerdict } from '../../../../../scripts/operations/reconcile/health.js';
import type { Run } from '../../../../../scripts/operations/shared/step.js';
import { healthyView, silentReport } from '../../fakes.js';

vi.mock('../../../../../scripts/lib/clock.js', async (original) => {
  let now = 0;
  const sleep = async (ms: number) => Promise.resolve(void (now += ms));
  return { ...(await original<object>()), systemClock: { now: () => now, sleep } };
});

const backups = { made: [], underWay: undefined, gaps: [], archivedAt: undefined, schedule: 'never', failure: 'away' };
const failing: ClusterView = { ...healthyView(3), backups };

/** @returns its notes */
async function verdict(view: ClusterView, hasDeployed: boolean): Promise<string[]> {
  const notes: string[] = [];
  const report = { ...silentReport(), note: (line: string) => notes.push(line) };
  await awaitVerdict({ report, hasDeployed, withNewLive: async () => Promise.resolve(view) } as unknown as Run);
  return notes;
}

it('is a warning after a change has been deployed', async () => {
  expect(await verdict(failing, true)).toEqual([
    'warning: the change is deployed, but the backups do not work: backups are failing: away',
  ]);
});

it('is a failure of a start that has deployed nothing, and beside any other problem', async () => {
  await expect(verdict(failing, false)).rejects.toThrow('backups are failing');
  await expect(verdict({ ...failing, preloadProblems: ['no library'] }, true)).rejects.toThrow('no library');
});
