/** Waits out an election, so that plan review does not describe a cluster that is briefly without a leader. */
import { majority } from '../../cluster/quorum.js';
import type { Clock } from '../lib/clock.js';
import { votersOf } from './health.js';
import { standbyOf } from './standby.js';
import { primaryOf, type ClusterView } from '../access/view.js';

// An election after a silent failure takes two seconds, and a busy machine may answer late.
const timeout = 5_000;
const pollInterval = 200;

/**
 * Polls for up to five seconds until a server accepts writes. Returns immediately if no majority is running.
 *
 * @returns the last view read
 */
export async function waitForLeader(
  read: () => Promise<ClusterView | undefined>,
  clock: Clock,
): Promise<ClusterView | undefined> {
  const start = clock.now();
  for (;;) {
    const view = await read();
    if (view === undefined || primaryOf(view) !== undefined || !majorityRuns(view)) return view;
    if (standbyOf(view) !== undefined) return view;
    if (clock.now() - start >= timeout) return view;
    await clock.sleep(pollInterval);
  }
}

function majorityRuns(view: ClusterView): boolean {
  const voters = votersOf(view);
  const running = view.nodes.filter(({ id, docker }) => voters.includes(id) && docker.status === 'running');
  return running.length >= majority(voters.length);
}
