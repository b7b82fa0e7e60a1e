/** Decides whether a switchover is possible now, and between which servers. Pure. */
import { commandName } from '../../../base/commands.mjs';
import { majority } from '../../../cluster/quorum.js';
import { UserError } from '../../lib/errors.js';
import { noPrimaryPhrase, whyNoPrimary } from '../../status/failover.js';
import { sizeText } from '../../status/format.js';
import { isMajorityUnknown, problemOf, quorumOf, votersOf } from '../../status/health.js';
import { busyRemedy } from '../../status/unchecked.js';
import {
  findNode,
  isReportReplica,
  primaryOf,
  streamOf,
  whyBusy,
  type ClusterView,
  type NodeView,
} from '../../access/view.js';
import { wayToThree } from './three-servers.js';

/** The maximum lag of a candidate in bytes; equals PGRAFT_MOST_TRANSFER_LAG of the extension. */
const maximumLag = 16 * 1024 * 1024;

export interface SwitchoverPlan {
  readonly from: NodeView;
  /** Undefined lets the leader choose the candidate. */
  readonly to: NodeView | undefined;
  /** The servers that can take over; only `to` if that was given. */
  readonly candidates: readonly NodeView[];
  /** Every server but `from` and the report replicas. */
  readonly others: readonly NodeView[];
  /** So many voters are down that writes wait until `from` has restarted. */
  readonly needsOldPrimary: boolean;
}

export interface PlanOptions {
  /** Go on even if so many voters are down that writes wait for the old primary's restart. @default false */
  readonly withBareMajority?: boolean;
}

/**
 * @param to the requested candidate
 * @throws UserError with the obstacle and the fix
 */
export function planSwitchover(
  view: ClusterView,
  to?: NodeView,
  { withBareMajority = false }: PlanOptions = {},
): SwitchoverPlan {
  const unchanged = 'nothing was changed';
  if (votersOf(view).length === 1) {
    throw new UserError(
      `there is one server, and no candidate to take over: a switchover needs two or more (${wayToThree(view)}); ${unchanged}`,
    );
  }
  const from = primaryOf(view);
  if (from === undefined) throw new UserError(`${noPrimaryText(view)}; ${unchanged}`);
  const obstacle =
    busyObstacle(from) ??
    pauseObstacle(from) ??
    (to === undefined ? whyNoCandidate(view, from) : obstacleOf(view, from, to));
  const shortage = majorityObstacle(view, from);
  const reason = obstacle ?? (withBareMajority ? undefined : shortage);
  if (reason !== undefined) throw new UserError(`${reason}; ${unchanged}`);
  const others = serversExcept(view, from);
  return {
    from,
    to,
    others,
    needsOldPrimary: shortage !== undefined,
    candidates: to === undefined ? others.filter((node) => canTakeOver(view, from, node)) : [to],
  };
}

function serversExcept(view: ClusterView, { id }: NodeView): NodeView[] {
  return view.nodes.filter((node) => node.id !== id && !isReportReplica(view, node.id));
}

function noPrimaryText(view: ClusterView): string {
  const { up, needed } = quorumOf(view);
  const reason = whyNoPrimary(view);
  if (view.nodes.some((node) => !node.raft.available && whyBusy(node) !== undefined)) return reason;
  return up < needed && !isMajorityUnknown(view)
    ? `no majority: ${reason}`
    : `${noPrimaryPhrase(view)}, so a switchover is not possible: ${reason}`;
}

/** A switchover is asked for in a session on the primary. */
function busyObstacle(primary: NodeView): string | undefined {
  const why = whyBusy(primary);
  return why && `${primary.container} is the primary, and cannot be asked to switch over: ${why}; ${busyRemedy}`;
}

function pauseObstacle({ raft }: NodeView): string | undefined {
  if (!raft.available || raft.failoverEnabled) return undefined;
  return (
    `failover is paused (failover_enabled is false): enable it first (${commandName('psql', '-- -c')} ` +
    `"select pgraft_set_config('failover_enabled', 'true')"), or transfer leadership by SQL (pgraft_transfer_leadership), which a pause allows`
  );
}

/** Why `node` cannot take over from `from`; undefined when it can. */
function obstacleOf(view: ClusterView, from: NodeView, node: NodeView): string | undefined {
  if (node.id === from.id) {
    const others = serversExcept(view, from).map(({ name }) => name);
    return `${node.container} is the primary already; choose one of ${others.join(', ')}`;
  }
  const problem = isReportReplica(view, node.id) ? `${node.container} is a report replica` : problemOf(view, node.id);
  if (problem !== undefined) return `${problem}; so it cannot take over: ${otherChoice(view, from)}`;
  const lag = streamOf(from, node)?.flushLagBytes ?? 0;
  if (lag <= maximumLag) return undefined;
  return (
    `${node.container} lags ${sizeText(lag)} behind ${from.container}, more than ${sizeText(maximumLag)}, and cannot take over: ` +
    `wait until it has caught up (${commandName('status', '--watch')}), or ${otherChoice(view, from)}`
  );
}

function otherChoice(view: ClusterView, from: NodeView): string {
  const ready = serversExcept(view, from).filter((node) => canTakeOver(view, from, node));
  return ready.length === 0
    ? 'no other server can take over either'
    : `choose ${ready.map(({ name }) => name).join(' or ')}`;
}

function canTakeOver(view: ClusterView, from: NodeView, node: NodeView): boolean {
  return problemOf(view, node.id) === undefined && (streamOf(from, node)?.flushLagBytes ?? 0) <= maximumLag;
}

/** The reason for each standby when none can take over; undefined when one can. */
function whyNoCandidate(view: ClusterView, from: NodeView): string | undefined {
  const others = serversExcept(view, from);
  if (others.some((node) => canTakeOver(view, from, node))) return undefined;
  const reasons = others.map(
    (node) =>
      problemOf(view, node.id) ?? `${node.container} lags ${sizeText(streamOf(from, node)?.flushLagBytes ?? 0)} behind`,
  );
  return `no standby can take over from ${from.container}: ${reasons.join('; ')}`;
}

/** The old primary stops briefly. Writes would wait for it unless the others are a majority. */
function majorityObstacle(view: ClusterView, from: NodeView): string | undefined {
  const voters = votersOf(view);
  const others = voters.filter((id) => id !== from.id);
  const down = others.filter((id) => findNode(view, id)?.raft.available !== true);
  const needed = majority(voters.length);
  // two servers always need each other, so the pause cannot be avoided
  if (voters.length === 2 || others.length - down.length >= needed) return undefined;
  const problems = down.map((id) => problemOf(view, id) ?? `node ${id} does not answer`);
  return (
    `a switchover stops ${from.container} briefly, ` +
    `and then ${others.length - down.length} of ${voters.length} voters would answer, but a majority needs ${needed}: ` +
    problems.join('; ') +
    (down.some((id) => findNode(view, id)?.unreachable)
      ? "; a machine that is gone stops counting once it is deployed with state: 'lost'"
      : '')
  );
}
