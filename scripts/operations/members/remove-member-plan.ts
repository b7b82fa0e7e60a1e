/** Decides whether a member can be removed now, and which server takes over as leader. Pure. */
import { commandName } from '../../../base/commands.mjs';
import { isActive, isLost } from '../../../cluster/hosts.js';
import { fewestLeft, majority } from '../../../cluster/quorum.js';
import { noPrimaryPhrase, whyNoPrimary } from '../../status/failover.js';
import { problemOf, votersOf } from '../../status/health.js';
import { isHeard, stillRunning, unaskedLeader, whyLostForGood } from '../../status/machine-advice.js';
import { findNode, primaryOf, streamOf, type ClusterView, type NodeView } from '../../access/view.js';

/**
 * The error for a deploy that would delete a majority of the voters' volumes; undefined if it would not, or may.
 *
 * @param declared ids of the servers that stay
 */
export function majorityGuard(
  view: ClusterView,
  declared: readonly number[],
  { shrinkBelowMajority }: { readonly shrinkBelowMajority: boolean },
): string | undefined {
  const voters = votersOf(view);
  const leaving = voters.filter((id) => !declared.includes(id));
  const fewest = fewestLeft(voters.length, leaving.length);
  if (shrinkBelowMajority || fewest === undefined) return undefined;
  const names = leaving.map((id) => findNode(view, id)?.container ?? `node ${id}`).join(', ');
  const step = view.machines === undefined ? `nodes = ${fewest}` : `keep ${fewest} of these machines`;
  return (
    `this deploy would remove ${names} with their volumes, which are ${leaving.length} of ${voters.length} voters: a majority of the ` +
    `data at once; nothing was removed. Go in steps (${step} first), or allow it for this deploy with ` +
    `PGRAFT_SHRINK_BELOW_MAJORITY=true; ${commandName('destroy')} removes the whole cluster`
  );
}

/** Why the servers of the machines that are leaving or lost cannot be removed; undefined if they can, or that is not known. */
export function whyMarkedMustStay(
  view: ClusterView,
  allowed: { readonly shrinkBelowMajority: boolean },
): string | undefined {
  const { machines = [], members } = view;
  if (members.length === 0) return undefined;
  const lost = machines.filter(isLost);
  const ids = lost.map(({ id }) => id);
  const hopeless = whyLostForGood(votersOf(view), ids);
  // a leader is removed only after a switchover, which has to ask it
  const alive = lost.find(({ id }) => (hopeless === undefined ? unaskedLeader(view)?.id === id : isHeard(view, id)));
  if (alive !== undefined) return stillRunning(alive);
  const staying = machines.filter(isActive).map(({ id }) => id);
  return hopeless ?? majorityGuard(view, staying, allowed);
}

/** Why server `id` cannot be removed yet; undefined when a majority of the remaining voters is healthy. */
export function whyNotRemovable(view: ClusterView, id: number): string | undefined {
  if (primaryOf(view) === undefined) {
    return `${noPrimaryPhrase(view)}: ${whyNoPrimary(view)}`;
  }
  const voters = votersOf(view);
  if (!voters.includes(id)) return undefined;
  const remaining = voters.filter((other) => other !== id);
  if (remaining.length === 0) return `it is the only voter; ${commandName('destroy')} removes the whole cluster`;
  const troubles = remaining.flatMap((other) => problemOf(view, other) ?? []);
  const live = remaining.length - troubles.length;
  const needed = majority(remaining.length);
  if (live >= needed) return undefined;
  return `${live} of the ${remaining.length} voters that remain are healthy, and ${needed} must be: ${troubles.join('; ')}`;
}

/** The stopped voters that block the removal of server `id`. */
export function stoppedFor(view: ClusterView, id: number): NodeView[] {
  if (whyNotRemovable(view, id) === undefined) return [];
  const others = votersOf(view).flatMap((other) => (other === id ? [] : (findNode(view, other) ?? [])));
  const isStopped = ({ docker }: NodeView) => ['exited', 'paused', 'dead'].includes(docker.status);
  const stopped = others.filter(isStopped);
  const mayServe = others.length - stopped.length;
  return mayServe < majority(others.length) ? stopped : [];
}

/**
 * The candidate to take over from `id`: the healthy remaining voter with the least lag.
 *
 * @param declared ids of the servers that stay
 */
export function candidateFor(view: ClusterView, id: number, declared: readonly number[]): NodeView | undefined {
  const primary = primaryOf(view);
  if (primary === undefined) return undefined;
  const lag = (node: NodeView) => streamOf(primary, node)?.flushLagBytes ?? Number.MAX_SAFE_INTEGER;
  return votersOf(view)
    .filter((other) => other !== id && declared.includes(other) && problemOf(view, other) === undefined)
    .flatMap((other) => findNode(view, other) ?? [])
    .sort((a, b) => lag(a) - lag(b))[0];
}
