/** The sessions that are changing the schema or building an index, at any address and in any database. */
import type { Live } from '../../access/open.js';
import type { NodeView } from '../../access/view.js';
import { terminalLine } from '../../lib/terminal-text.js';

/** Milliseconds. A question has to fit into a hold of the pool's clients. */
const deadline = 3_000;

export type Primary = Pick<NodeView, 'container' | 'endpoint'>;

export interface Migration {
  /** Role, application, database, age and process, for people. Never the statement, which can have a password. */
  readonly who: string;
  /** Age of its transaction; 0 if the session does not track its activity. */
  readonly seconds: number;
}

/** @param isFirm not even a slow server gets more than the deadline @throws Error when the server does not answer */
export async function readMigrations(live: Pick<Live, 'sql'>, primary: Primary, isFirm = false): Promise<Migration[]> {
  const rows = await ask(live, primary, migrationsQuery, isFirm);
  return rows.map(({ who, seconds }) => ({ who: terminalLine(String(who)), seconds: Number(seconds) }));
}

/** Terminates their sessions. @returns who they were @throws Error when the server does not answer */
export async function endMigrations(live: Pick<Live, 'sql'>, primary: Primary): Promise<string[]> {
  const text = `select who, pg_terminate_backend(pid) as ended from (${migrationsQuery}) migrations`;
  const rows = await ask(live, primary, text, true);
  return rows.filter(({ ended }) => ended === true).map(({ who }) => terminalLine(String(who)));
}

async function ask({ sql }: Pick<Live, 'sql'>, { endpoint }: Primary, text: string, isFirm: boolean) {
  if (sql === undefined || endpoint === undefined) throw new Error('there is no connection to its PostgreSQL');
  return sql.query(endpoint, text, { deadline, isFirm });
}

/** The lock of images/server/pgraft/server/migration_mark.c. */
const marked = `
  select pid from pg_locks where locktype = 'object' and classid = 'pg_database'::regclass and objid = 0 and objsubid = 2`;

/**
 * The first deploy of this release moves away from a server that has no marks. PostgreSQL's own locks miss statements such
 * as GRANT, and do not tell which table is temporary, so a short transaction is left out.
 */
const suspected = `
  current_setting('pgraft.marks_migrations', true) is null and backend_type = 'client backend'
  and query !~* '^\\s*(refresh|vacuum|cluster)\\M'
  and (builds or age >= 1 and pid in (
    select pid from pg_locks
     where locktype = 'relation'
       and mode in ('ShareUpdateExclusiveLock', 'ShareLock', 'ShareRowExclusiveLock', 'AccessExclusiveLock')))`;

/** A prepared transaction has no process, and so no row here. */
const migrationsQuery = `
  select pid, coalesce(age, 0) as seconds,
         format('%s%s %s in database %s%s, process %s', usename, ' (' || nullif(application_name, '') || ')',
                case when builds then 'builds an index'
                     when is_marked then 'changes the schema' else 'may be changing the schema' end,
                datname, ' for ' || age::int || ' s', pid) as who
    from pg_stat_activity,
         lateral (select extract(epoch from clock_timestamp() - coalesce(xact_start, query_start))::float8,
                         pid in (select pid from pg_stat_progress_create_index),
                         pid in (${marked})) facts (age, builds, is_marked)
   where leader_pid is null and backend_type not like 'pgraft %' and (is_marked or ${suspected})
   order by pid`;
