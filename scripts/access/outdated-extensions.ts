/** Finds the databases whose extensions a deploy has to update, or to create again. */
import * as z from 'zod';
import { askFunction, withSession, type Answer } from './ask-server.js';
import type { Docker } from './docker.js';
import { escapeLiteral } from './sql.js';

const outdatedExtension = z.object({
  database: z.string().transform((hex) => Buffer.from(hex, 'hex').toString()),
  name: z.string(),
  version: z.string(),
  /** The newer version that the server has. Only pgraft gets one. */
  update: z.string().nullable(),
  /** pg_dump takes it for built in and omits it, so pg_upgrade fails or loses it. */
  hasSystemOid: z.boolean(),
  /** The objects that a DROP EXTENSION would take along, or fail on. */
  dependents: z.array(z.string()),
});

export type OutdatedExtension = z.infer<typeof outdatedExtension>;

export interface ExtensionSurvey {
  readonly outdated: readonly OutdatedExtension[];
  /** The databases that allow no connections. */
  readonly closed: readonly string[];
  /** The errors of other databases that could not be read. */
  readonly unread: readonly string[];
}

const line = z.union([outdatedExtension, z.object({ closed: z.string() })]);

const firstOrdinaryOid = 16384;

/**
 * An array of what depends on the row `e` of pg_extension or on its members. A member with an ordinary OID was added by a
 * user, unless it is a function of the extension's library, as those of its update scripts are.
 */
export const dependentsSql = `array(
  with recursive own (classid, objid) as (
    select e.tableoid, e.oid
    union
    select d.classid, d.objid from own join pg_depend d on (refclassid, refobjid) = (own.classid, own.objid)
     where deptype = 'i' or deptype = 'e' and (d.objid < ${firstOrdinaryOid} or exists (
       select from pg_proc p where (p.tableoid, p.oid) = (d.classid, d.objid) and probin = '$libdir/' || e.extname)))
  select distinct coalesce(
      -- a view depends through its rule, and a table's row type is added to an extension with it
      (select pg_describe_object(whole.refclassid, whole.refobjid, 0) from pg_depend whole
        where (whole.classid, whole.objid, whole.deptype) = (d.classid, d.objid, 'i') and d.objsubid = 0 limit 1),
      pg_describe_object(d.classid, d.objid, d.objsubid))
    from own join pg_depend d on (refclassid, refobjid) = (own.classid, own.objid)
   where (d.classid, d.objid) not in (select * from own) order by 1)`;

const outdated = `
  from pg_extension e
  left join lateral (select default_version from pg_available_extensions() a where e.extname = 'pgraft' and a.name = e.extname) newer
    on case when e.extname = 'pgraft' then string_to_array(extversion, '.')::int[] < string_to_array(default_version, '.')::int[] end
 where extname in ('pgraft', 'pg_stat_statements') and (e.oid < ${firstOrdinaryOid} or default_version is not null)`;

// As text, the name would be converted from its database's encoding, in which it is not stored.
const nameInHex = String.raw`encode(replace(current_database(), '\', '\\')::bytea, 'hex')`;

const details = `
  select json_build_object('database', ${nameInHex}, 'name', extname, 'version', extversion, 'update', default_version,
    'hasSystemOid', e.oid < ${firstOrdinaryOid}, 'dependents', case when e.oid < ${firstOrdinaryOid} then ${dependentsSql} else '{}' end)
  ${outdated} order by extname`;

const closed = `select json_build_object('closed', datname) from pg_database where not datallowconn and datname <> 'template0'`;

const nameIfCurrent = `select current_database() where not exists (select ${outdated})`;

/** A script for psql that prints those of the databases `names` that are current. It tries only names that need no escape. */
const quickPass = (names: string) => String.raw`
  select format(E'\\connect "%s"\n%s;', datname, ${escapeLiteral(nameIfCurrent)}) from (${names}) listed where datname ~ '^[A-Za-z0-9_]+$'`;

// Starting psql, and planning the details, each take longer than a session. So one psql first goes through all databases,
// until a connection fails. Those that it has not found current get their own.
const script = String.raw`
  set -o pipefail
  ${askFunction}
  current=" $(ask postgres "$3" | psql -XAtq --username postgres --dbname postgres 2>/dev/null | tr '\n' ' ') "
  ask postgres "$1" &&
    ask postgres "$2" --record-separator-zero | while IFS= read -r -d '' database; do
      if [[ $database != *' '* && $current == *" $database "* ]]; then continue
      elif lines=$(ask "$database" "$4" 2>&1); then printf '%s\n' "$lines"
      else printf 'unread %s\n' "$(tr '\n' ' ' <<<"$database: $lines" | sed 's/ *$//')"; fi
    done`;

interface SurveyOptions {
  /** Milliseconds. */
  readonly deadline: number;
  /** Each takes a connection; the oldest come first. @default - all */
  readonly databases?: number;
}

/** @throws UserError only when Docker itself does not answer */
export async function surveyExtensions(
  docker: Pick<Docker, 'exec'>,
  container: string,
  { deadline, databases }: SurveyOptions,
): Promise<Answer<ExtensionSurvey>> {
  // -2 marks a database whose DROP was interrupted
  const names = `select datname from pg_database where datallowconn and datconnlimit <> -2 order by oid limit ${databases ?? 'all'}`;
  const command = [...withSession, 'bash', '-c', script, 'bash', closed, names, quickPass(names), details];
  const { ok, stdout, problem, timedOut } = await docker.exec(container, command, { deadline });
  if (!ok)
    return { ok, down: false, problem: timedOut === true ? `it did not answer in ${deadline / 1000} s` : problem };
  const lines = stdout.split('\n');
  // other lines are warnings of PostgreSQL
  const rows = lines.filter((one) => one.startsWith('{')).map((one) => line.parse(JSON.parse(one)));
  const errors = lines.flatMap((one) => /^unread (.*)/.exec(one)?.[1] ?? []);
  return {
    ok,
    value: {
      outdated: rows.flatMap((row) => ('closed' in row ? [] : [row])),
      closed: rows.flatMap((row) => ('closed' in row ? [row.closed] : [])),
      unread: errors.filter((error) => !/database ".*" does not exist/.test(error)),
    },
  };
}
