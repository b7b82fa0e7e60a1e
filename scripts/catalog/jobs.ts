/** The background work that stops when its role loses LOGIN, which PostgreSQL asks of a worker too. It changes nothing. */
import { commandName } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import { escapeIdentifier as quoted } from '../access/sql.js';
import { messageOf } from '../lib/errors.js';
import type { Change } from './changes.js';
import type { Existing } from './existing.js';
import { someOf } from '../preflight/findings.js';
import { mostNames } from './found-names.js';
import { inEachDatabase, type Query } from './session.js';

interface Job {
  readonly role: string;
  /** Such as `pg_cron job 3 nightly in shop`. */
  readonly words: string;
}

export interface Jobs {
  readonly found: readonly Job[];
  /** The databases that may have more. */
  readonly unread: readonly { readonly database: string; readonly problem: string }[];
}

export function lockedRoles(changes: readonly Change[]): string[] {
  return changes.flatMap((change) => (change.kind === 'alter-role' && change.to.login === false ? change.role : []));
}

/** A worker's setting holds for the whole server. That leaves out pgaudit.role, which never logs in. */
const workersSql = `
  select setting as role, name, null as database from pg_settings
   where name ~* '\\.(.*_)?(role|rolename|user|username)$' and context in ('postmaster', 'sighup', 'superuser-backend')
     and setting = any ($1)
  union all
  select rolname, subname, datname from pg_subscription join pg_roles r on r.oid = subowner join pg_database d on d.oid = subdbid
   where subenabled and rolname = any ($1)
  order by 3 nulls first, 2`;

const schedulers = [
  {
    extension: 'pg_cron',
    table: 'job',
    columns: 'jobid as id, jobname as name, username as role, database, active',
  },
  {
    extension: 'timescaledb',
    table: 'bgw_job',
    columns: `id, application_name as name, pg_get_userbyid(owner) as role, current_database() as database, scheduled as active`,
  },
] as const;

/**
 * No row without the extension. Reading a view runs its owner's code, and so might a table that somebody else can
 * replace: `schema` is null unless the table and its schema are a superuser's.
 */
const tableSql = `
  select (select nspname from pg_depend join pg_class c on c.oid = objid join pg_namespace n on n.oid = relnamespace
           where classid = 'pg_class'::regclass and refclassid = 'pg_extension'::regclass and refobjid = e.oid
             and deptype = 'e' and relname = $2 and relkind = 'r'
             and array[relowner, nspowner] <@ array(select oid from pg_roles where rolsuper)) as schema
    from pg_extension e where extname = $1`;

/** @throws Error when the server does not answer; a database that cannot be read is in the result */
export async function readJobs(roles: readonly string[], { databases }: Existing, query: Query): Promise<Jobs> {
  if (roles.length === 0) return { found: [], unread: [] };
  const rows = await query<{ role: string; name: string; database: string | null }>(workersSql, { values: [roles] });
  const workers = rows.map(({ role, name, database }) => ({
    role,
    words: database === null ? `the worker of ${name}` : `subscription ${shownName(name)} in ${shownName(database)}`,
  }));
  // no worker can enter the others either
  const open = [...databases.values()].filter(({ allowsConnections, isInvalid }) => allowsConnections && !isInvalid);
  const names = open.map(({ name }) => name).sort();
  const found = new Map<string, Job[]>();
  const problems = new Map<string, string>();
  await inEachDatabase(names, async (database) => {
    for (const scheduler of schedulers) {
      try {
        const jobs = await readScheduler(scheduler, roles, database, query);
        found.set(database, [...(found.get(database) ?? []), ...jobs]);
      } catch (error) {
        problems.set(database, messageOf(error));
      }
    }
  });
  return {
    found: [...workers, ...names.flatMap((database) => found.get(database) ?? [])],
    unread: [...problems].sort().map(([database, problem]) => ({ database, problem })),
  };
}

async function readScheduler(
  { extension, table, columns }: (typeof schedulers)[number],
  roles: readonly string[],
  database: string,
  query: Query,
): Promise<Job[]> {
  const [place] = await query<{ schema: string | null }>(tableSql, { database, values: [extension, table] });
  if (place === undefined) return [];
  if (place.schema === null) throw new Error(`${extension} has no table ${table} that only a superuser can replace`);
  const rows = await query<{ id: string; name: string | null; role: string; database: string }>(
    `select id::text, left(name, 63) as name, role, left(database, 63) as database
       from (select ${columns} from only ${quoted(place.schema)}.${table}) job
      where active and role = any ($1) order by job.id`,
    { database, values: [roles] },
  );
  return rows.map(({ id, name, role, database: where }) => ({
    role,
    words: `${extension} job ${id}${name === null ? '' : ` ${shownName(name)}`} in ${shownName(where)}`,
  }));
}

/** Characters. A server's error may quote whatever the database has. */
const longestProblem = 120;

/** What locking `roles` stops, and what is not known of that. @param jobs undefined if no server was asked */
export function describeJobs(roles: readonly string[], jobs: Jobs | undefined, cause = 'login: false'): string[] {
  const named = <T>(all: readonly T[], nameOf: (one: T) => string) => someOf(all.map(nameOf), mostNames);
  if (roles.length === 0) return [];
  const unknown = `${cause} stops any job or background worker of ${named(roles, shownName)}, and those`;
  if (jobs === undefined) return [`${unknown} were not read`];
  const { unread } = jobs;
  const found = jobs.found.filter(({ role }) => roles.includes(role));
  const stopped = named(found, ({ role, words }) => `${words} (as ${shownName(role)})`);
  const places = named(unread, ({ database }) => shownName(database));
  const way = `${commandName('rotate-password')} changes a password and stops no job`;
  return [
    ...(found.length === 0 ? [] : [`${cause} stops ${stopped}; ${way}`]),
    ...unread
      .slice(0, 1)
      .map(({ problem }) => `${unknown} in ${places} cannot be read: ${shownName(problem.slice(0, longestProblem))}`),
  ];
}
