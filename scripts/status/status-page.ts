/** The status page: the three blocks of the reference documentation, followed by our own. Pure. */
import { addressOf } from '../../cluster/endpoints.js';
import { terminalLine } from '../lib/terminal-text.js';
import { backupLines } from './backup-lines.js';
import { tlsLines } from './certificates.js';
import { failoverSafety, failoverSentence } from './failover.js';
import { downSince, mayLeadUnseen, problemsOf, quorumOf, unescapedProblemsOf } from './health.js';
import { votesWhileStarting } from './starting-standby.js';
import { noFirewallLines } from './firewall.js';
import { escaping, plain, sizeText, type Paint } from './format.js';
import { heartbeatLines } from './heartbeat.js';
import { lacksBackups, noBackupsSentence } from './no-backups.js';
import { imageAgeLines } from './image-ages.js';
import { unaskedLeader } from './machine-advice.js';
import { machineLines, machinesThatMayFail } from './machines.js';
import { exporterLine, exportersIn, poolerLines } from './sidecars.js';
import { preferenceLines } from './preferred-primary.js';
import { protectionLines } from './protection.js';
import { isNotableLag, remarksOf } from './remarks.js';
import { reportReplicaLines } from './report-replicas.js';
import { slotLines } from './slot-lines.js';
import { lifeLine } from './source-archive.js';
import { followFactsOf, followText, sourceLine, standbyOf } from './standby.js';
import { synchronousSentence, synchronousSetOf } from './synchronous-set.js';
import { takeoverLine } from './takeover.js';
import { healthSentence } from './verdict.js';
import { verificationLines } from './verification-lines.js';
import {
  leaderOf,
  newestTerm,
  primaryOf,
  streamOf,
  whyBusy,
  type ClusterView,
  type NodeView,
  type Promotion,
} from '../access/view.js';
import { versionLines } from './version.js';
import { storageLines } from './storage.js';
import { zonesThatMayFail } from './zones.js';

/**
 * The page as text, without a final line feed.
 *
 * @param colours without them, the first three blocks match the reference exactly
 */
export function statusPage(view: ClusterView, colours: Paint = plain): string {
  const paint = escaping(colours);
  const standby = standbyOf(view);
  const block = (title: string, lines: readonly string[] = []) =>
    lines.length === 0 ? [] : [paint.heading(`=== ${title} ===`), ...lines];
  const ofRaft = () => [
    block('Raft Status', raftLines(view, paint)),
    [leaderLine(view, paint)],
    block('Replication', replicationLines(view, paint)),
    block('Failover', failoverLines(view, paint)),
  ];
  const following = table(view.nodes, ({ container }) => container, followText);
  const readiness = standby?.role === 'following' ? [takeoverLine(view)] : [];
  const life = lifeLine(view.nodes.flatMap((node) => followFactsOf(node) ?? []));
  const blocks = [
    block('Container Status', containerLines(view, paint)),
    block('PostgreSQL Status', postgresLines(view, paint)),
    ...(standby === undefined ? ofRaft() : []),
    block(
      'Standby Cluster',
      standby?.source === undefined ? [] : [sourceLine(standby), life, ...following, ...readiness].map(terminalLine),
    ),
    block('Logical Slots', view.logicalSlots && slotLines(view, view.logicalSlots, paint)),
    block('Machines', view.machines && machineLines(view, paint)),
    block('Firewall', noFirewallLines(view).map(paint.notable)),
    block('Storage', storageLines(view).map(terminalLine)),
    block('Backups', view.backups && backupLines(view, view.backups).map(terminalLine)),
    block('Backups', lacksBackups(view) ? [paint.notable(noBackupsSentence(view.prefix))] : []),
    block('TLS', view.tls && tlsLines(view.tls)),
    block('Poolers', view.poolers && poolerLines(view.poolers).map(terminalLine)),
    block('Monitoring', exportersIn(view).map(exporterLine)),
    block('Heartbeat', view.heartbeat && heartbeatLines(view, view.heartbeat, paint)),
    block('Health', summaryLines(view, paint)),
  ];
  return blocks.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n');
}

/** The page as JSON: the view and the conclusions drawn from it. */
export function statusJson(view: ClusterView): string {
  const problems = unescapedProblemsOf(view);
  const { voters, up, needed } = quorumOf(view);
  const conclusions = {
    healthy: problems.length === 0,
    problems,
    remarks: remarksOf(view),
    standby: standbyOf(view),
    leader: shownLeader(view)?.id ?? null,
    primary: primaryOf(view)?.id ?? null,
    term: newestTerm(view),
    promotion: promotionOf(view) ?? null,
    synchronous: synchronousSetOf(view) ?? null,
    failover: failoverSafety(view),
    ...(view.machines !== undefined && {
      mayFail: machinesThatMayFail(view),
      zonesThatMayFail: zonesThatMayFail(view),
    }),
    quorum: { voters, up, needed, met: up >= needed },
    down: view.nodes
      .filter((node) => isDown(node) && followFactsOf(node)?.replayed === undefined)
      .map((node) => ({ id: node.id, since: downSince(view, node) ?? null })),
  };
  return JSON.stringify({ ...conclusions, ...view }, undefined, 2);
}

function isDown({ postgres, raft }: NodeView): boolean {
  return postgres.accepting ? !raft.available : postgres.busy !== true;
}

function containerLines({ nodes }: ClusterView, paint: Paint): string[] {
  return table(
    nodes,
    ({ container }) => container,
    ({ docker }) => {
      // the documented words are running and stopped
      const word = docker.status === 'exited' ? 'stopped' : docker.status;
      if (word === 'running' && docker.health === 'unhealthy') return paint.notable('running (unhealthy)');
      return word === 'running' ? paint.good(word) : paint.bad(word);
    },
  );
}

function postgresLines(view: ClusterView, paint: Paint): string[] {
  return table(
    view.nodes,
    ({ container }) => container,
    (node) => {
      const { postgres, raft } = node;
      const busy = whyBusy(node);
      if (busy !== undefined) return paint.notable(`busy (${busyRole(node)}${busy})`);
      if (votesWhileStarting(view, node))
        return paint.notable('not accepting connections (starting: votes and confirms commits)');
      if (!postgres.accepting) return paint.bad(whyNotAccepting(node, postgres.problem));
      if (postgres.inRecovery) return paint.good('accepting connections (replica)');
      if (raft.available && raft.writable) return paint.good('accepting connections (primary)');
      return paint.notable('accepting connections (primary, refuses commits)');
    },
  );
}

function busyRole({ postgres }: NodeView): string {
  if (!postgres.accepting) return '';
  return postgres.inRecovery ? 'replica; ' : 'primary; ';
}

function whyNotAccepting({ docker, entryPoint, unreachable }: NodeView, problem: string): string {
  if (unreachable === true) return 'not known (its machine cannot be asked)';
  if (docker.status === 'paused') return 'not accepting connections (paused)';
  if (docker.status !== 'running') return 'not running';
  if (!docker.onNetwork) return 'not reachable (cut off from the network)';
  if (entryPoint?.asked !== true) return `not accepting connections (${problem})`;
  const { phase, message } = entryPoint.state;
  return `not accepting connections (${message === '' ? phase : `${phase}: ${message}`})`;
}

function raftLines(view: ClusterView, paint: Paint): string[] {
  return table(view.nodes, raftLabel, (node) => {
    const { raft } = node;
    if (votesWhileStarting(view, node)) return paint.notable('state=unknown, the leader hears it');
    if (!raft.available) return paint.bad(`state=${whyBusy(node) === undefined ? 'unavailable' : 'unknown'}`);
    const colours: Record<string, Paint[keyof Paint]> = { leader: paint.leader, follower: paint.good };
    return (colours[raft.state] ?? paint.notable)(`state=${raft.state}, term=${raft.term}`);
  });
}

function leaderLine(view: ClusterView, paint: Paint): string {
  const leader = shownLeader(view);
  if (leader !== undefined) return paint.leader(`Leader: Node ${leader.id}`);
  return paint.bad(`Leader: ${mayLeadUnseen(view) ? 'not known' : 'none'}`);
}

/** Of a busy server without HTTP, its followers tell that it leads. */
function shownLeader(view: ClusterView): NodeView | undefined {
  const unasked = unaskedLeader(view);
  return unasked !== undefined && whyBusy(unasked) !== undefined ? unasked : leaderOf(view);
}

function replicationLines(view: ClusterView, paint: Paint): string[] {
  const primary = primaryOf(view);
  return table(
    view.nodes,
    ({ container }) => container,
    (node) => {
      const { postgres, raft, entryPoint } = node;
      if (!postgres.accepting) {
        const rejoins = entryPoint?.asked === true && entryPoint.state.phase === 'rejoining';
        return rejoins ? paint.notable('rejoining') : paint.bad('unknown');
      }
      const role = raft.available ? raft.role : postgres.inRecovery ? 'standby' : 'primary';
      const position = `${role}, timeline ${postgres.timeline}, LSN ${postgres.writtenLsn}`;
      if (!postgres.inRecovery) return position;
      const stream = primary === undefined ? undefined : streamOf(primary, node);
      const source = shownLeader(view);
      const isBusy = source !== undefined && whyBusy(source) !== undefined;
      if (primary === undefined && (isBusy || mayLeadUnseen(view)))
        return `${position}, ${paint.notable('stream not known')}`;
      if (stream === undefined) return `${position}, ${paint.bad('not streaming')}`;
      const lag = `lag ${isBusy ? 'at least ' : ''}${sizeText(stream.replayLagBytes)}`;
      const state = stream.incomplete === true ? 'being completed' : `${stream.state} (${stream.syncState})`;
      return `${position}, ${isNotableLag(stream.replayLagBytes) ? paint.notable(lag) : lag}, ${state}`;
    },
  );
}

function failoverLines(view: ClusterView, paint: Paint): string[] {
  const promotion = promotionOf(view);
  const unknownPromotion = view.nodes.some((node) => whyBusy(node) !== undefined) ? 'not known' : 'none';
  const { safe, reasons, unchecked } = failoverSafety(view);
  const sentence = `Failover safe now: ${failoverSentence(view)}`;
  return [
    `Last promotion: ${promotion === undefined ? unknownPromotion : promotionText(promotion)}`,
    `Commits are confirmed by: ${synchronousSentence(view)}`,
    safe ? paint.good(sentence) : paint.notable(sentence),
    ...reasons.slice(1).map((reason) => paint.notable(`- ${reason}`)),
    ...(unchecked === undefined ? [] : [paint.notable(`- ${unchecked}`)]),
    ...preferenceLines(view, paint),
    ...reportReplicaLines(view),
  ];
}

/** The newest promotion that any server knows. */
function promotionOf({ nodes }: ClusterView): Promotion | undefined {
  const known = nodes.flatMap(({ raft }) => (raft.available ? (raft.promotion ?? []) : []));
  return known.sort((a, b) => b.term - a.term)[0];
}

function promotionText({ term, nodeId, timeline }: Promotion): string {
  return `node ${nodeId} in term ${term}, timeline ${timeline}`;
}

function summaryLines(view: ClusterView, paint: Paint): string[] {
  const { up, voters, needed } = quorumOf(view);
  const problems = problemsOf(view);
  const sentence = `Cluster is ${healthSentence(view)}`;
  return [
    ...(standbyOf(view) === undefined ? [`Quorum: ${up} of ${voters} voters answer, ${needed} needed`] : []),
    ...(view.provider === undefined ? [] : [`Provider: ${view.provider}`]),
    ...webPageLines(view),
    ...versionLines(view),
    ...imageAgeLines(view),
    ...protectionLines(view),
    ...verificationLines(view),
    problems.length === 0 ? paint.good(sentence) : paint.bad(sentence),
    ...problems.map((problem) => paint.bad(`- ${problem}`)),
    ...remarksOf(view).map((remark) => paint.notable(`- ${remark}`)),
  ];
}

/** The page of one running server, which has links to the others. With `hosts`, a firewall may be in the way. */
function webPageLines({ nodes, machines }: ClusterView): string[] {
  if (machines !== undefined) return [];
  const pages = nodes.flatMap(({ endpoint, docker: { status, onNetwork, healthPort: port } }) =>
    status === 'running' && onNetwork && endpoint !== undefined && port !== undefined ? { ...endpoint, port } : [],
  );
  return pages.slice(0, 1).map((page) => `Status page: http://${addressOf(page)}/`);
}

/** Lines `label : value`; the colons of all blocks are in one column, as the reference page has them. */
function table(
  nodes: readonly NodeView[],
  label: (node: NodeView) => string,
  value: (node: NodeView) => string,
): string[] {
  const width = Math.max(0, ...nodes.flatMap((node) => [node.container.length, raftLabel(node).length]));
  return nodes.map((node) => `${label(node).padEnd(width)} : ${value(node)}`);
}

function raftLabel({ id, name }: NodeView): string {
  return `Node ${id} (${name})`;
}
