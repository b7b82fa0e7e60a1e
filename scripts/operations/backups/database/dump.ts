/** Dumps one database of the temporary server. That server is thrown away, so it may be changed for this. */
import { shownName } from '../../../../cluster/catalog.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../../access/sql.js';
import { UserError } from '../../../lib/errors.js';
import { pinFunctions, type PinnedFunction } from './function-paths.js';
import { contentsSql, type Contents } from './contents.js';
import { planDump, type DumpPlan } from './dump-plan.js';
import { stopJobsSql } from './jobs.js';
import { expectLocks, findWideObjects, fitLockTable, shortageText, type LockTable } from './lock-table.js';
import type { TemporaryServer } from './temporary-server.js';
import { readRows, runProgram, runSql, type Session } from '../../../access/programs.js';
import { volumeDirectory } from '../../../access/image/paths.js';
import { countRows, type RowCount } from './row-counts.js';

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

/** For a row of pg_database: the options of CREATE DATABASE that give another database its encoding and locale. */
export const localeOptionsSql = `
  format('encoding %L lc_collate %L lc_ctype %L', pg_encoding_to_char(encoding), datcollate, datctype)
    || case datlocprovider when 'i' then format(' locale_provider icu icu_locale %L', datlocale)
                           when 'b' then format(' locale_provider builtin builtin_locale %L', datlocale)
                           else ' locale_provider libc' end
    || coalesce(' icu_rules ' || quote_literal(daticurules), '')`;

export const databasesSql = `
  select datname as name, pg_get_userbyid(datdba) as owner, pg_database_size(d.oid) as bytes, pg_encoding_to_char(encoding) as encoding,
         ${localeOptionsSql} as locale,
         coalesce((select setconfig from pg_db_role_setting where setdatabase = d.oid and setrole = 0), '{}') as settings
    from pg_database d where datconnlimit <> -2 order by datname`;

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
