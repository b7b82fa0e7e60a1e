/** What `status --short` prints: the verdict, the problems, and a table with a row for each server. Pure. */
import { commandName } from '../../base/commands.mjs';
import {
  isReportReplica,
  primaryOf,
  streamOf,
  whyBusy,
  type ClusterView,
  type MachineView,
  type NodeView,
} from '../access/view.js';
import { alignedLines } from '../lib/aligned-lines.js';
import { terminalLine } from '../lib/terminal-text.js';
import { commitsWait, failoverSafety, failoverSentence } from './failover.js';
import { noFirewallLines } from './firewall.js';
import { escaping, plain, sizeText, type Paint } from './format.js';
import { problemOf, problemsOf, quorumOf } from './health.js';
import { heartbeatRemarks } from './heartbeat.js';
import { isMarkedLost } from './machine-advice.js';
import { lacksBackups, noBackupsSentence } from './no-backups.js';
import { remarksOf } from './remarks.js';
import { durationText, followFactsOf, standbyOf } from './standby.js';
import { healthSentence } from './verdict.js';
import { waitingRemarks } from './waiting-clients.js';

const unknown = 'not known';
const none = '-';

/** The text has no final line feed. */
export function shortStatus(view: ClusterView, colours: Paint = plain): string {
  const paint = escaping(colours);
  const problems = problemsOf(view);
  const verdict = `Cluster ${view.prefix} is ${healthSentence(view)}`;
  const findings = [
    (problems.length === 0 ? paint.good : paint.bad)(verdict),
    ...problems.map((problem) => paint.bad(`- ${problem}`)),
    ...failoverWarning(view).map(paint.notable),
    ...(lacksBackups(view) ? [paint.notable(noBackupsSentence(view.prefix))] : []),
    ...noFirewallLines(view).map(paint.notable),
    // a receiver that was never called raises no alarm, so nothing else may tell of this
    ...urgentRemarks(view).map((remark) => paint.notable(`Warning: ${remark}`)),
  ];
  const blocks = [findings, serverTable(view, paint), omittedWarnings(view).map(paint.notable)];
  return blocks.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n');
}

/** A paused failover is not among the problems, and the verdict alone would say that a server may fail. */
function failoverWarning(view: ClusterView): string[] {
  if (standbyOf(view) !== undefined || quorumOf(view).spare === 0 || failoverSafety(view).safe) return [];
  return [`Failover safe now: ${failoverSentence(view)}`];
}

/** The remarks that even the short status shows. */
function urgentRemarks(view: ClusterView): string[] {
  return [...waitingRemarks(view), ...heartbeatRemarks(view)];
}

function omittedWarnings(view: ClusterView): string[] {
  const length = remarksOf(view).length - urgentRemarks(view).length;
  if (length === 0) return [];
  return [`${commandName('status')} also shows ${length === 1 ? '1 warning' : `${length} warnings`}.`];
}

function serverTable(view: ClusterView, paint: Paint): string[] {
  const machine = (cell: string) => (view.machines === undefined ? [] : [cell]);
  const heading = ['SERVER', ...machine('MACHINE'), 'ROLE', 'STATE', 'LAG'];
  const rows = view.nodes.map((node) =>
    [
      node.container,
      ...machine(machineOf(view, node)?.ssh ?? unknown),
      roleOf(view, node),
      stateOf(view, node),
      lagOf(view, node),
    ].map(terminalLine),
  );
  const [title = '', ...lines] = alignedLines([heading, ...rows]);
  // problemOf() judges a member of a Raft group, which the servers of a standby cluster are not
  const isFaulty = ({ id }: NodeView) => standbyOf(view) === undefined && problemOf(view, id) !== undefined;
  return [
    paint.heading(title),
    ...view.nodes.map((node, index) => (isFaulty(node) ? paint.bad : plain.bad)(lines[index] ?? '')),
  ];
}

function machineOf({ machines }: ClusterView, { id }: NodeView): MachineView | undefined {
  return machines?.find((machine) => machine.id === id);
}

/** A server that only gives this command no answer may still have a role. */
function isKnownNotToServe({ unreachable, docker, entryPoint }: NodeView): boolean {
  if (unreachable === true) return false;
  return docker.status !== 'running' || (entryPoint?.asked === true && entryPoint.state.phase !== 'running');
}

/** The role that the server reports now. Its name tells nothing, because any server can become the primary. */
function roleOf(view: ClusterView, node: NodeView): string {
  const { postgres, raft, entryPoint } = node;
  const state = entryPoint?.asked === true ? entryPoint.state : undefined;
  if (state?.fenced_by !== undefined) return 'fenced';
  if (state?.site === 'demoted' || state?.site === 'promoting') return state.site;
  if (!postgres.accepting) return isKnownNotToServe(node) ? none : unknown;
  const role = raft.available ? raft.role : postgres.inRecovery ? 'standby' : 'primary';
  return role === 'standby' && isReportReplica(view, node.id) ? 'report replica' : role;
}

function stateOf(view: ClusterView, node: NodeView): string {
  const { postgres, raft } = node;
  if (whyBusy(node) !== undefined) return 'busy';
  if (!postgres.accepting) return whyNotServing(view, node);
  const primary = primaryOf(view);
  if (primary?.id === node.id) return commitsWait(view, primary) ? 'commits wait' : 'accepts writes';
  if (!postgres.inRecovery) return raft.available && raft.writable ? 'deposed' : 'refuses commits';
  const facts = followFactsOf(node);
  if (facts?.paused !== undefined) return 'replay paused';
  if (facts?.problem !== undefined) return 'gets no new WAL';
  // only the primary tells who streams from it
  if (primary === undefined) return 'accepts reads';
  const stream = streamOf(primary, node);
  if (stream === undefined) return whyBusy(primary) === undefined ? 'not streaming' : 'accepts reads';
  return stream.incomplete === true || stream.state === 'catchup' ? 'catching up' : stream.state;
}

function whyNotServing(view: ClusterView, node: NodeView): string {
  const { docker, entryPoint } = node;
  if (node.unreachable === true) return isMarkedLost(view, node.id) ? 'machine marked lost' : 'machine does not answer';
  if (docker.status === 'missing') return 'no container';
  if (docker.status !== 'running') return ['exited', 'created'].includes(docker.status) ? 'stopped' : docker.status;
  if (!docker.onNetwork) return 'cut off from the network';
  if (entryPoint?.asked !== true || entryPoint.state.phase === 'running') return 'does not answer';
  return entryPoint.state.phase === 'refused' ? 'refuses to start' : entryPoint.state.phase;
}

/** A standby lags behind its primary by bytes of WAL, and a standby cluster behind its source's archive by time. */
function lagOf(view: ClusterView, node: NodeView): string {
  const { postgres } = node;
  if (!postgres.accepting) return isKnownNotToServe(node) ? none : unknown;
  if (!postgres.inRecovery) return none;
  const seconds = followFactsOf(node)?.lag;
  if (seconds !== undefined) return durationText(seconds);
  const primary = primaryOf(view);
  const stream = primary && streamOf(primary, node);
  if (primary === undefined || stream === undefined) return unknown;
  return `${whyBusy(primary) === undefined ? '' : 'at least '}${sizeText(stream.replayLagBytes)}`;
}
