import { expect, it } from 'vitest';
import type { ClusterView } from '../../../../../scripts/access/view.js';
import { awaitReplay } from '../../../../../scripts/operations/reconcile/reach-verdict.js';
import { fakeClock } from '../../fakes.js';
import { followingView } from '../../status/following-view.js';

/** The cluster becomes healthy after ten minutes. @param before gets a position that moves */
async function verdictAfter(before: (replayed: string) => ClusterView) {
  const clock = fakeClock();
  const start = clock.now();
  const look = async () =>
    Promise.resolve(clock.now() - start < 600_000 ? before(`0/${clock.now()}`) : followingView());
  return awaitReplay({ look, clock });
}

it('waits for a lag as long as the server replays', async () => {
  expect(await verdictAfter((replayed) => followingView({ replayed, lag: 900 }))).toMatchObject({ prefix: 'pgraft' });
});

it.each<[string, (replayed: string) => ClusterView]>([
  ['lags by', (replayed) => followingView({ replayed }, { lag: 900 })],
  ['its replay is paused', (replayed) => followingView({ replayed, lag: 900 }, { paused: 'yes' })],
  ['which the image lacks', (replayed) => ({ ...followingView({ replayed }), missing: ['a library'] })],
])('gives up while a replay moves that does not end: %s', async (problem, before) => {
  await expect(verdictAfter(before)).rejects.toThrow(problem);
});
