/**
 * Turns off the jobs of extensions in a copy, before any server runs with its data. That is written into the extensions'
 * own tables, so it holds on every server, and whatever libraries and settings a later deploy brings.
 */
import { randomBytes } from 'node:crypto';
import type { ClusterSettings } from '../../../../cluster/settings/schema.js';
import { readRows, runSql, type Session } from '../../../access/programs.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../../access/sql.js';

const schedulers = [
  { extension: 'pg_cron', table: 'job', key: 'jobid', column: 'active', on: 'true', off: 'false' },
  { extension: 'timescaledb', table: 'bgw_job', key: 'id', column: 'scheduled', on: 'true', off: 'false' },
  {
    extension: 'pg_partman',
    table: 'part_config',
    key: 'parent_table',
    column: 'automatic_maintenance',
    on: "'on'",
    off: "'off'",
  },
] as const;

type Scheduler = (typeof schedulers)[number];

export interface StoppedJobs {
  readonly database: string;
  readonly extension: Scheduler['extension'];
  readonly number: number;
  /** Turns on these jobs, and none that the original had turned off. */
  readonly startSql: string;
}

interface JobTable {
  readonly extension: string;
  /** With its schema, and quoted. */
  readonly name: string;
  readonly owner: string;
}

const tablesSql = `
  select extname as extension, c.oid::regclass::text as name, pg_get_userbyid(relowner) as owner
    from pg_depend d join pg_extension e on e.oid = refobjid join pg_class c on c.oid = objid
   where (classid, refclassid, deptype) = (c.tableoid, e.tableoid, 'e') and relkind = 'r'
     and (extname, relname) in (${schedulers.map(({ extension, table }) => `('${extension}', '${table}')`).join(', ')})`;

/** @param server runs no background worker @throws UserError; InterruptedError */
export async function stopJobs(server: Session): Promise<StoppedJobs[]> {
  const databases = await readRows<{ name: string; isOpen: boolean }>(
    server,
    `select datname as name, datallowconn as "isOpen" from pg_database
      where datname <> 'template0' and datconnlimit <> -2 order by 1`,
  );
  const stopped: StoppedJobs[] = [];
  for (const { name: database, isOpen } of databases) {
    // somebody may open it later
    const allow = async (is: boolean) => runSql(server, `alter database ${quoted(database)} allow_connections ${is}`);
    if (!isOpen) await allow(true);
    stopped.push(...(await stopJobsIn({ ...server, database })).map((jobs) => ({ database, ...jobs })));
    if (!isOpen) await allow(false);
  }
  return stopped;
}

/** The tables of jobs in the session's database. */
export async function findSchedulers(session: Session): Promise<(Scheduler & JobTable)[]> {
  const tables = await readRows<JobTable>(session, tablesSql);
  return schedulers.flatMap((scheduler) =>
    tables.filter(({ extension }) => extension === scheduler.extension).map((table) => ({ ...table, ...scheduler })),
  );
}

/** Turns off the jobs in the session's database. */
export async function stopJobsIn(session: Session): Promise<Omit<StoppedJobs, 'database'>[]> {
  const stopped = [];
  for (const scheduler of await findSchedulers(session)) stopped.push(await stopScheduler(session, scheduler));
  return stopped.filter((jobs) => jobs !== undefined);
}

async function stopScheduler(session: Session, scheduler: Scheduler & JobTable) {
  const { extension, name, owner, key, column, on, off } = scheduler;
  const update = `update only ${name} set ${column} = ${off} where ${column} = ${on} returning ${key}::text`;
  const keys = JSON.parse(await runSql(session, asOwnerSql(update, owner))) as string[];
  if (keys.length === 0) return undefined;
  const listed = keys.map((one) => (/^\d+$/.test(one) ? one : `'${one.replaceAll("'", "''")}'`)).join(', ');
  const start = `update ${name} set ${column} = ${on} where ${key} in (${listed})`;
  // its scheduler does not notice an UPDATE
  const restart = extension === 'timescaledb' ? '; select _timescaledb_functions.restart_background_workers()' : '';
  return { extension, number: keys.length, startSql: `${start}${restart}` };
}

/**
 * Prints the texts that `update` returns, as JSON. A database's owner may own the table, and its constraints then run that
 * role's code. The refresh of a materialized view runs as the view's owner, and unlike SET ROLE it cannot be left.
 */
function asOwnerSql(update: string, owner: string): string {
  const schema = `pgraft_${randomBytes(8).toString('hex')}`;
  // pg_cron's trigger needs its library. A prepared transaction would hold its locks for ever
  return `
    begin;
    set local session_replication_role = replica;
    set local lock_timeout = '10s';
    create schema ${schema};
    create function ${schema}.run() returns setof text language sql as ${literal(update)};
    grant usage on schema ${schema} to ${quoted(owner)};
    grant execute on function ${schema}.run() to ${quoted(owner)};
    create materialized view ${schema}.result as select ${schema}.run() as key with no data;
    alter materialized view ${schema}.result owner to ${quoted(owner)};
    refresh materialized view ${schema}.result;
    select coalesce(json_agg(key order by length(key), key), '[]') from ${schema}.result;
    drop schema ${schema} cascade;
    commit`;
}

/** By library, how the names of its settings begin. */
const settingsOfLibrary = { pg_cron: 'cron.', timescaledb: 'timescaledb.', pg_partman_bgw: 'pg_partman_bgw.' };

/**
 * The copy's `postgresSettings`, with those of the original without which its jobs would not run once they are turned on.
 *
 * @returns undefined if it lacks none
 */
export function withJobSettings(
  { postgresSettings: own, preloadLibraries }: Pick<ClusterSettings, 'postgresSettings' | 'preloadLibraries'>,
  ofOriginal: Readonly<Record<string, string>>,
): ClusterSettings['postgresSettings'] | undefined {
  const loaded = Object.entries(settingsOfLibrary).filter(([library]) => preloadLibraries.includes(library));
  const isNeeded = (name: string) =>
    loaded.some(([, start]) => name.startsWith(start) || name === 'max_worker_processes');
  const lacking = Object.entries(ofOriginal).filter(([name]) => isNeeded(name) && !Object.hasOwn(own, name));
  return lacking.length === 0 ? undefined : { ...Object.fromEntries(lacking), ...own };
}
