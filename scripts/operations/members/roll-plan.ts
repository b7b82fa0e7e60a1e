/** Decides the order in which containers are replaced, and whether one can be stopped now. Pure. */
import { limitConflict } from '../../../cluster/settings/limit-conflict.js';
import type { limitChanges } from '../../../cluster/settings/postgres.js';
import { rollOrder } from '../../../cluster/roll-order.js';
import { UserError } from '../../lib/errors.js';
import type { Container } from '../../access/docker.js';
import { problemsOfMembers, votersOf } from '../../status/health.js';
import { overflowedIn, restartObstacle, votesWhileStarting } from '../../status/starting-standby.js';
import { findNode, primaryOf, type ClusterView, type NodeView } from '../../access/view.js';

/**
 * Whether a lowered limit has to reach the primary before the standbys.
 *
 * @throws UserError when another one is raised at the same time, and there is a standby: no order fits both
 */
export function isPrimaryFirst(changes: ReturnType<typeof limitChanges>, members: number): boolean {
  const conflict = limitConflict(changes, members);
  if (conflict !== undefined) throw new UserError(conflict);
  return changes.primaryFirst;
}

/** Ids of the members whose containers differ from the declaration. */
export function outdatedMembers(
  view: ClusterView,
  containers: readonly Pick<Container, 'node' | 'definition'>[],
  definitions: Readonly<Record<string, string>>,
): number[] {
  const outdated = containers.filter(({ node, definition }) => {
    const declared = definitions[String(node)];
    return declared !== undefined && declared !== definition && view.members.some(({ id }) => id === node);
  });
  return outdated.map(({ node }) => node);
}

/** The servers in `outdated` that must be replaced before `id`. */
export function predecessors(
  view: ClusterView,
  id: number,
  { outdated, primaryFirst }: { readonly outdated: readonly number[]; readonly primaryFirst: boolean },
): NodeView[] {
  const rolled = view.nodes.filter((node) => node.id === id || outdated.includes(node.id));
  const groups = rollOrder(rolled, serves, { primary: primaryOf(view)?.id, primaryFirst });
  const own = groups.findIndex((group) => group.some((node) => node.id === id));
  const earlier = groups.slice(0, Math.max(own, 0)).flat();
  return rolled.filter((node) => earlier.includes(node));
}

/** Why the container of member `id` must keep running; undefined when it can be stopped. */
export function whyNotStoppable(view: ClusterView, id: number): string | undefined {
  // stopping a server that does not serve costs nothing
  if (!isServing(view, id)) return undefined;
  if (votersOf(view).length === 1 && primaryOf(view)?.id === id) return undefined;
  const problems = problemsOfMembers(view, id);
  return problems.length === 0 ? undefined : problems.join('; ');
}

/** Why member `id` would not come back from a restart now. The primary's transactions end when it is stopped. */
export function whyNotRestartable(view: ClusterView, id: number): string | undefined {
  const node = findNode(view, id);
  if (node === undefined || primaryOf(view)?.id === id) return undefined;
  return serves(node) || votesWhileStarting(view, node) ? restartObstacle(overflowedIn(view)) : undefined;
}

/** Whether server `id` exists, and its PostgreSQL and Raft answer. */
export function isServing(view: ClusterView, id: number): boolean {
  const node = findNode(view, id);
  return node !== undefined && serves(node);
}

/** Ids of all members except `id`. */
export function otherMembers({ members }: ClusterView, id: number): number[] {
  return members.map((member) => member.id).filter((other) => other !== id);
}

/** PostgreSQL and its Raft answer. */
function serves({ postgres, raft }: NodeView): boolean {
  return postgres.accepting && raft.available;
}
