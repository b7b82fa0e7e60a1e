/** Whether the archive that a standby cluster follows is alive, from what its source has left beside it. Pure. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import type { FollowFacts } from '../access/follow-facts.js';

/** Seconds, as in images/server/node/sites/follow-status.sh. A primary gives a sign each minute, and it is read as often. */
const silenceLimit = 600;

/**
 * Why the archive gets no more WAL, with advice. Undefined if nothing says so, which is all that older images can tell.
 *
 * @param prefix of the standby cluster
 * @param facts of its servers
 */
export function deadArchiveProblem(prefix: string, facts: readonly FollowFacts[]): string | undefined {
  const noted = facts.find(({ ended }) => ended !== undefined);
  // that is a step of this cluster's own promotion, and the archive has every commit
  if (noted?.ended === 'demoted' && noted.successor === prefix) return undefined;
  if (noted !== undefined)
    return `archive ${noted.archive} has ended: cluster ${noted.source} ${endingText(noted, prefix)}`;
  const silence = silenceOf(facts);
  if (silence === undefined || silence <= silenceLimit) return undefined;
  return (
    `cluster ${facts[0]?.source ?? ''} has given no sign of life for ${prettyMs(silence * 1000)}: it is down, does not reach the store, ` +
    `or backs up elsewhere; see its status. If it is lost, ${commandName('promote', '--force')} makes this cluster take over`
  );
}

/** For the status page. */
export function lifeLine(facts: readonly FollowFacts[]): string {
  const silence = silenceOf(facts);
  return `Its last sign of life: ${silence === undefined ? 'not known' : `${silence === 0 ? '0s' : prettyMs(silence * 1000)} ago`}`;
}

/** A server that cannot read the store has an older reading. */
function silenceOf(facts: readonly FollowFacts[]): number | undefined {
  const known = facts.flatMap(({ silence }) => silence ?? []);
  return known.length === 0 ? undefined : Math.min(...known);
}

function endingText({ ended = '', successor = '' }: FollowFacts, prefix: string): string {
  // this cluster has taken over, and has lost or given up that data since
  const own = `this cluster, whose own backups have the commits since; ${commandName('restore')} reaches them`;
  if (successor === prefix && ended === 'follows') return `has become a standby of ${own}`;
  if (successor === prefix && ended === 'fenced')
    return `is fenced by an earlier promotion of ${own}. To give those commits up, run ${commandName('promote', '--unfence')} for the source`;
  const follow = commandName('follow');
  const turn = `name cluster ${successor} in standbyOf, deploy, and run ${commandName('follow', '--again')}`;
  switch (ended) {
    case 'demoted':
      return `is demoted in favour of cluster ${successor}; ${turn}`;
    case 'fenced':
      return `is fenced by cluster ${successor}; ${turn}`;
    case 'follows':
      return `has become a standby of cluster ${successor}; ${turn}`;
    case 'replaced':
      return `backs up to archive ${successor} now; if that is in another store, name it as standbyOf.s3 and deploy. Then run ${follow}`;
    case 'off':
      return `has turned its backups off; turn them on, then run ${follow}`;
    case 'destroyed':
      return `was destroyed; ${commandName('promote', '--force')} makes this cluster accept writes, with the data that it has`;
    default:
      return 'has left a note that this version cannot read; see its status';
  }
}
