/** Reads what a plain server needs for a database, and what pg_dump leaves out. */
import { shownName } from '../../../cluster/catalog.js';
import { readRows, type Session } from '../../access/programs.js';
import { UserError } from '../../lib/errors.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { databasesSql, type FormerDatabase } from '../backups/database/dump.js';
import { functionsSql, type OldFunction } from '../import/load/functions.js';
import { settingsSql, type OldSetting } from '../import/load/settings.js';

export interface Role {
  readonly name: string;
  /** Those of CREATE ROLE, with the verifier of its password. */
  readonly options: string;
  /** Each as `name=value`. */
  readonly settings: readonly string[];
}

export interface CronJob {
  readonly jobid: number;
  readonly active: boolean;
}

export interface Survey {
  readonly database: FormerDatabase;
  readonly roles: readonly Role[];
  /** The statements for the memberships, and for the rights on the database. */
  readonly grants: readonly string[];
  readonly settings: readonly OldSetting[];
  readonly extensions: readonly { readonly name: string; readonly version: string; readonly schema: string }[];
  readonly functions: readonly OldFunction[];
  /** The rows of cron.job. */
  readonly jobs: readonly CronJob[];
  /** The database that has pg_cron's jobs, if pg_cron is loaded. */
  readonly cronDatabase: string | null;
}

/** The cluster's own roles are only names in a dump. It must not open another server to the cluster's superuser. */
const isOurs = (alias: string) => `(${alias}.rolsuper or ${alias}.rolname ~ '^pgraft_')`;

/** The roles that the database names or admits, their members, and the groups of all those. */
const involvedSql = `
  with recursive here as (select * from pg_database where datname = current_database()), users (id) as (
    select refobjid from pg_shdepend, here
     where refclassid = 'pg_authid'::regclass and (dbid = here.oid or (classid, objid) = ('pg_database'::regclass, here.oid))
    union select setrole from pg_db_role_setting join here on here.oid = setdatabase
    union select r.oid from pg_roles r, here
     where r.oid = 10 or not ${isOurs('r')} and rolname !~ '^pg_' and has_database_privilege(r.oid, here.oid, 'connect')
    union select member from users join pg_auth_members on roleid = id join pg_roles r on r.oid = member where not ${isOurs('r')}
  ), involved (id) as (
    table users
    union select roleid from involved join pg_auth_members on member = id join pg_roles r on r.oid = roleid where not ${isOurs('r')}
  )`;

const rolesSql = `
  select rolname as name,
         case when ${isOurs('r')} then 'nologin' else concat_ws(' ',
           case when rolcanlogin then 'login' else 'nologin' end, case when not rolinherit then 'noinherit' end,
           case when rolcreatedb then 'createdb' end, case when rolcreaterole then 'createrole' end,
           case when rolreplication then 'replication' end, case when rolbypassrls then 'bypassrls' end,
           'connection limit ' || nullif(rolconnlimit, -1), 'valid until ' || quote_literal(rolvaliduntil),
           'password ' || quote_literal(rolpassword)) end as options,
         coalesce((select setconfig from pg_db_role_setting where (setdatabase, setrole) = (0, r.oid) and not ${isOurs('r')}), '{}') as settings
    from pg_authid r where oid in (table involved) and rolname !~ '^pg_' order by 1`;

/**
 * PostgreSQL 15 knows neither INHERIT nor SET for a membership, so they are written only where they matter. A role's
 * creator has a membership with neither, and needs none there.
 */
const membershipsSql = `
  select format(case when bool_or(inherit_option or set_option) or g.rolname ~ '^pgraft_' then '%s'
                     else 'select %L where current_setting(''server_version_num'')::int >= 160000 \\gexec' end,
         format('grant %I to %I%s;', g.rolname, m.rolname, ' with ' || nullif(concat_ws(', ',
           case when bool_or(admin_option) then 'admin option' end,
           case when bool_or(inherit_option) <> m.rolinherit then 'inherit ' || bool_or(inherit_option) end,
           case when not bool_or(set_option) and g.rolname !~ '^pgraft_' then 'set false' end), '')))
    from pg_auth_members join pg_roles g on g.oid = roleid join pg_roles m on m.oid = member
   where roleid in (table involved) and member in (table involved) and not m.rolsuper and m.rolname !~ '^pg_'
   group by g.rolname, m.rolname, m.rolinherit order by 1`;

/** A connection limit of 0 only stops the writes for a move. */
const databaseRightsSql = `
  select format('grant %s on database %I to %s%s;', privilege_type, datname, coalesce(nullif(grantee, 0)::regrole::text, 'public'),
                case when is_grantable then ' with grant option' end)
    from here, aclexplode(coalesce(datacl, acldefault('d', datdba)))
  union all
  select format('alter database %I connection limit %s;', datname, datconnlimit) from here where datconnlimit > 0`;

const rowsOf = (select: string) => `(select coalesce(json_agg(one), '[]') from (${select}) one)`;

const surveySql = `
  ${involvedSql}
  select ${rowsOf(rolesSql)} as roles, array(${membershipsSql}) || array(${databaseRightsSql}) as grants,
         ${rowsOf(`${settingsSql} and (r.oid is null or not ${isOurs('r')})`)} as settings,
         ${rowsOf(`select extname as name, extversion as version, extnamespace::regnamespace as schema from pg_extension where extname <> 'pgraft'`)} as extensions,
         (select setting from pg_settings where name = 'cron.database_name') as "cronDatabase"`;

/** @throws UserError if the cluster has no such database */
export async function surveyDatabase(primary: Session, name: string): Promise<Survey> {
  const all = (await readRows<FormerDatabase>(primary, databasesSql)).filter((one) => one.name !== 'template0');
  const database = all.find((one) => one.name === name);
  if (database === undefined) {
    const names = all.map((one) => shownName(one.name)).join(', ');
    throw new UserError(terminalLine(`--database ${shownName(name)}: there is no such database; give one of ${names}`));
  }
  const session = { ...primary, database: name };
  const [[rest], functions] = await Promise.all([
    readRows<Omit<Survey, 'database' | 'functions' | 'jobs'>>(session, surveySql),
    readRows<OldFunction>(session, functionsSql),
  ]);
  if (rest === undefined) throw new Error('the roles of the database were not read');
  const hasCron = rest.extensions.some((extension) => extension.name === 'pg_cron');
  const jobs = hasCron ? await readRows<CronJob>(session, 'select * from cron.job order by jobid') : [];
  return { ...rest, database, functions, jobs };
}
