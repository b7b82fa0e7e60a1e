/**
 * Answers "Failover safe now?": if the primary died now, would another server take over with every acknowledged write
 * and accept writes? Pure.
 */
import { commandName } from '../../base/commands.mjs';
import { majority, synchronousCount } from '../../cluster/quorum.js';
import { positionOf } from '../lib/lsn.js';
import { isMajorityUnknown, mayLeadUnseen, problemOf, quorumOf, votersOf } from './health.js';
import { sizeText } from './format.js';
import { unaskedLeader } from './machine-advice.js';
import { apartReason, uncheckedLinks } from './network.js';
import { blockingPause, pauseReason } from './pause.js';
import { synchronousSetOf } from './synchronous-set.js';
import { disagreementReason } from './verification-lines.js';
import {
  findNode,
  isLeaderUnknown,
  leaderOf,
  newestTerm,
  primaryOf,
  streamOf,
  whyBusy,
  type ClusterView,
  type NodeView,
} from '../access/view.js';

export interface FailoverSafety {
  readonly safe: boolean;
  /** Why failover is unsafe and what to do, most severe first; empty when it is safe. */
  readonly reasons: readonly string[];
  /** Estimated write outage while a standby replays its received WAL; undefined if negligible. */
  readonly replaySeconds?: number | undefined;
  /** What `safe` takes for granted; undefined if everything was checked. */
  readonly unchecked?: string | undefined;
}

/** Approximate replay rate of a standby. */
const replayedBytesPerSecond = 100 * 1024 ** 2;

export function failoverSafety(view: ClusterView): FailoverSafety {
  const primary = primaryOf(view);
  const reasons = primary === undefined ? [whyNoPrimary(view)] : reasonsAgainst(view, primary);
  const seconds = primary === undefined ? 0 : Math.round(longestReplay(view, primary).bytes / replayedBytesPerSecond);
  const safe = reasons.length === 0;
  const unchecked = safe ? (uncheckedServers(view) ?? uncheckedLinks(view)) : undefined;
  return {
    safe,
    reasons,
    ...(seconds > 0 && { replaySeconds: seconds }),
    ...(unchecked !== undefined && { unchecked }),
  };
}

/** Only a query tells what blocks a server's role. */
function uncheckedServers({ nodes }: ClusterView): string | undefined {
  const busy = nodes.filter((node) => whyBusy(node) !== undefined).map(({ container }) => container);
  return busy.length === 0 ? undefined : `not checked: whether anything blocks the role of ${busy.join(' or ')}`;
}

/** `yes`, `yes, in about <n> s: <cause of the delay>`, or `no: <why, and what to do>`. */
export function failoverSentence(view: ClusterView): string {
  const { reasons, replaySeconds } = failoverSafety(view);
  const primary = primaryOf(view);
  if (reasons[0] !== undefined) return `no: ${reasons[0]}`;
  if (replaySeconds === undefined || primary === undefined) return 'yes';
  const { container, bytes } = longestReplay(view, primary);
  const cause = 'a long query there may hold it up';
  return `yes, in about ${replaySeconds} s: ${container} has ${sizeText(bytes)} of WAL to replay first; ${cause}`;
}

/** Any standby may be elected, and replays all that it has received before it is promoted. */
function longestReplay(view: ClusterView, primary: NodeView): { readonly container: string; readonly bytes: number } {
  const waiting = others(view, primary).map(({ container, postgres }) => ({
    container,
    bytes: postgres.accepting ? positionOf(postgres.writtenLsn) - positionOf(postgres.replayedLsn) : 0,
  }));
  return waiting.reduce((most, each) => (each.bytes > most.bytes ? each : most), { container: '', bytes: 0 });
}

/** What a view without a primary proves. */
export function noPrimaryPhrase(view: ClusterView): string {
  return mayLeadUnseen(view) ? 'no server is known to accept writes' : 'no server accepts writes';
}

/** Explains why no server is seen to accept writes, and what to do. */
export function whyNoPrimary(view: ClusterView): string {
  const unasked = unaskedLeader(view);
  if (unasked !== undefined) return `the leader cannot be asked: ${describeProblems(view, [unasked])}`;
  if (isLeaderUnknown(view)) return `no server can be asked: ${describeProblems(view, view.nodes)}`;
  const { up, voters, needed } = quorumOf(view);
  const silent = others(view).filter(({ raft }) => !raft.available);
  if (mayLeadUnseen(view))
    return `${count(up, voters)}, and whether the others have a leader is not known; ${describeProblems(view, silent)}`;
  if (up < needed && !isMajorityUnknown(view))
    return `${count(up, voters)}, but a majority needs ${needed}, so writes wait; ${describeProblems(view, silent)}`;
  const leader = leaderOf(view);
  const hint = `it usually takes seconds; if it lasts, see ${commandName('logs')}`;
  if (leader === undefined) return `no server leads in term ${newestTerm(view)}: an election is under way; ${hint}`;
  const pause = blockingPause(view);
  if (pause !== undefined) return pause;
  const problem = leader.raft.available ? leader.raft.message : undefined;
  const why = problem === undefined ? '' : ` (${problem})`;
  return `${leader.container} leads and accepts no writes yet${why}: a failover is under way; ${hint}`;
}

function reasonsAgainst(view: ClusterView, primary: NodeView): string[] {
  const reasons = [
    disagreementReason(view),
    sizeReason(view),
    readinessReason(view, primary),
    pauseReason(view, primary),
    settingReason(view, primary),
    confirmationReason(view, primary),
    apartReason(
      view,
      readyStandbys(view, primary).map(({ id }) => id),
    ),
  ];
  return reasons.filter((reason) => reason !== undefined);
}

function sizeReason(view: ClusterView): string | undefined {
  const three = view.machines === undefined ? 'PGRAFT_NODES=3' : 'three machines in hosts';
  const remedy = `a cluster of three (${three}) survives the loss of one`;
  const voters = votersOf(view).length;
  if (voters === 1) return `there is one server, and no standby to take over; ${remedy}`;
  if (voters === 2) return `there are two servers, and both are needed: the loss of either stops writes; ${remedy}`;
  return undefined;
}

/** Enough standbys must be ready to elect a new primary and confirm its commits. */
function readinessReason(view: ClusterView, primary: NodeView): string | undefined {
  const voters = votersOf(view).length;
  const standbys = others(view, primary);
  const ready = readyStandbys(view, primary);
  const needed = majority(voters);
  // If even all standbys are too few, sizeReason() reports it.
  if (ready.length >= needed || voters - 1 < needed) return undefined;
  const missing = describeProblems(
    view,
    standbys.filter((node) => !ready.includes(node)),
  );
  return `if ${primary.container} failed, ${ready.length} of ${voters} voters would be ready, but a majority needs ${needed}; ${missing}`;
}

function readyStandbys(view: ClusterView, primary: NodeView): NodeView[] {
  // What keeps a standby from streaming now, such as a refused login, would keep it from confirming the next primary's
  // commits too. If commits wait already, confirmationReason() reports it.
  const isWaiting = commitsWait(view, primary);
  return others(view, primary).filter((node) => isReady(node) && (isWaiting || streamOf(primary, node) !== undefined));
}

/** The server votes, and can be promoted or confirm commits. A Raft message means that its role is blocked. */
function isReady({ raft }: NodeView): boolean {
  return raft.available && raft.message === undefined && raft.role !== 'rejoining';
}

function settingReason(view: ClusterView, { container, raft }: NodeView): string | undefined {
  if (raft.available && raft.message !== undefined) return `${container}: ${raft.message}`;
  if (synchronousSetOf(view)?.inForce === true) return undefined;
  return `${container}: its list of standbys that must confirm commits is not in force yet; it usually takes a moment; if it lasts, see ${commandName('logs')}`;
}

export function commitsWait(view: ClusterView, primary: NodeView): boolean {
  return confirmationReason(view, primary) !== undefined;
}

/** A commit reaches a majority only while enough standbys confirm it. */
function confirmationReason(view: ClusterView, primary: NodeView): string | undefined {
  const needed = synchronousCount(votersOf(view).length);
  const standbys = others(view, primary);
  const confirming = standbys.filter((node) => confirms(primary, node));
  if (confirming.length >= needed) return undefined;
  const missing = describeProblems(
    view,
    standbys.filter((node) => !confirms(primary, node)),
  );
  return `commits wait, because too few standbys are streaming to confirm them (${confirming.length} of the ${needed} needed); ${missing}`;
}

function confirms(primary: NodeView, node: NodeView): boolean {
  const stream = streamOf(primary, node);
  if (stream === undefined || stream.incomplete === true || stream.state !== 'streaming') return false;
  return stream.syncState === 'quorum' || stream.syncState === 'sync';
}

function others(view: ClusterView, than?: NodeView): NodeView[] {
  return votersOf(view)
    .filter((id) => id !== than?.id)
    .flatMap((id) => findNode(view, id) ?? []);
}

function describeProblems(view: ClusterView, nodes: readonly NodeView[]): string {
  const logs = (name: string) => `${commandName('logs', name)} tells more`;
  return nodes.map(({ id, container, name }) => problemOf(view, id) ?? `${container}: ${logs(name)}`).join('; ');
}

function count(up: number, voters: number): string {
  return `${up} of ${voters} ${voters === 1 ? 'voter' : 'voters'} ${up === 1 ? 'answers' : 'answer'}`;
}
