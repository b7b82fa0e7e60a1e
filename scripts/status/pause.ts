/** Describes a pause of failover, and what ends it. Pure. */
import { commandName } from '../../base/commands.mjs';
import { hasTimedPause, leaderOf, type ClusterView, type NodeView } from '../access/view.js';
import { dockerFor } from './machine-advice.js';

/** As `node` knows it; undefined if failover is enabled. */
export function pauseReason(view: ClusterView, node: NodeView): string | undefined {
  const { id, container, raft } = node;
  if (!raft.available || raft.failoverEnabled) return undefined;
  if (hasTimedPause(node))
    return `failover is paused by a deploy, for a restart of the primary; the servers end the pause within ${raft.pauseLimit ?? 0} s`;
  const psql = raft.writable ? commandName('psql', '-- -c') : `${dockerFor(view, id)} exec ${container} psql -c`;
  return (
    'failover is paused (failover_enabled is false): if the primary fails, no other server takes over; ' +
    `${psql} "select pgraft_set_config('failover_enabled', 'true')" ends the pause`
  );
}

/** The pause, if it keeps the leader from being promoted. */
export function blockingPause(view: ClusterView): string | undefined {
  const leader = leaderOf(view);
  if (leader?.raft.available !== true || leader.raft.promotion?.nodeId === leader.id) return undefined;
  return pauseReason(view, leader);
}
