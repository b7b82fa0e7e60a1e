/** Dumps one database of the temporary server. That server is thrown away, so it may be changed for this. */
import { shownName } from '../../../../cluster/catalog.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../../access/sql.js';
import { UserError } from '../../../lib/errors.js';
import { pinFunctions, type PinnedFunction } from './function-paths.js';
import { planDump, type DumpObjects, type DumpPlan } from './dump-plan.js';
import { stopJobsSql } from './jobs.js';
import { expectLocks, findWideObjects, fitLockTable, shortageText, type LockTable } from './lock-table.js';
import type { TemporaryServer } from './temporary-server.js';
import { readRows, runProgram, runSql, type Session } from '../../../access/programs.js';
import { volumeDirectory } from '../../../access/image/paths.js';
import { countRows, isMemberSql, type RowCount } from './row-counts.js';

/** A database as it was. */
export interface FormerDatabase {
  readonly name: string;
  readonly owner: string;
  readonly bytes: number;
  readonly encoding: string;
  /** The options of CREATE DATABASE for its encoding and locale. */
  readonly locale: string;
  /** Each as `name=value`. */
  readonly settings: readonly string[];
}

interface Extension {
  readonly name: string;
  readonly schema: string;
  readonly version: string;
  /** A role other than a superuser had created it. */
  readonly isUsers: boolean;
}

interface Contents extends DumpObjects {
  /** Each after those that it requires. */
  readonly extensions: readonly Extension[];
  /** The schemas of extensions that a role other than a superuser owned. */
  readonly usersSchemas: readonly string[];
  /** The schemas with objects that belong to no extension. */
  readonly filledSchemas: readonly string[];
  readonly owners: readonly string[];
  readonly unlogged: readonly string[];
  /** No dump defines them, also not one that was added to its extension later. */
  readonly extensionTables: readonly string[];
  /** pg_cron, if it is there, and what depends on it. It can only be in the database that cron.database_name names. */
  readonly ofCron: readonly string[];
}

export interface Dump {
  readonly database: FormerDatabase;
  readonly contents: Contents;
  readonly counts: readonly RowCount[];
  readonly plan: DumpPlan;
  /** They have a search_path only in the dump. */
  readonly pinned: readonly PinnedFunction[];
  /** A warning for each materialized view whose refresh would use up the primary's locks. */
  readonly unrefreshed: readonly string[];
  /** In the temporary server's container. */
  readonly file: string;
}

const file = `${volumeDirectory}/database.dump`;

const databasesSql = `
  select datname as name, pg_get_userbyid(datdba) as owner, pg_database_size(d.oid) as bytes, pg_encoding_to_char(encoding) as encoding,
         format('encoding %L lc_collate %L lc_ctype %L', pg_encoding_to_char(encoding), datcollate, datctype)
           || case datlocprovider when 'i' then format(' locale_provider icu icu_locale %L', datlocale)
                                  when 'b' then format(' locale_provider builtin builtin_locale %L', datlocale)
                                  else ' locale_provider libc' end
           || coalesce(' icu_rules ' || quote_literal(daticurules), '') as locale,
         coalesce((select setconfig from pg_db_role_setting where setdatabase = d.oid and setrole = 0), '{}') as settings
    from pg_database d where datconnlimit <> -2 order by datname`;

/** All of their objects reach out of the database, act on it unasked, or take a superuser to create. */
const unwantedCatalogs = [
  ...['pg_subscription', 'pg_publication', 'pg_foreign_data_wrapper', 'pg_foreign_server', 'pg_event_trigger'],
  ...['pg_am', 'pg_language', 'pg_opclass', 'pg_opfamily', 'pg_transform', 'pg_ts_parser', 'pg_ts_template'],
];

const isUsers = (alias: string) =>
  `(${alias}.oid >= 16384 and not ${isMemberSql(`${alias}.tableoid`, `${alias}.oid`)})`;

const contentsSql = `
  with recursive required (id, depth) as (
    select oid, 0 from pg_extension
    union all
    select objid, depth + 1 from required join pg_depend on refobjid = id
     where classid = 'pg_extension'::regclass and refclassid = classid
  ), unwanted (catalog, id) as (
    ${unwantedCatalogs.map((catalog) => `select tableoid, oid from ${catalog} o where ${isUsers('o')}`).join(' union all ')}
    union all
    select p.tableoid, p.oid from pg_proc p join pg_language l on l.oid = prolang
     where ${isUsers('p')} and prokind <> 'a' and (proleakproof or not lanpltrusted or exists (
             select from unnest(proconfig) line, lower(split_part(line, '=', 1)) parameter
              where parameter <> 'role' and parameter not in (select lower(name) from pg_settings where context = 'user')))
    union all
    select c.tableoid, c.oid from pg_cast c
     where ${isUsers('c')} and (castmethod = 'b' or not exists (
             select from pg_type t where t.oid in (castsource, casttarget) and typcategory <> 'A' and ${isUsers('t')}))
  ), schemas as (
    select tableoid as catalog, * from pg_namespace where nspname = 'public' or oid in (select extnamespace from pg_extension)
  ), tables as (
    select tableoid as catalog, * from pg_class c where relkind in ('r', 'p') and relpersistence <> 't' and ${isUsers('c')}
  ), cron as (
    select classid, objid from pg_depend d join pg_extension e on (e.tableoid, e.oid) = (refclassid, refobjid)
     where extname = 'pg_cron' and deptype = 'e'
  )
  select array(select catalog || ' ' || id from unwanted) as unwanted,
         array(select catalog || ' ' || oid from schemas union all select tableoid || ' ' || oid from pg_extension) as present,
         array(select catalog || ' ' || oid from tables) as tables,
         array(select json_build_object('name', extname, 'schema', nspname, 'version', extversion, 'isUsers', not rolsuper)
                 from pg_extension e join pg_namespace n on n.oid = extnamespace join pg_roles r on r.oid = extowner
                where extname <> 'pg_cron'
                order by (select max(depth) from required where id = e.oid), e.oid) as extensions,
         array(select nspname from schemas join pg_roles r on r.oid = nspowner
                where not rolsuper and nspname <> 'public') as "usersSchemas",
         array(select distinct nspname from pg_depend d join pg_namespace n on (n.tableoid, n.oid) = (refclassid, refobjid)
                where classid <> 'pg_extension'::regclass and not ${isMemberSql('d.classid', 'd.objid')}) as "filledSchemas",
         array(select pg_get_userbyid(relowner) from tables
               union select pg_get_userbyid(proowner) from pg_proc p where ${isUsers('p')} order by 1) as owners,
         array(select oid::regclass::text from tables where relkind = 'r' and relpersistence = 'u' order by 1) as unlogged,
         array(select oid::regclass::text from pg_class c where relkind in ('r', 'p') and ${isMemberSql('c.tableoid', 'c.oid')}
                  and (tableoid, oid) not in (table cron) order by 1) as "extensionTables",
         array(select 'EXTENSION pg_cron with its jobs' from cron
               union select pg_describe_object(d.classid, d.objid, 0) from pg_depend d
                where deptype = 'n' and (refclassid, refobjid) in (table cron) and (d.classid, d.objid) not in (table cron)
                  and d.classid in ('pg_rewrite'::regclass, 'pg_proc'::regclass) order by 1) as "ofCron"`;

/** @throws UserError when the server has no such database */
export async function findFormerDatabase(server: Session, name: string): Promise<FormerDatabase> {
  const all = await readRows<FormerDatabase>(server, databasesSql);
  const found = all.find((database) => database.name === name);
  if (found !== undefined) return found;
  const names = all.map((database) => shownName(database.name)).join(', ');
  throw new UserError(
    `--database ${shownName(name)}: there was no such database at that time, only ${names}; give one of these names, or set --to to a time at which the database existed`,
  );
}

/**
 * @param cluster as it is now, with all its roles
 * @param newOwner gets the grants and policies of the database's owner
 * @throws UserError; InterruptedError
 */
export async function dumpDatabase(
  server: TemporaryServer,
  database: FormerDatabase,
  cluster: { readonly roles: readonly string[]; readonly searchPath: string; readonly lockTable: LockTable },
  newOwner?: string,
): Promise<Dump> {
  const { roles, searchPath, lockTable } = cluster;
  const session = { ...server, database: database.name };
  await runSql(server, `alter database ${quoted(database.name)} allow_connections true`);
  // they had not committed by then, and hold their locks
  await runSql(
    session,
    "select format('rollback prepared %L', gid) from pg_prepared_xacts where database = current_database() \\gexec",
  );
  await fitLockTable(server, database.name);
  const [contents] = await readRows<Contents>(session, contentsSql);
  if (contents === undefined) throw new Error('the contents of the database were not read');
  const counts = await countRows(session);
  const settings = await readRows<{ text: string }>(session, rolesSettingsSql);
  const pinned = await pinFunctions(session, searchPath);
  if (newOwner !== undefined && newOwner !== database.owner)
    await runSql(server, swapNamesSql(database.owner, newOwner));
  const policies = await readRows<{ text: string }>(session, orphanedPoliciesSql(roles));
  await runSql(
    session,
    `drop extension if exists pg_cron cascade; ${stopJobsSql('postgres')}; ${forgetRolesSql(roles)}`,
  );
  const options = ['--format=custom', '--compress=lz4', '--no-sync', '--no-security-labels', `--file=${file}`];
  // a conversion refuses some characters, and changes others
  await runProgram({ session, command: ['pg_dump', `--encoding=${database.encoding}`, ...options] });
  const listing = await runProgram({ session, command: ['pg_restore', '--list', '--verbose', file] });
  const wide = await findWideObjects(session, lockTable);
  const views = wide.filter(({ object }) => object.startsWith('0 '));
  const plan = planDump(
    listing,
    contents,
    views.map(({ object }) => object),
  );
  expectLocks(wide, plan.loaded, lockTable);
  const unrefreshed = views.map(
    (view) => `the refresh of ${shortageText(view, lockTable)}. Then refresh it, since it has no rows in the copy`,
  );
  const leftOut = [
    ...plan.leftOut,
    ...policies.map(({ text }) => `${text}, whose roles are gone or renamed`),
    ...settings.map(({ text }) => text),
  ];
  return { database, contents, counts, plan: { ...plan, leftOut }, pinned, unrefreshed, file };
}

/** The dump then names `owner` wherever it would name `former`. A superuser needs no grants, and so has none to pass on. */
function swapNamesSql(former: string, owner: string): string {
  return `
    select format('alter role %I rename to %I', old, new)
      from (values (1, ${literal(owner)}, 'pgraft_swapped'), (2, ${literal(former)}, ${literal(owner)}), (3, 'pgraft_swapped', ${literal(former)})) steps (step, old, new)
     where exists (select from pg_roles where rolname = ${literal(former)} and not rolsuper and rolname !~ '^pg_')
       and (step = 2 or exists (select from pg_roles where rolname = ${literal(owner)}))
     order by step \\gexec`;
}

const rolesSettingsSql = `
  select format('the settings of role %s for this database', setrole::regrole) as text
    from pg_db_role_setting join pg_database d on d.oid = setdatabase
   where datname = current_database() and setrole <> 0 order by 1`;

const isAmongSql = (roles: readonly string[]) => `rolname = any (array[${roles.map(literal).join(', ')}])`;

/** Those that forgetRolesSql() drops. Without one, a table can look empty, or show too much. */
function orphanedPoliciesSql(roles: readonly string[]): string {
  return `
    select pg_describe_object(tableoid, oid, 0) as text from pg_policy
     where 0 <> all (polroles) and not exists (select from pg_roles where oid = any (polroles) and ${isAmongSql(roles)})
     order by 1`;
}

/**
 * Takes the roles that no longer exist out of grants and policies. The groups of readOnly and readWrite lose only their
 * grants: they are for the live database, and a deploy grants again if the copy takes its place.
 */
function forgetRolesSql(roles: readonly string[]): string {
  const exists = isAmongSql(roles);
  const isGroup = "rolname ~ '^pgraft_(read|write)_'";
  return `
    delete from pg_shdepend using pg_roles r where refobjid = r.oid and deptype = 'r' and ${exists} and ${isGroup};
    select format('reassign owned by %I to postgres', rolname), format('drop owned by %I', rolname)
      from pg_roles where not ${exists} or ${isGroup} \\gexec`;
}
