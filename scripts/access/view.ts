/** ClusterView, a snapshot of a running cluster as plain values, and lookups in it. */
import { commandName } from '../../base/commands.mjs';
import type { Endpoint } from '../../cluster/endpoints.js';
import type {
  BackupsView,
  TlsView,
  LostServer,
  MissingDisk,
  ExporterView,
  FirewallView,
  PoolerView,
  PendingSettings,
  Pressure,
  ProtectionView,
  Failover,
  SlotsView,
  TakeoverFacts,
  Unchecked,
  VersionView,
  HeartbeatView,
  ImageAge,
} from './view-details.js';
import type { ArchitectureChange } from './architecture.js';
import type { MachineView } from './docker.js';
import type { InvalidIndex } from './invalid-indexes.js';
import type { OutdatedExtension } from './outdated-extensions.js';
import type { NodeAnswer } from './node-state.js';
import type { Overflowed } from './overflowed.js';
import type { Preference } from './preference.js';
import type { UpgradeRecord } from './upgrade-record.js';
import type { Verification } from './verification.js';
import { cut } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';

export type { MachineView };

export interface ClusterView {
  readonly prefix: string;
  /** When it was read (ISO 8601). */
  readonly takenAt: string;
  /** Where Terraform's Docker provider comes from; only the status page shows it. */
  readonly provider?: 'registry' | 'embedded' | undefined;
  /** Of pgraft-cluster; undefined if not read. */
  readonly version?: VersionView;
  /** Only the command status reads them. */
  readonly images?: readonly ImageAge[];
  /** Every server that Docker or the Raft group knows, by id. */
  readonly nodes: readonly NodeView[];
  /** Those of `hosts`, in all states. @default - the cluster runs on the local engine */
  readonly machines?: readonly MachineView[] | undefined;
  /** Those that still answer on machines that are marked lost. @default - none is known */
  readonly lostServers?: readonly LostServer[];
  /** @default - none is known */
  readonly missingDisks?: readonly MissingDisk[];
  /** The Raft members as reported by the leader, or else by another member; empty if none answers. */
  readonly members: readonly MemberView[];
  /** Settings that differ unexpectedly between servers; undefined if not read. */
  readonly differences?: readonly SettingDifference[];
  /** Settings that wait for a restart; undefined if not read. */
  readonly pendingSettings?: readonly PendingSettings[];
  /** What the data needs and the primary's image lacks; undefined if not read. */
  readonly missing?: readonly string[] | undefined;
  /** The extensions that a deploy has yet to update or to create again; undefined if not read. */
  readonly extensions?: readonly OutdatedExtension[] | undefined;
  /** The indexes that a failed concurrent build has left; undefined if not read. */
  readonly invalidIndexes?: readonly InvalidIndex[] | undefined;
  /** Undefined unless the data is from another processor architecture, and its indexes are not all rebuilt. */
  readonly architectureChange?: ArchitectureChange | undefined;
  /** Backlogs on the servers that answer; undefined if not read. */
  readonly pressures?: readonly Pressure[];
  /** Undefined without `logicalReplication`, or if they were not read. */
  readonly logicalSlots?: SlotsView | undefined;
  /** Undefined if backups are off or were not read. */
  readonly backups?: BackupsView | undefined;
  /** `backup` is declared, and the primary has no archive; undefined if not read. */
  readonly isBackupIdle?: boolean | undefined;
  /** Undefined if there are no poolers or they were not read. */
  readonly poolers?: readonly PoolerView[] | undefined;
  /** Libraries that end the sessions of all the poolers' clients at login; undefined if not read. */
  readonly preloadProblems?: readonly string[];
  /** Access rules that are damaged, or differ between the servers; undefined if not read. */
  readonly accessProblems?: readonly string[];
  /** The first of `exporters`. */
  readonly exporter?: ExporterView | undefined;
  /** With `hosts`, those of the machines that answer. @default - there is only `exporter` */
  readonly exporters?: readonly ExporterView[] | undefined;
  /** Undefined without the setting `heartbeat`, or if that was not read. */
  readonly heartbeat?: HeartbeatView | undefined;
  /** Undefined without `hosts`, or if that was not read. */
  readonly firewall?: FirewallView | undefined;
  /** Undefined without TLS, or if that was not read. */
  readonly tls?: TlsView | undefined;
  /** Undefined if the cluster is not protected, or that was not read. */
  readonly protection?: ProtectionView | undefined;
  /** Those of the last day, oldest first; undefined if not read. */
  readonly failovers?: readonly Failover[] | undefined;
  /** The last result of npm run verify; null if there is none, undefined if it was not read. */
  readonly verification?: Verification | null | undefined;
  /** Undefined if the cluster was never upgraded, or that was not read. */
  readonly upgrade?: UpgradeRecord | undefined;
  /** Of a standby cluster: how far a promotion is recorded (safety.md R46). @default - none is, or that was not read */
  readonly promotionStage?: 'asked' | 'accepted' | undefined;
  /** Of a standby cluster, for each server that has told; undefined if not read. */
  readonly takeover?: readonly TakeoverFacts[] | undefined;
  /** The details that a server was asked for in vain; undefined if none were read. */
  readonly unchecked?: readonly Unchecked[];
}

/** A PostgreSQL setting whose value differs between servers. */
export interface SettingDifference {
  readonly name: string;
  /** Each node's value, with its unit; undefined if the server does not know the setting. */
  readonly values: readonly { readonly id: number; readonly value: string | undefined }[];
}

export interface NodeView {
  readonly id: number;
  /** primary, replica1, ... */
  readonly name: string;
  readonly container: string;
  /** Its machine does not answer or is marked lost, so nothing is known of it: it may well run. @default false */
  readonly unreachable?: true;
  /** Its container is that of a report replica; see isReportReplica(). @default - it is not, or none was found */
  readonly reportReplica?: true;
  readonly docker: DockerView;
  /** The output of `pgraft-node state`; read only when PostgreSQL or Raft did not answer. */
  readonly entryPoint: NodeAnswer | undefined;
  readonly endpoint: Endpoint | undefined;
  readonly postgres: PostgresView;
  readonly raft: RaftView;
}

export interface DockerView {
  /** Docker's container status, `missing` when there is no such container, or `unreachable` when that is not known. */
  readonly status: string;
  readonly health: string | undefined;
  /** When it came into this status (ISO 8601). */
  readonly since: string | undefined;
  /** Connected to the cluster's network, or with `hosts` to that of its machine. */
  readonly onNetwork: boolean;
  /** See Container. @default false */
  readonly lostNetwork?: boolean;
  /** See Container. @default - none */
  readonly startError?: string;
  /** See Container. @default - it is not published */
  readonly healthPort?: number;
}

export type PostgresView =
  | {
      readonly accepting: false;
      readonly problem: string;
      /** It runs, but is full or too slow. @default false */
      readonly busy?: true;
    }
  | {
      readonly accepting: true;
      /**
       * Why it could not be queried: it is full or too slow. Its consensus worker has told the rest, but not the
       * synchronous names, the commit index, a replay lag beyond the flush lag, or any optional field but the network.
       *
       * @default - it was queried
       */
      readonly unqueried?: string;
      /** A query has waited notably for it. @default false */
      readonly slow?: true;
      readonly inRecovery: boolean;
      readonly timeline: number;
      /** End of WAL written (primary) or received (standby). */
      readonly writtenLsn: string;
      /** End of WAL applied; on the primary the same as written. */
      readonly replayedLsn: string;
      readonly systemIdentifier: string;
      /** The Debian package version, such as 17.12-0+deb13u1. */
      readonly release?: string | undefined;
      /** The setting synchronous_standby_names as the server has it. */
      readonly synchronousNames: string;
      /** A primary that has finished no checkpoint since its promotion, and so cannot be rewound (R19). @default false */
      readonly lacksCheckpoint?: boolean;
      /** Page checksum failures since the statistics were last reset. @default 0 */
      readonly checksumFailures?: number | undefined;
      /** It runs with the setting `logicalReplication`. @default false */
      readonly logicalReplication?: boolean;
      /** The server rejected the stored superuser password and was queried through its container. @default false */
      readonly refusesPassword?: boolean;
      /** On the primary: the streaming standbys. */
      readonly streams: readonly StreamView[];
      /** On the primary: the base backups in progress. @default - none */
      readonly copies?: readonly CopyView[];
      /** On the primary: the transactions that a starting standby waits for. @default - none */
      readonly overflowed?: Overflowed;
    };

/** A row of pg_stat_progress_basebackup. */
export interface CopyView {
  /** Name of the node, from application_name. */
  readonly name: string;
  /** Sent so far. */
  readonly bytes: number;
}

/** A row of pg_stat_replication. */
export interface StreamView {
  /** Name of the node, from application_name. */
  readonly name: string;
  /** An incomplete standby is still catching up and confirms no commits (R3). @default false */
  readonly incomplete?: boolean;
  readonly state: string;
  readonly syncState: string;
  /** Bytes of WAL that the standby has yet to flush, and to replay. */
  readonly flushLagBytes: number;
  readonly replayLagBytes: number;
}

export type RaftView =
  | { readonly available: false; readonly problem: string }
  | {
      readonly available: true;
      /** leader, follower, candidate or unavailable; unknown if an unqueried server knows no leader. */
      readonly state: string;
      readonly term: number;
      /** 0 when no leader is known. */
      readonly leaderId: number;
      /** primary, standby, promoting, rejoining or waiting. */
      readonly role: string;
      /** Commits are accepted on this server. */
      readonly writable: boolean;
      /** The committed membership's synchronous_standby_names is in force. */
      readonly synchronousInForce: boolean;
      readonly quorumMet: boolean;
      readonly commitIndex: number;
      readonly failoverEnabled: boolean;
      /**
       * The seconds after which the servers end a deploy's pause of failover; 0 without such a pause. Null if this
       * server's version cannot do that, and undefined if it could not be queried.
       */
      readonly pauseLimit?: number | null | undefined;
      /** The newest recorded promotion that it knows; undefined when it knows none. */
      readonly promotion?: Promotion | undefined;
      /** The extension's explanation of what blocks the server's role, if anything. */
      readonly message?: string | undefined;
      /** Undefined if the server's version does not measure it. */
      readonly network?: NetworkView | undefined;
      /** Undefined if no server is preferred, or this one could not be queried. */
      readonly preference?: Preference | undefined;
    };

/** A server's picture of the network: the setting pgraft.network. The links that it does not list work. */
export interface NetworkView {
  /** Both servers run, and yet the port does not answer. */
  readonly broken: readonly LinkView[];
  /** One of the two is down, has just started, or is of an older version. */
  readonly unchecked: readonly LinkView[];
}

/** One direction between two servers, by node id: `from` dials a port of `to`. */
export interface LinkView {
  readonly from: number;
  readonly to: number;
  readonly port: 'raft' | 'postgres';
  readonly number?: number;
}

/** The server that was promoted in a term, and its new timeline. */
export interface Promotion {
  readonly term: number;
  readonly nodeId: number;
  readonly timeline: number;
}

/** A row of pgraft_get_nodes(). */
export interface MemberView {
  readonly id: number;
  readonly name: string;
  readonly state: string;
  readonly voter: boolean;
  /** Milliseconds since the reporting server last heard from this member; undefined if it never did. */
  readonly lastHeartbeatMs?: number | undefined;
}

export function findNode(view: ClusterView, id: number): NodeView | undefined {
  return view.nodes.find((node) => node.id === id);
}

/** False if a recovery has given the report replica a vote: it is then a server like the others. */
export function isReportReplica(view: ClusterView, id: number): boolean {
  return findNode(view, id)?.reportReplica === true && !view.members.some((one) => one.id === id && one.voter);
}

/** The Raft leader. If several servers claim to lead, the newest term wins. */
export function leaderOf(view: ClusterView): NodeView | undefined {
  return view.nodes
    .filter((node) => node.raft.available && node.raft.state === 'leader')
    .sort((a, b) => termOf(b) - termOf(a))[0];
}

/** The server that accepts writes. If a deposed primary still claims to, the newest term wins. */
export function primaryOf(view: ClusterView): NodeView | undefined {
  return view.nodes
    .filter(({ postgres, raft }) => postgres.accepting && !postgres.inRecovery && raft.available && raft.writable)
    .sort((a, b) => termOf(b) - termOf(a))[0];
}

/** The servers whose PostgreSQL can be queried. */
export function answeringServers({ nodes }: Pick<ClusterView, 'nodes'>) {
  return nodes.flatMap(({ id, container, endpoint, postgres }) =>
    endpoint !== undefined && postgres.accepting ? [{ id, container, endpoint }] : [],
  );
}

/** Why a server that runs could not be queried; undefined if it was, or if it is not known to run. */
export function whyBusy({ postgres }: NodeView): string | undefined {
  if (postgres.accepting) return postgres.unqueried;
  return postgres.busy === true ? postgres.problem : undefined;
}

/** No server tells who leads, and yet some run. */
export function isLeaderUnknown({ nodes }: ClusterView): boolean {
  return nodes.every(({ raft }) => !raft.available) && nodes.some((node) => whyBusy(node) !== undefined);
}

/** The newest term that any server knows; 0 when none answers. */
export function newestTerm(view: ClusterView): number {
  return Math.max(0, ...view.nodes.map(termOf));
}

/** The stream from `primary` to `node`. */
export function streamOf(primary: NodeView, node: NodeView): StreamView | undefined {
  if (!primary.postgres.accepting) return undefined;
  return primary.postgres.streams.find((stream) => stream.name === node.name);
}

function termOf({ raft }: NodeView): number {
  return raft.available ? raft.term : 0;
}

interface Named {
  readonly id: number;
  readonly name: string;
  readonly container: string;
}

/**
 * Finds a server by name (replica1), container (pgraft-replica1) or id (2).
 *
 * @throws UserError listing the valid names
 */
export function pickNode<T extends Named>(nodes: readonly T[], given: string): T {
  const node = nodes.find(({ id, name, container }) => [String(id), name, container].includes(given));
  if (node !== undefined) return node;
  throw new UserError(`there is no server "${cut(given)}"; choose one of ${nodes.map(({ name }) => name).join(', ')}`);
}

/** The server that accepts writes. @throws UserError when none does */
export function pickPrimary(view: ClusterView): Named {
  const primary = primaryOf(view);
  if (primary !== undefined) return primary;
  const others = view.nodes.map(({ name }) => name).join(', ');
  throw new UserError(
    `no server accepts writes now; see ${commandName('status')}, or name the server you mean: ${others}`,
  );
}

/** Whether failover is paused by a deploy, for a limited time (safety.md R49). */
export function hasTimedPause({ raft }: NodeView): boolean {
  return raft.available && (raft.pauseLimit ?? 0) > 0;
}
