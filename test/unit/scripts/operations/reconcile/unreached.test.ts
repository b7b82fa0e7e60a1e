import { expect, it, vi } from 'vitest';
import type { Live } from '../../../../../scripts/access/open.js';
import type { ClusterView } from '../../../../../scripts/access/view.js';
import { configureCompanions } from '../../../../../scripts/operations/reconcile/health.js';
import { reachVerdict } from '../../../../../scripts/operations/reconcile/reach-verdict.js';
import type { Run } from '../../../../../scripts/operations/shared/step.js';
import { readStatus } from '../../../../../scripts/status/read-status.js';
import { fakeClock, healthyView, silentReport } from '../../fakes.js';

vi.mock('../../../../../scripts/status/read-status.js', () => ({ readStatus: vi.fn() }));

const unreached = [{ container: 'pgraft-replica1', host: '192.0.2.2', ports: [5432] }];
const view: ClusterView = {
  ...healthyView(3),
  poolers: [
    { container: 'pgraft-rw-2', leads: 'primary', port: 6432, to: ['pgraft-primary'], problem: undefined, unreached },
  ],
};

it('goes on to the later repairs although a pooler misses a standby', async () => {
  vi.mocked(readStatus).mockResolvedValue(view);
  const withLive: Run['withLive'] = async (work) => work({} as Live);
  const run = { report: silentReport(), withLive } as unknown as Run;
  await configureCompanions(run);
  expect(run.healthy).toBeUndefined();
});

it('does not call such a cluster healthy in the end', async () => {
  const tools = { look: () => Promise.resolve(view), repair: () => Promise.resolve(), clock: fakeClock() };
  await expect(reachVerdict(tools)).rejects.toThrow('it does not reach pgraft-replica1');
});
