/** The sentence that sums up the full status and the short one. Pure. */
import { isLeaderUnknown, leaderOf, primaryOf, type ClusterView } from '../access/view.js';
import { commitsWait } from './failover.js';
import { isMajorityUnknown, problemsOf, quorumOf } from './health.js';
import { standbyMeaning, standbyOf } from './standby.js';

/** One sentence: healthy or not, and what that means. */
export function healthSentence(view: ClusterView): string {
  if (isLeaderUnknown(view)) return 'not healthy: its servers are too busy to tell whether a majority is up';
  return `${problemsOf(view).length === 0 ? 'healthy' : 'not healthy'}: ${meaningOf(view)}`;
}

function meaningOf(view: ClusterView): string {
  const standby = standbyOf(view);
  if (standby !== undefined) return standbyMeaning(standby);
  const { up, voters, meaning } = quorumOf(view);
  if (!isMajorityUnknown(view)) return meaning;
  return `${up} of ${voters} servers ${up === 1 ? 'answers' : 'answer'}, and ${knownOfWrites(view)}`;
}

/** If counting the servers does not tell whether writes go on, only a leader that answers does. */
function knownOfWrites(view: ClusterView): string {
  const [primary, leader] = [primaryOf(view), leaderOf(view)];
  if (primary !== undefined)
    return commitsWait(view, primary) ? `commits wait on ${primary.container}` : `${primary.container} accepts writes`;
  if (leader !== undefined) return `${leader.container} leads, but accepts no writes yet`;
  return 'whether the cluster accepts writes is not known';
}
