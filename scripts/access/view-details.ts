/** The details of a ClusterView, as plain values. Their readers are in status/. */
import * as z from 'zod';
import type { Firewall } from '../../cluster/firewall.js';
import type { Leads } from '../../cluster/pooler.js';
import type { Exporter } from './docker.js';

export interface Backup {
  /** pgBackRest's name, such as 20261221-020000F. */
  readonly name: string;
  /** A full backup is self-contained; the others depend on earlier backups. */
  readonly isFull: boolean;
  /** The primary had pages with wrong checksums. The rest of the backup can be restored. */
  readonly hasDamagedPages?: true;
  /** Milliseconds since the epoch, like all times of backups. */
  readonly start: number;
  readonly stop: number;
  /** Bytes in the database, and bytes that this backup takes in the store. */
  readonly size: number;
  readonly stored: number;
  /** Time and duration of the last test restore; undefined if there was none. */
  readonly rehearsed: { readonly at: number; readonly took: number } | undefined;
}

/** A period whose WAL is missing from the archive. */
export interface Gap {
  readonly since: number;
  readonly until: number;
}

/** What keeps a backup from being restored; see images/server/node/backups/archive-record.sh. */
export interface Fault {
  readonly backup: string;
  readonly kind: 'files' | 'missing-wal' | 'damaged-wal' | 'abandoned-wal' | 'rehearsal';
  readonly problem: string;
  /** The last commit that a restore of the backup gets to; undefined if it cannot be restored at all. */
  readonly reaches: number | undefined;
  readonly found: number;
  /** A later backup does not depend on what is faulty. */
  readonly superseded: boolean;
}

export interface Backups {
  /** The oldest first. */
  readonly made: readonly Backup[];
  /** Progress of the running backup, in bytes. */
  readonly underWay: { readonly size: number; readonly copied: number } | undefined;
}

export interface BackupsView extends Backups {
  readonly gaps: readonly Gap[];
  /** @default - none is known */
  readonly faults?: readonly Fault[];
  /** Since when the store lacks the archive. @default - it has it */
  readonly missingSince?: number | undefined;
  /** When the last complete verification of the archive began. @default - there was none */
  readonly verifiedAt?: number | undefined;
  /** When the last verification began that read at least what was new in the archive. @default - there was none */
  readonly newVerifiedAt?: number | undefined;
  /** When WAL was last stored. */
  readonly archivedAt: number | undefined;
  /** Why the last backup failed, or the store cannot be read; undefined when both work. */
  readonly failure: string | undefined;
  /** What the store refuses that a recovery from nothing needs. @default - nothing is known to be refused */
  readonly recoveryRefusal?: string;
  /** Times of the day, or never. */
  readonly schedule: string;
  /** The archives whose keys are not sealed in the store. @default - there are none */
  readonly unsealed?: readonly string[];
  /** Why the primary cannot keep in the store a file that a recovery needs. @default - it knows of none */
  readonly recoveryProblem?: string;
  /** The archive in use, if its key is sealed and the primary has no copy of that file. @default - it has one */
  readonly uncopiedKey?: string;
}

export interface TlsView {
  /** Clients without TLS are refused. */
  readonly required: boolean;
  /** Whose CA has issued the certificate. */
  readonly issuer: 'cluster' | 'user';
  /** ISO 8601. Of several above the certificate, the CA that expires first. */
  readonly expires: { readonly certificate: string; readonly authority?: string };
  /** From when on each should be replaced. */
  readonly due: TlsView['expires'];
  /** The servers and poolers that answer, and are not known to show that certificate. */
  readonly deviations: readonly Deviation[];
}

export interface Deviation {
  readonly container: string;
  /**
   * `former`: another one that clients accept. `rejected`: none, an expired one, or one of another CA. `optional`: TLS is
   * required, but this pooler also serves clients without.
   */
  readonly shows: 'former' | 'rejected' | 'optional' | 'unknown';
  /** Why it is unknown. */
  readonly problem?: string;
}

export interface LostServer {
  /** Of its machine. */
  readonly id: number;
  readonly writable: boolean;
}

export interface ExporterView extends Exporter {
  /** Why Prometheus gets no metrics, and what to do; undefined when it does. */
  readonly problem: string | undefined;
}

export interface PoolerView {
  readonly container: string;
  readonly leads: Leads;
  /** Host port; undefined when not published. */
  readonly port: number | undefined;
  /** Containers that clients are routed to; empty while clients wait for a server. */
  readonly to: readonly string[];
  /** Why clients cannot connect, and what to do; undefined when they can. */
  readonly problem: string | undefined;
  /** The same for the session address. @default - it is for reads, or an older version created it */
  readonly session?: Pick<PoolerView, 'port' | 'problem'>;
  /** With `hosts`: the running servers to which it cannot connect. @default - none is known */
  readonly unreached?: readonly UnreachedServer[] | undefined;
  /** The clients that wait for a connection of a pool. @default - it leads to no server now, or did not tell */
  readonly waiting?: WaitingClients;
}

export interface UnreachedServer {
  readonly container: string;
  readonly host: string;
  /** Those of PostgreSQL and the health checks that accept no connection. */
  readonly ports: readonly number[];
}

/** A mount that is configured for Docker's data on a machine of `hosts`, and is not there. */
export interface MissingDisk {
  /** Of the machine. */
  readonly id: number;
  readonly mountPoint: string;
  /** systemd does not start Docker without it. */
  readonly isRequired: boolean;
}

export interface PendingSettings {
  readonly container: string;
  readonly names: readonly string[];
}

// Converts PostgreSQL's timestamp format to ISO 8601.
const time = z.string().transform((text) => new Date(text).toISOString());

const bytes = z.coerce.number();

const waitingClients = z.object({ clients: z.number(), longestSeconds: z.number() });

export type WaitingClients = z.infer<typeof waitingClients>;

export const pressure = z.object({
  /** Set if archiving fails, stalls or has no command; null if it works or is not needed. */
  archiving: z
    .object({
      /** Time of the last failure; null if none is recorded, as when there is no command. */
      failedAt: time.nullable(),
      /** When archiving stalled. PostgreSQL counts no failure for a command that hangs or is not found. */
      waitsSince: time.nullable(),
      /** WAL waiting to be archived. */
      bytes,
    })
    .nullable(),
  wal: z.object({
    /** Size of pg_wal. */
    bytes,
    /** What the settings and the slots account for. */
    expected: bytes,
    /** The setting max_wal_size. */
    maximum: bytes,
  }),
  /** Transactions since the oldest that a database may have unfrozen. */
  transactionAge: z.number().optional(),
  /** The disk of its data; null if its image does not measure that. */
  volume: z.object({ freeBytes: bytes, sizeBytes: bytes }).nullish(),
  /** On the primary: the id of the server whose full disk makes all writes fail; null while writes go on. */
  belowFloor: z.number().nullish(),
  /** On the primary: the subscriptions that wait for room on the disks. */
  waitingSubscriptions: z.array(z.string()).optional(),
  /** The free bytes that a clone of this server would need, and those that its data takes; null if not measured. */
  clone: z.object({ neededBytes: bytes, dataBytes: bytes }).nullish(),
  /** In MiB, if the default `shared_buffers` is at most half of what a new cluster would get on this machine. */
  advisedBuffers: z.number().nullish(),
  /** Replication slots other than the cluster's own, and than a standby's copies of the primary's. */
  slots: z.array(
    z.object({
      name: z.string(),
      active: z.boolean(),
      /** The slot was invalidated, for example by max_slot_wal_keep_size. */
      lost: z.boolean(),
      bytes,
    }),
  ),
  /** On the primary: the members that do not stream, and whose slots keep vacuum from removing rows. */
  absentMembers: z.array(z.object({ id: z.number(), since: time, transactions: z.number() })).optional(),
  prepared: z.array(z.object({ gid: z.string(), database: z.string(), since: time })),
  /** The oldest transaction that keeps vacuum from removing rows. */
  transaction: z
    .object({ pid: z.number(), user: z.string().nullable(), state: z.string().nullable(), since: time })
    .nullable(),
  /** The clients that wait for a lock; null if there are none. */
  waiting: waitingClients.nullish(),
  /** On a standby: why replay is stalled. */
  replay: z
    .object({
      paused: z.boolean(),
      /** The session that blocks replay. */
      blocker: z
        .object({ pid: z.number(), user: z.string().nullable(), writesToClient: z.boolean(), since: time })
        .nullable(),
    })
    .nullable(),
});

/** The backlogs of one server. */
export type Pressure = z.infer<typeof pressure> & { readonly id: number };

export interface ProtectionView {
  /** The volumes that lack a running holder; empty when the protection is complete. */
  readonly exposed: readonly string[];
}

/** A change of the primary that nobody asked for. */
export interface Failover {
  /** ISO 8601. */
  readonly at: string;
  /** Ids of the former and the new primary. */
  readonly from: number;
  readonly to: number;
  /** What the former primary has recorded; undefined if nothing. */
  readonly cause: string | undefined;
}

export const slot = z.object({
  name: z.string(),
  database: z.string(),
  /** PostgreSQL copies only such a slot to the standbys. */
  failover: z.boolean(),
  /** It decodes prepared transactions before their commit. */
  twoPhase: z.boolean(),
  /** A consumer is connected. */
  active: z.boolean(),
  /** PostgreSQL's reason, such as wal_removed. */
  invalidated: z.string().nullable(),
  /** WAL that the consumer has not confirmed; null while the slot is being created. */
  lagBytes: bytes.nullable(),
  /** WAL that can still be written before the slot is invalidated; null without a limit. */
  safeBytes: bytes.nullable(),
});

export const lostSlot = z.object({
  name: z.string(),
  database: z.string(),
  /** As in pgraft_lost_slots; null for a slot that is gone and not recorded yet. */
  reason: z.string().nullable(),
  lostAt: z.coerce
    .date()
    .transform((date) => date.toISOString())
    .nullable(),
});

export type LostSlot = z.infer<typeof lostSlot>;

export type Slot = z.infer<typeof slot> & {
  /** Ids of the standbys that have a persistent copy, and its WAL. */
  readonly copies: readonly number[];
  /** Whether any other voter would have it as the next primary; null if that depends on one that does not answer, or with `twoPhase`. */
  readonly survives: boolean | null;
};

export interface SlotsView {
  readonly slots: readonly Slot[];
  /** Those that nobody has acknowledged. */
  readonly lost: readonly LostSlot[];
  /** Ids of the voters that could not be asked for their copies. */
  readonly unasked: readonly number[];
}

/** What a server of a standby cluster lacks to take over. */
export interface TakeoverFacts {
  readonly id: number;
  /** Those of the source that are higher than the declared ones, as `max_connections = 300`. */
  readonly limits: readonly string[];
  /** The roles whose client certificate it does not accept. */
  readonly logins: readonly string[];
  /** The last trial of its own backup store. @default - there was none */
  readonly backups?: 'usable' | 'undeclared' | { readonly problem: string };
  /** Its image is too old to tell. @default false */
  readonly isUnsupported?: true;
}

export interface HeartbeatView {
  /** The setting `heartbeat`. */
  readonly variable: string;
  /** The newest call that the receiver has accepted (ISO 8601), and the server that made it. A restart forgets it. */
  readonly lastCall: { readonly at: string; readonly id: number } | null;
  /** Why there are no calls; empty while there are. */
  readonly stopped: readonly string[];
}

export type FirewallFault =
  'no-program' | 'missing' | 'not-in-force' | 'out-of-date' | 'not-watched' | 'former-table' | 'no-docker-rules';

export interface MachineFirewall {
  /** Of the machine. */
  readonly id: number;
  readonly faults: readonly FirewallFault[];
  /** Why it could not be checked. @default - it was */
  readonly problem?: string;
}

export interface FirewallView {
  /** As last deployed; null if the code says nothing about a firewall. */
  readonly setting: Firewall | null;
  /** Empty unless the setting names networks. */
  readonly machines: readonly MachineFirewall[];
}

export type Detail =
  | 'firewall'
  | 'nodes'
  | 'missingDisks'
  | 'takeover'
  | 'isBackupIdle'
  | 'pressures'
  | 'backups'
  | 'logicalSlots'
  | 'protection'
  | 'preloadProblems'
  | 'accessProblems'
  | 'verification'
  | 'upgrade'
  | 'architectureChange'
  | 'missing'
  | 'extensions'
  | 'invalidIndexes'
  | 'differences'
  | 'pendingSettings'
  | 'heartbeat'
  | 'version'
  | 'failovers';

export interface Unchecked {
  /** The field of the view that is incomplete. */
  readonly detail: Detail;
  /** Id of the server. @default - it takes a majority of them */
  readonly id?: number;
  readonly problem: string;
}

/** An image that containers of the cluster run on one engine. */
export interface ImageAge {
  readonly kind: 'server' | 'pooler' | 'exporter';
  readonly image: string;
  /** @default - it is on the local engine */
  readonly machine?: number;
  /** When the build installed Debian's packages (ISO 8601), and the whole days since. Null if that is not known. */
  readonly packagesInstalled: string | null;
  readonly days: number | null;
}

export interface VersionView {
  readonly program: string;
  /** The highest among `servers`; null if none of them has one. */
  readonly cluster: string | null;
  /** Only those that have answered. */
  readonly servers: readonly { readonly id: number; readonly version: string | null }[];
}
