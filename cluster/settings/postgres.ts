/** Rules for postgresql.conf: which settings are reserved, which need a restart, and how they are formatted. */
import { readFileSync } from 'node:fs';
import { readCount, respelled } from './duration.js';

/** A setting that only the cluster sets, or only a deploy. */
export interface OwnedSetting {
  readonly name: string;
  /** The cluster setting that sets it; undefined when the cluster does so by itself. */
  readonly setter: string | undefined;
  readonly reason: string;
}

/** Read from the same file that the servers use. */
export const ownedSettings: readonly OwnedSetting[] = readFileSync(
  new URL('../../images/server/pgraft/server/owned_settings', import.meta.url),
  'utf8',
)
  .split('\n')
  .flatMap((line) => {
    const [, name, setter, reason] = /^([a-z_]+) +(\w+) +(.*?)(?: -- .*)?$/.exec(line) ?? [];
    if (name === undefined || reason === undefined) return [];
    return [{ name, setter: setter === 'cluster' ? undefined : setter, reason }];
  });

/** The extension's settings that users may tune. The others define a member's identity and file locations. */
export const tunableExtensionSettings = [
  'election_timeout',
  'heartbeat_interval',
  'replay_target',
  'snapshot_threshold',
  'trailing_entries',
];

/** For every setting whose name begins with `recovery_target`. */
export const recoveryTargetReason = 'a standby must replay all of the WAL, and a recovery target would stop it early';

/** Why users may not set `name`; undefined if they may. */
export function ownedPostgresSetting(name: string): string | undefined {
  if (name.startsWith('recovery_target')) return recoveryTargetReason;
  const [extension, setting = ''] = name.split('.');
  if (extension === 'pgraft' && !tunableExtensionSettings.includes(setting)) {
    return `of the settings of pgraft, you can change only ${tunableExtensionSettings.join(', ')}`;
  }
  const owned = ownedSettings.find((setting) => setting.name === name);
  if (owned === undefined || owned.setter === 'postgresSettings') return undefined;
  const { reason, setter } = owned;
  return setter === undefined ? reason : `${reason}; you can add libraries with the setting ${setter}`;
}

/** Why the cluster cannot run with this value; undefined if no reason is known. PostgreSQL checks the rest. */
export function refusedValue(name: string, value: string): string | undefined {
  if (name === 'wal_sender_timeout' || name === 'wal_receiver_timeout') return refusedStreamTimeout(value);
  if (name === 'extension_control_path' && value !== '' && !value.split(':').includes('$system'))
    return "the cluster needs PostgreSQL's own extensions; add $system";
  const allowed = ['replica', 'logical'];
  if (name !== 'wal_level' || allowed.includes(value.toLowerCase())) return undefined;
  return `standbys cannot stream with less than replica; choose ${allowed.join(' or ')}`;
}

/** PostgreSQL's own settings that take a time. What a library or an application makes of a value is not known. */
const timeSettings =
  /^(\w+_(timeout|delay|interval|naptime|keep_time)|log_\w*min_duration\w*|checkpoint_warning|log_rotation_age|tcp_keepalives_idle)$/;

/** `value` as PostgreSQL reads it: it knows 30min, but not 30m. What it reads already keeps its spelling. */
function postgresValue(name: string, value: string): string {
  return timeSettings.test(name) && !/^\s*[\d.]+\s*(ms|s|min|h|d)\s*$/.test(value) ? respelled(value) : value;
}

/** PostgreSQL ignores the case of a setting's name, and its manual writes DateStyle. */
export function settingName(typed: string): string {
  return typed.toLowerCase();
}

/** The settings of a cluster or a role, as they are deployed. Of two spellings of a name, the later one counts. */
export function readPostgresSettings(typed: Readonly<Record<string, unknown>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(typed).map(([name, value]) => [settingName(name), postgresValue(settingName(name), String(value))]),
  );
}

/** The names that repeat an earlier one in another spelling. */
export function repeatedNames(typed: object): { readonly name: string; readonly first: string }[] {
  const names = Object.keys(typed);
  return names.flatMap((name) => {
    const first = names.find((other) => settingName(other) === settingName(name)) ?? name;
    return first === name ? [] : { name, first };
  });
}

/** 0 is refused too: a standby cannot stream again until its dead stream has ended (safety.md R10). */
function refusedStreamTimeout(value: string): string | undefined {
  // PostgreSQL reads 010000 as an octal number
  if (!/^\s*0\d/.test(value) && (readCount(value, 'ms') ?? 0) >= 10_000) return undefined;
  return 'a stream must outlast a slow disk, and end when its server is gone; choose 10s or more, such as 60s';
}

/** The settings open to users that a version of PostgreSQL reads only at startup (context postmaster). */
const restartOnly = new Set([
  'archive_mode',
  'autovacuum_freeze_max_age',
  'autovacuum_max_workers',
  'autovacuum_multixact_freeze_max_age',
  'autovacuum_worker_slots',
  'bonjour',
  'bonjour_name',
  'commit_timestamp_buffers',
  'debug_io_direct',
  'dynamic_shared_memory_type',
  'event_source',
  'huge_page_size',
  'huge_pages',
  'ignore_invalid_pages',
  'io_max_combine_limit',
  'io_max_concurrency',
  'io_method',
  'jit_provider',
  'max_connections',
  'max_files_per_process',
  'max_locks_per_transaction',
  'max_logical_replication_workers',
  'max_notify_queue_pages',
  'max_pred_locks_per_transaction',
  'max_prepared_transactions',
  'max_worker_processes',
  'min_dynamic_shared_memory',
  'multixact_member_buffers',
  'multixact_offset_buffers',
  'notify_buffers',
  'reserved_connections',
  'serializable_buffers',
  'shared_buffers',
  'shared_memory_type',
  'subtransaction_buffers',
  'superuser_reserved_connections',
  'trace_connection_negotiation',
  'track_activity_query_size',
  'track_commit_timestamp',
  'transaction_buffers',
  'unix_socket_group',
  'unix_socket_permissions',
  'wal_buffers',
  'wal_decode_buffer_size',
  'wal_level',
]);

/** Likewise for common libraries. For those of other libraries, a deploy restarts the servers at its end. */
const restartOnlyOfLibraries = /^(cron\..*|pg_prewarm\.autoprewarm|pg_stat_statements\.max)$/;

/** Whether a change of `name` takes effect only after a restart. */
export function needsRestart(name: string): boolean {
  if (name.startsWith('pgraft.')) return name !== 'pgraft.replay_target';
  return restartOnly.has(name) || restartOnlyOfLibraries.test(name);
}

export interface SplitSettings {
  /** Part of a container's definition: a change replaces the containers, one by one. */
  readonly restart: Readonly<Record<string, string>>;
  /** Sent to the running servers, which reload them. */
  readonly reloadable: Readonly<Record<string, string>>;
}

/** Split `settings` by whether they need a restart. */
export function splitPostgresSettings(settings: Readonly<Record<string, string>>): SplitSettings {
  const entries = Object.entries(settings);
  return {
    restart: Object.fromEntries(entries.filter(([name]) => needsRestart(name))),
    reloadable: Object.fromEntries(entries.filter(([name]) => !needsRestart(name))),
  };
}

/** Bounds how long a write stays unarchived. It costs a WAL segment per minute, so it is set only with backups. */
export const withBackups: Readonly<Record<string, string>> = { archive_timeout: '1min' };

/** The reloadable lines of postgresql.conf. */
export function reloadableLines({
  postgresSettings,
  backup,
}: {
  readonly postgresSettings: Readonly<Record<string, string>>;
  readonly backup?: object | undefined;
}): string {
  const { reloadable } = splitPostgresSettings(postgresSettings);
  // PostgreSQL rejects archive_library together with archive_command, which our servers set by default
  const { archive_library: library = '' } = reloadable;
  return postgresConfLines({
    ...(backup !== undefined && withBackups),
    ...(library !== '' && { archive_command: '' }),
    ...reloadable,
  });
}

/**
 * Slots and senders beside the consumers': each of eight other servers may copy the data on two connections, and query on
 * a third. Each has two slots, and a third while it is cloned as a new member.
 */
export const serversShare = 24;
/** The consumers' slots, unless `maxConsumers` is declared. */
export const defaultConsumers = 20;
/** All senders, unless `maxConsumers` is declared. */
const sharedSenders = 20;

/** What consumers may have in a cluster of so many servers, and how many replication origins its subscriptions may. */
export function consumerRoom(maxConsumers: number | undefined, servers: number) {
  const slots = maxConsumers ?? defaultConsumers;
  return { slots, connections: maxConsumers ?? sharedSenders - (servers - 1), origins: slots + serversShare };
}

/** The standby limit that `maxConsumers` sets, if it is declared. */
export function senderLimit(maxConsumers: number | undefined): { max_wal_senders?: string } {
  return maxConsumers === undefined ? {} : { max_wal_senders: String(maxConsumers + serversShare) };
}

/** The inverse of senderLimit(). */
export function consumersOf(senders: number): number | undefined {
  return senders > serversShare ? senders - serversShare : undefined;
}

/**
 * The settings that must be at least as high on a standby as on the primary (safety.md R20). The defaults are
 * PostgreSQL's, with one more worker for `pgraft way in`, which keeps its slot. `max_wal_senders` follows from
 * `maxConsumers`. `npm run docs` gives these numbers to the servers' entry point.
 */
export const limitDefaults: Readonly<Record<string, number>> = {
  max_connections: 100,
  max_worker_processes: 9,
  max_prepared_transactions: 0,
  max_locks_per_transaction: 64,
  max_wal_senders: sharedSenders,
};
export const standbyLimits: readonly string[] = Object.keys(limitDefaults);

/** The standby limits among `settings`. A missing one has its default. */
export function declaredLimits(settings: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(settings).filter(([name]) => standbyLimits.includes(name)));
}

export interface LimitChange {
  readonly name: string;
  readonly from: number;
  readonly to: number;
}

/**
 * The standby limits that `changes` lower and raise. Undefined means the default. A value that is not a number
 * is left for PostgreSQL to reject.
 */
export function limitChanges(
  changes: readonly { readonly name: string; readonly from: string | undefined; readonly to: string | undefined }[],
) {
  const limits = changes.flatMap(({ name, from, to }): LimitChange[] => {
    const otherwise = limitDefaults[name];
    return otherwise === undefined ? [] : [{ name, from: Number(from ?? otherwise), to: Number(to ?? otherwise) }];
  });
  const lowered = limits.filter(({ from, to }) => to < from);
  const raised = limits.filter(({ from, to }) => to > from);
  return {
    lowered,
    raised,
    /** A lowered limit has to reach the primary first, and a raised one the standbys. */
    primaryFirst: lowered.length > 0,
  };
}

/** `settings` as lines of postgresql.conf, sorted by name, values quoted. */
export function postgresConfLines(settings: Readonly<Record<string, string>>): string {
  return Object.entries(settings)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => `${name} = '${value.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`)
    .join('\n');
}

/** The inverse of postgresConfLines(). */
export function parseConfLines(lines: string): Record<string, string> {
  return Object.fromEntries(
    [...lines.matchAll(/^(\S+) = '(.*)'$/gm)].map(([, name = '', value = '']) => [
      name,
      value.replaceAll(/(['\\])\1/g, '$1'),
    ]),
  );
}

/** The settings that need a restart, from a server's variables (`NAME=value`). */
export function restartSettingsIn(environment: readonly string[]): Record<string, string> {
  return {
    ...parseConfLines(variableIn(environment, 'PGRAFT_POSTGRES_SETTINGS')),
    ...senderLimit(maxConsumersIn(environment)),
  };
}

/** The `maxConsumers` of a server with these variables, if it is declared. */
export function maxConsumersIn(environment: readonly string[]): number | undefined {
  return Number(variableIn(environment, 'PGRAFT_MAX_CONSUMERS')) || undefined;
}

/** The max_worker_processes of a server with these variables; NaN if it is no number. */
export function workerLimitIn(environment: readonly string[]): number {
  return Number(restartSettingsIn(environment)['max_worker_processes'] ?? limitDefaults['max_worker_processes']);
}

/** The max_connections of a server with these variables; NaN if it is no number. */
export function connectionLimitIn(environment: readonly string[]): number {
  return Number(restartSettingsIn(environment)['max_connections'] ?? limitDefaults['max_connections']);
}

/** How many of those connections ordinary clients cannot use. The default is that of images/server/node/postgres/configuration.sh. */
export function reservedConnectionsIn(environment: readonly string[], limit: number): number {
  const settings = restartSettingsIn(environment);
  const ofSuperusers = Number(settings['superuser_reserved_connections'] ?? 3);
  return ofSuperusers + Number(settings['reserved_connections'] ?? Math.min(Math.floor(limit / 10), 5));
}

/** The libraries that a server with these variables preloads, beside pgraft. */
export function librariesIn(environment: readonly string[]): string[] {
  return variableIn(environment, 'PGRAFT_PRELOAD_LIBRARIES')
    .split(',')
    .filter((library) => library !== '');
}

/** Whether a server with these variables has `logicalReplication`. */
export function hasLogicalReplication(environment: readonly string[]): boolean {
  return variableIn(environment, 'PGRAFT_LOGICAL_REPLICATION') === 'on';
}

/** pgraft's background workers, as in images/server/pgraft/server/module.c, and PostgreSQL's launcher of logical replication. */
export function ownWorkers(environment: readonly string[], settings: Readonly<Record<string, string>> = {}): number {
  const hasLauncher = Number(settings['max_logical_replication_workers']) !== 0;
  return 3 + Number(hasLogicalReplication(environment)) + Number(hasLauncher);
}

function variableIn(environment: readonly string[], name: string): string {
  return environment.find((variable) => variable.startsWith(`${name}=`))?.slice(name.length + 1) ?? '';
}
