/** What a subscription needs of the old server, of its tables and of the cluster. It only reads. */
import { commandName } from '../../../../base/commands.mjs';
import { ownWorkers } from '../../../../cluster/settings/postgres.js';
import type { Container } from '../../../access/docker.js';
import { readRows, type Session } from '../../../access/programs.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import { someOf } from '../../../preflight/findings.js';
import type { Import } from '../types.js';
import { moveByDump, readerName, subscriptionName } from './names.js';
import { addressProblems, loginProblems, readCandidates, tryLogins, wasAskedToLogIn } from './reach.js';
import { ownSlotsSql } from './slots.js';
import { isKeyless, readTables, tableProblems } from './tables.js';

/** `used` leaves out what this import itself has taken. */
export interface Limit {
  readonly setting: string;
  readonly limit: number;
  readonly used: number;
}

interface OldFacts {
  readonly walLevel: string;
  readonly limits: readonly Limit[];
  readonly hasBegun: boolean;
  readonly hasHypertables: boolean;
}

interface ClusterFacts {
  /** How many tables are copied at once. Each takes a worker here, and a slot and a sender there. */
  readonly copiers: number;
  readonly logical: Limit;
  /** `used` lacks the cluster's own workers, some of which pg_stat_activity does not show. */
  readonly background: Limit;
}

const limitSql = (setting: string, used: string) =>
  `json_build_object('setting', '${setting}', 'limit', current_setting('${setting}')::int, 'used', (select count(*) from ${used}))`;

const oldSql = (run: Import) => `
  select current_setting('wal_level') as "walLevel",
         array[${limitSql('max_replication_slots', `pg_replication_slots where slot_name not in (${ownSlotsSql(run)})`)},
               ${limitSql('max_wal_senders', `pg_stat_replication where usename <> '${readerName(run)}'`)}] as limits,
         to_regrole('${readerName(run)}') is not null as "hasBegun",
         to_regclass('_timescaledb_catalog.hypertable') is not null as "hasHypertables"`;

async function readOld(run: Import): Promise<OldFacts> {
  const { old } = run.workspace;
  const facts = await readOne<OldFacts>(old, oldSql(run));
  // so far it is only known that their catalog exists
  const hypertables = facts.hasHypertables ? await readRows(old, 'select id from _timescaledb_catalog.hypertable') : [];
  return { ...facts, hasHypertables: hypertables.length > 0 };
}

const noWorkers =
  '^(pgraft|autovacuum|wal|client backend|background writer|checkpointer|archiver|startup|io worker|slotsync|not initialized|parallel worker|logical replication launcher)';

const clusterSql = (run: Import) => {
  const own = `select pid from pg_stat_subscription where pid is not null and subname = '${subscriptionName(run)}'`;
  return `
    select current_setting('max_sync_workers_per_subscription')::int as copiers,
           ${limitSql('max_logical_replication_workers', `pg_stat_subscription where pid not in (${own}) and pid is not null`)} as logical,
           ${limitSql('max_worker_processes', `pg_stat_activity where pid not in (${own}) and backend_type !~ '${noWorkers}'`)} as background`;
};

/** @returns `keyless`: the tables that subscribe() would give a replica identity */
export async function checkSubscription(
  run: Import,
): Promise<{ problems: readonly string[]; keyless: readonly string[] }> {
  const primary = await run.primary();
  const [old, cluster, tables, servers] = await Promise.all([
    readOld(run),
    readOne<ClusterFacts>(primary, clusterSql(run)),
    readTables(run),
    readCandidates(run),
  ]);
  const { environment = [] } = servers.find(({ container }) => container === primary.container) ?? {};
  const used = cluster.background.used + ownWorkers(environment);
  const problems = [
    ...oldProblems(old, cluster.copiers),
    ...clusterProblems({ ...cluster, background: { ...cluster.background, used } }),
    ...tableProblems(tables, run.asSuperuser),
    ...(await reachProblems(run, servers, old)),
  ];
  return { problems, keyless: tables.filter(isKeyless).map(({ name }) => name) };
}

async function readOne<Row>(session: Session, select: string): Promise<Row> {
  const [row] = await readRows<Row>(session, select);
  if (row === undefined) throw new Error('a query without a table has returned no row');
  return row;
}

export function oldProblems(
  { walLevel, limits, hasHypertables }: Omit<OldFacts, 'hasBegun'>,
  copiers: number,
): string[] {
  const restart = `and restart the old server, or ${moveByDump}`;
  const needed = 1 + copiers;
  return [
    ...(walLevel === 'logical'
      ? []
      : [`the old server has wal_level = ${walLevel}, and a subscription needs logical; set that, ${restart}`]),
    ...limits
      .filter(({ limit, used }) => limit - used < needed)
      .map(
        ({ setting, limit, used }) =>
          `the old server has ${setting} = ${limit}, of which ${used} are in use, and a subscription needs ${needed}; set it to at least ${used + needed}, ${restart}`,
      ),
    ...(hasHypertables ? [`a subscription cannot carry the hypertables of TimescaleDB; ${moveByDump}`] : []),
  ];
}

/** One worker applies the changes, and at least one more copies the tables. */
export function clusterProblems({ copiers, logical, background }: ClusterFacts): string[] {
  const fix = (least: number) => `set it to at least ${least} in postgresSettings, and deploy`;
  return [
    ...(copiers > 0
      ? []
      : [`the cluster has max_sync_workers_per_subscription = 0, so no table would be copied; ${fix(1)}`]),
    ...[logical, background]
      .filter(({ limit, used }) => limit - used < 2)
      .map(
        ({ setting, limit, used }) =>
          `the cluster has ${setting} = ${limit}, of which ${used} are in use, and a subscription needs 2; ${fix(used + 2)}`,
      ),
  ];
}

async function reachProblems(run: Import, servers: readonly Container[], old: OldFacts): Promise<string[]> {
  const ofAddress = addressProblems(run.address);
  if (ofAddress.length > 0) return ofAddress;
  // without a free sender every login fails, and that is reported already
  if (old.limits.some(({ setting, limit, used }) => setting === 'max_wal_senders' && used >= limit)) return [];
  const attempts = await tryLogins(run, servers);
  const failed = attempts.filter(({ error }) => error !== undefined && !wasAskedToLogIn(error, readerName(run)));
  // an import that has begun must be able to go on after a server has failed
  const stopped = old.hasBegun ? [] : servers.filter(({ status }) => status !== 'running');
  const names = terminalLine(someOf(stopped.map(({ container }) => container)));
  return [
    ...loginProblems(run, failed),
    ...(stopped.length > 0
      ? [
          `whether every server reaches the old server is not known, because these do not run: ${names}; ${commandName('status')} tells why`,
        ]
      : []),
  ];
}
