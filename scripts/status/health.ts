/** Finds and describes the problems that make a cluster unhealthy. It asks no server. */
import { commandName } from '../../base/commands.mjs';
import { waysAfterLoss } from '../../cluster/marker.js';
import { majority, quorumState, toleratedFailures } from '../../cluster/quorum.js';
import { withoutReportReplicas } from '../../cluster/report-replicas.js';
import { creatingCommand, seemsInOwnStack, stackDeploy } from '../lib/own-stack.js';
import { terminalLine } from '../lib/terminal-text.js';
import { architectureProblems } from './architecture.js';
import { missingProblems } from './dependencies.js';
import { backupFolderFix } from '../access/backup-folder.js';
import { connectServerCommand } from '../access/reconnect.js';
import { backupProblems } from './backup-lines.js';
import { tlsProblems } from './certificates.js';
import { diskProblems, missingDiskOf } from './disks.js';
import { poolerProblems } from './sidecars.js';
import { archivingProblems } from './pressure-remarks.js';
import { protectionProblems } from './protection.js';
import { awaitsReports } from './report-replicas.js';
import { lostServerProblems } from './lost-servers.js';
import { dockerFor, isHeard, isMarkedLost, unaskedLeader, unreachableProblem } from './machine-advice.js';
import { sizeText } from './format.js';
import { idleBackupProblems } from './idle-backup.js';
import { networkProblems } from './network.js';
import { slotProblems } from './slot-lines.js';
import { afterFence, fenceMeaning, followerProblem, siteProblems, standbyOf } from './standby.js';
import { startingProblem, votesWhileStarting } from './starting-standby.js';
import { floorProblems } from './storage.js';
import { outsideProblems } from './takeover.js';
import { busyProblem, uncheckedProblems } from './unchecked.js';
import { upgradeProblems } from './upgrade.js';
import { verificationProblems } from './verification-lines.js';
import {
  findNode,
  isLeaderUnknown,
  isReportReplica,
  leaderOf,
  newestTerm,
  primaryOf,
  streamOf,
  whyBusy,
  type ClusterView,
  type NodeView,
} from '../access/view.js';
import type { NodeState } from '../access/node-state.js';
import prettyMs from 'pretty-ms';

/** All problems, most severe first; empty when the cluster is healthy. Each is one line for a terminal. */
export function problemsOf(view: ClusterView): string[] {
  return unescapedProblemsOf(view).map(terminalLine);
}

/** As problemsOf(), with names as the servers have them. */
export function unescapedProblemsOf(view: ClusterView): string[] {
  return problemsWith(view, [...floorProblems(view), ...outsideProblems(view), ...noDataProblems(view)]);
}

/** Empty volumes do not tell a loss from a first deploy, nor whether they belong to a standby cluster. */
function noDataProblems({ prefix, nodes, missingDisks = [] }: ClusterView): string[] {
  if (nodes.length === 0 || missingDisks.length > 0 || !nodes.every(hasEmptyVolume)) return [];
  const ways = waysAfterLoss({ prefix, ...(seemsInOwnStack(prefix) && { ownStack: true }) });
  return [
    `no server has data, which is normal while a first deploy or a restore runs. Otherwise the cluster's volumes were emptied. ${ways}; ` +
      'a standby cluster then copies its source again',
  ];
}

function hasEmptyVolume({ entryPoint }: NodeView): boolean {
  if (entryPoint?.asked !== true) return false;
  const { phase, data, configured } = entryPoint.state;
  return phase === 'waiting' && data === 'none' && configured === 'no';
}

/** Those that a command waits for, or refuses at. A standby cluster is needed most when its source or a store is gone. */
export function ownProblemsOf(view: ClusterView): string[] {
  return problemsWith(view, []).map(terminalLine);
}

function problemsWith(view: ClusterView, outside: readonly string[]): string[] {
  const standby = standbyOf(view);
  const ofSite = standby === undefined ? [] : siteProblems(view, standby);
  const found = [
    ...lostServerProblems(view),
    ...diskProblems(view),
    ...(standby === undefined ? clusterProblems(view) : ofSite),
    // the servers of a demoted cluster, and of one that is being promoted, stop on purpose
    ...(ofSite.length > 0 ? [] : view.nodes.flatMap((node) => nodeProblems(view, node, standby !== undefined))),
    ...outside,
    ...networkProblems(view),
    ...missingProblems(view),
    ...verificationProblems(view),
    ...upgradeProblems(view),
    ...architectureProblems(view),
    ...slotProblems(view),
    ...archivingProblems(view),
    ...backupProblems(view),
    ...idleBackupProblems(view),
    ...(view.preloadProblems ?? []),
    ...(view.accessProblems ?? []),
    ...poolerProblems(view),
    ...tlsProblems(view),
    ...protectionProblems(view),
  ];
  // beside a known problem, which is often its cause, an unread detail is a remark
  return found.length > 0 ? found : uncheckedProblems(view);
}

/** Problems of the cluster and its members only. Ignores server `except` and servers being added or removed. */
export function problemsOfMembers(view: ClusterView, except?: number): string[] {
  const members = view.nodes.filter(({ id }) => id !== except && view.members.some((member) => member.id === id));
  return [...clusterProblems(view), ...members.flatMap((node) => nodeProblems(view, node))].map(terminalLine);
}

/** The quorum state, based on which voters answer. Until the members are known, every node counts as a voter. */
export function quorumOf(view: ClusterView) {
  const voters = votersOf(view);
  const votes = (node: NodeView) =>
    node.raft.available || (whyBusy(node) !== undefined && isHeard(view, node.id)) || votesWhileStarting(view, node);
  const down = view.nodes.filter((node) => !votes(node)).map(({ id }) => id);
  return { ...quorumState(voters, down), needed: majority(voters.length) };
}

/**
 * Too few voters answer, but with those on the machines that cannot be asked they would be a majority. Perhaps only this
 * computer is cut off, so the silence does not prove that writes wait.
 */
export function isMajorityUnknown(view: ClusterView): boolean {
  const { up, needed } = quorumOf(view);
  const mayVote = (id: number) =>
    findNode(view, id)?.unreachable === true && (!isMarkedLost(view, id) || isHeard(view, id));
  return up < needed && up + votersOf(view).filter(mayVote).length >= needed;
}

/** No server that answers is the leader, but a server that cannot be asked may lead and accept writes. */
export function mayLeadUnseen(view: ClusterView): boolean {
  if (leaderOf(view) !== undefined) return false;
  return isLeaderUnknown(view) || unaskedLeader(view) !== undefined || isMajorityUnknown(view);
}

/** Ids of the voters; until members are known, of every node but the report replicas. */
export function votersOf(view: ClusterView): number[] {
  const reported = view.members.filter(({ voter }) => voter).map(({ id }) => id);
  return reported.length > 0 ? reported : withoutReportReplicas(view.nodes).map(({ id }) => id);
}

/** The problem that keeps a server from performing its role, if any. */
export function problemOf(view: ClusterView, id: number): string | undefined {
  const node = findNode(view, id);
  return node === undefined ? `node ${id} is not part of the cluster` : nodeProblems(view, node)[0];
}

function clusterProblems(view: ClusterView): string[] {
  const leader = leaderOf(view);
  const primary = primaryOf(view);
  const lostMajority = hopelessSentence(view, votersOf(view));
  const unasked = unaskedLeader(view);
  if (isLeaderUnknown(view)) return ['no server could be asked, so the leader is not known'];
  if (unasked !== undefined) return [`${unasked.container} leads, and whether it accepts writes is not known`];
  if (primary === undefined && mayLeadUnseen(view))
    return [
      'no server that answers is the leader; the machines that do not answer may be down, or only cut off from here',
    ];
  const problems: string[] = lostMajority === undefined ? [] : [lostMajority];
  const writers = view.nodes.filter(({ postgres }) => postgres.accepting && !postgres.inRecovery);
  if (writers.length > 1)
    problems.push(`${names(writers)} each run as a primary (not in recovery), but only the leader should`);
  if (leader === undefined) problems.push(`no Raft leader in term ${newestTerm(view)}`);
  if (primary === undefined) problems.push(`no server accepts writes${waitingLeader(leader)}`);
  else if (!primary.raft.available || !primary.raft.synchronousInForce) {
    problems.push(`${primary.container}: its list of standbys that must confirm commits is not in force yet`);
  }
  return problems;
}

function waitingLeader(leader: NodeView | undefined): string {
  return leader?.raft.available === true
    ? `: ${leader.container} leads and its role is ${leader.raft.role} so far`
    : '';
}

function nodeProblems(view: ClusterView, node: NodeView, follows = false): string[] {
  const ofProcess = processProblem(view, node);
  const ofRaft = () => ofProcess ?? silentRaftProblem(view, node) ?? membershipProblem(view, node) ?? roleProblem(node);
  const problem =
    (follows ? followerProblem(node, ofProcess) : ofRaft()) ?? pagesProblem(view, node) ?? streamProblem(view, node);
  return [problem, busyProblem(view, node)].flatMap((one) => (one === undefined ? [] : `${node.container}: ${one}`));
}

function processProblem(view: ClusterView, node: NodeView): string | undefined {
  const { container, docker, postgres, entryPoint } = node;
  const since = sincePhrase(view, node);
  // Any other advice would have such a server copy the data onto the root disk.
  const seemsEmpty = node.unreachable === true || docker.status === 'missing' || isLost(node) || hasEmptyVolume(node);
  if (seemsEmpty && missingDiskOf(view, node.id) !== undefined)
    return `it is down${since}, and its machine lacks the disk for its data`;
  if (node.unreachable === true) return unreachableProblem(view, node, since);
  const program = dockerFor(view, node.id);
  if (docker.status === 'paused')
    return `the container is paused${since}; ${program} unpause ${container} brings it back`;
  if (docker.lostNetwork === true) {
    // Terraform would wait for the stopped servers, which start removes
    const command = seemsInOwnStack(view.prefix)
      ? `${commandName('start')}, then ${stackDeploy},`
      : commandName('start');
    return `the container is ${docker.status}${since}, and its network was removed; ${command} recreates both and keeps the data`;
  }
  if (docker.status !== 'running')
    return `the container is ${docker.status}${since}${restartHint(view, node, program)}`;
  if (!docker.onNetwork)
    return `cut off from the cluster's network${since}; ${connectServerCommand(view.prefix, container)} brings it back`;
  if (!postgres.accepting) {
    if (postgres.busy === true) return undefined;
    if (entryPoint?.asked === true) {
      const { phase, message, fenced_by: fencer } = entryPoint.state;
      if (fencer !== undefined)
        return `it is fenced by cluster ${fencer} (${fenceMeaning}), and the other servers are not fenced yet, or no longer; ${afterFence}`;
      // a standby cluster has no members
      const belongs = view.members.some(({ id }) => id === node.id) || standbyOf(view)?.role === 'following';
      const isEmptied = hasEmptyVolume(node) && belongs;
      const remedy = isEmptied
        ? `; its volume is empty, so run ${commandName('start')} to copy the data to it again`
        : '';
      return (
        startingProblem(view, node) ?? `${phase}: ${message || postgres.problem}${copiedPhrase(view, node)}${remedy}`
      );
    }
    return `PostgreSQL does not answer${since}: ${postgres.problem}`;
  }
  return undefined;
}

function silentRaftProblem(view: ClusterView, node: NodeView): string | undefined {
  if (!node.postgres.accepting || node.raft.available) return undefined;
  return isLost(node) ? lostProblem(view, node) : `Raft does not answer: ${whyNoRaft(node)}`;
}

/** ` (3.2 GiB so far)` while its data is copied, unless its own message tells. */
function copiedPhrase({ nodes }: ClusterView, { name, entryPoint }: NodeView): string {
  if (entryPoint?.asked === true && entryPoint.state.copied !== undefined) return '';
  const copies = nodes.flatMap(({ postgres }) => (postgres.accepting ? (postgres.copies ?? []) : []));
  const copy = copies.find((one) => one.name === name);
  return copy === undefined ? '' : ` (${sizeText(copy.bytes)} so far)`;
}

/** Prefers the entry point's message, which reports a disk that Raft cannot write to. */
function whyNoRaft({ raft, entryPoint }: NodeView): string {
  if (entryPoint?.asked === true && entryPoint.state.message !== '') return entryPoint.state.message;
  return raft.available ? '' : raft.problem;
}

function lostProblem(view: ClusterView, { id, entryPoint }: NodeView): string {
  if (entryPoint?.asked === true && entryPoint.state.superseded === 'yes') return entryPoint.state.message;
  const why = entryPoint?.asked === true && entryPoint.state.message !== '' ? ` (${entryPoint.state.message})` : '';
  const leader = leaderOf(view);
  if (leader === undefined)
    return `lost its Raft state${why}; only a leader can add it again, and the cluster has no leader`;
  if (!view.members.some((member) => member.id === id)) {
    const command = commandName('recover', leader.name);
    return `lost its Raft state${why}; the leader ${leader.container} no longer has it as a member; run ${command} (or pgraft_add_node()) to add it`;
  }
  return `lost its Raft state${why}; it is being added again by ${leader.container}`;
}

function restartHint({ prefix }: ClusterView, { container, docker }: NodeView, program: string): string {
  const start = `${docker.onNetwork ? '' : `${connectServerCommand(prefix, container)} && `}${program} start ${container}`;
  if (docker.startError !== undefined) {
    const fix = backupFolderFix(docker.startError) ?? `Docker could not start it: ${docker.startError}; fix that`;
    return `; ${fix}; then ${start} brings it back`;
  }
  if (docker.status === 'exited' || docker.status === 'created') return `; ${start} brings it back`;
  return docker.status === 'missing' ? `; ${creatingCommand(prefix)} recreates it` : '';
}

function membershipProblem(view: ClusterView, { id, raft }: NodeView): string | undefined {
  const leader = leaderOf(view);
  if (leader?.raft.available !== true || !raft.available) return undefined;
  // A newly elected leader may not report its own id as leader_id yet.
  if ((id !== leader.id && raft.leaderId !== leader.id) || raft.term !== leader.raft.term) {
    return `follows node ${raft.leaderId} in term ${raft.term}, not the leader, node ${leader.id} in term ${leader.raft.term}`;
  }
  const member = view.members.find((candidate) => candidate.id === id);
  if (member === undefined) return 'not a member of the Raft group';
  return member.voter || isReportReplica(view, id)
    ? undefined
    : 'it is a spare, which is a member that does not vote yet';
}

/** The extension's explanation of what blocks the server's role. */
function roleProblem(node: NodeView): string | undefined {
  return node.raft.available && !awaitsReports(node) ? node.raft.message : undefined;
}

/** Only queries that read a damaged page fail; the server keeps serving the rest. */
function pagesProblem(view: ClusterView, { id, name, postgres }: NodeView): string | undefined {
  const failures = postgres.accepting ? (postgres.checksumFailures ?? 0) : 0;
  if (failures === 0) return undefined;
  const before = primaryOf(view)?.id === id ? `${commandName('switchover')}, and then ` : '';
  const [command, source] = standbyOf(view)
    ? [commandName('follow', '--again'), 'archive']
    : [commandName('reinit', name), 'primary'];
  const times = failures === 1 ? 'once' : `${failures} times`;
  return `pages of its data are damaged (a wrong checksum was read ${times}): ${before}${command} gets a new copy from the ${source}`;
}

function streamProblem(view: ClusterView, node: NodeView): string | undefined {
  const primary = primaryOf(view);
  if (primary === undefined || primary.id === node.id || awaitsReports(node)) return undefined;
  const stream = streamOf(primary, node);
  // the worker does not tell an incomplete stream from none
  if (stream === undefined && whyBusy(primary) !== undefined) return `confirms no commit of ${primary.container}`;
  if (stream === undefined) return `does not stream from ${primary.container}`;
  if (stream.incomplete === true) return 'its new data is being completed: it confirms no commit until then';
  if (stream.state !== 'streaming') return `its stream from ${primary.container} is in state ${stream.state}`;
  if (stream.syncState !== 'quorum' && stream.syncState !== 'sync' && !isReportReplica(view, node.id)) {
    return `streams, but the primary does not count it among the standbys that confirm commits (sync_state ${stream.syncState})`;
  }
  return undefined;
}

function names(nodes: readonly NodeView[]): string {
  return nodes.map(({ container }) => container).join(' and ');
}

/** The server lost its data or Raft state (R4). An empty server that may still form the cluster has not. */
export function hasLostState({ lost, data, raft, formation }: NodeState): boolean {
  return lost === 'yes' || (data === 'none' && raft === 'none' && formation !== 'token');
}

/** Relies on the entry point's state, which is read when PostgreSQL or Raft does not answer. */
function isLost({ entryPoint, raft }: NodeView): boolean {
  return !raft.available && entryPoint?.asked === true && hasLostState(entryPoint.state);
}

/**
 * Explains that the majority is permanently lost, and what to do; undefined while it can still return.
 *
 * A server that is down counts as intact, because its state is unknown until it starts.
 */
export function hopelessSentence(view: ClusterView, voters: readonly number[]): string | undefined {
  const gone = view.nodes.filter((node) => voters.includes(node.id) && isLost(node) && !missingDiskOf(view, node.id));
  if (gone.length === 0 || !hasFormed(view) || gone.length <= toleratedFailures(voters.length)) return undefined;
  const containers = gone.map(({ container }) => container).join(', ');
  return (
    `no majority of ${voters.length} can come back: the Raft state of ${containers} is lost. The cluster does not repair that by itself; ` +
    `${commandName('recover')} tells from which server the cluster can go on`
  );
}

/** A cluster that is still bootstrapping has nothing to lose. */
function hasFormed({ nodes }: ClusterView): boolean {
  return nodes.some(
    ({ raft, entryPoint }) =>
      raft.available || (entryPoint?.asked === true && entryPoint.state.formation === 'consumed'),
  );
}

const day = 86_400_000;

/**
 * When `node` went down (ISO 8601): Docker's exit time, or else its last Raft heartbeat. Undefined if the node is up or
 * the time is unknown.
 */
export function downSince(view: ClusterView, { id, docker, postgres, raft }: NodeView): string | undefined {
  if (docker.status === 'exited' || docker.status === 'dead') return docker.since;
  if (postgres.accepting && raft.available) return undefined;
  const member = view.members.find((candidate) => candidate.id === id);
  if (member?.state !== 'unreachable' || member.lastHeartbeatMs === undefined) return undefined;
  return new Date(Date.parse(view.takenAt) - member.lastHeartbeatMs).toISOString();
}

/** ` since 14:03:12 UTC (2m 5s)`, with the date after one day; empty if unknown. */
export function sincePhrase(view: ClusterView, node: NodeView): string {
  const since = downSince(view, node);
  if (since === undefined) return '';
  const milliseconds = Math.max(Date.parse(view.takenAt) - Date.parse(since), 0);
  const [date = '', time = ''] = new Date(since).toISOString().split('T');
  const moment = `${milliseconds < day ? '' : `${date} `}${time.slice(0, 8)} UTC`;
  return ` since ${moment} (${prettyMs(milliseconds, { secondsDecimalDigits: 0 })})`;
}
