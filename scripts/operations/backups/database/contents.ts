/** What a database has that its load must know of. Pure. */
import type { DumpObjects } from './dump-plan.js';
import { isMemberSql } from './row-counts.js';

interface Extension {
  readonly name: string;
  readonly schema: string;
  readonly version: string;
  /** A role other than a superuser had created it. */
  readonly isUsers: boolean;
}

export interface Contents extends DumpObjects {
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

/** All of their objects reach out of the database, or act on it unasked. */
const actingCatalogs = ['pg_subscription', 'pg_publication', 'pg_foreign_server', 'pg_event_trigger'];

/** All of their objects take a superuser to create. */
const superusersCatalogs = [
  ...['pg_foreign_data_wrapper', 'pg_am', 'pg_language', 'pg_opclass', 'pg_opfamily', 'pg_transform'],
  ...['pg_ts_parser', 'pg_ts_template'],
];

/** Whether the catalog's row with that alias is neither PostgreSQL's own nor an extension's. */
export const isUsers = (alias: string) =>
  `(${alias}.oid >= 16384 and not ${isMemberSql(`${alias}.tableoid`, `${alias}.oid`)})`;

const cronMembersSql = `
  select classid, objid from pg_depend join pg_extension e on (e.tableoid, e.oid) = (refclassid, refobjid)
   where extname = 'pg_cron' and deptype = 'e'`;

/** Describes the views and functions that depend on pg_cron's objects. */
export const onCronSql = `
  select distinct pg_describe_object(classid, objid, 0) from pg_depend
   where deptype = 'n' and (refclassid, refobjid) in (${cronMembersSql}) and (classid, objid) not in (${cronMembersSql})
     and classid in ('pg_rewrite'::regclass, 'pg_proc'::regclass)`;

const allOfSql = (catalogs: readonly string[]) =>
  catalogs.map((catalog) => `select tableoid, oid from ${catalog} o where ${isUsers('o')}`).join(' union all ');

/** The catalog and the OID of each definition that only a superuser can load. */
export const superusersObjectsSql = `
  ${allOfSql(superusersCatalogs)}
  union all
  select p.tableoid, p.oid from pg_proc p join pg_language l on l.oid = prolang
   where ${isUsers('p')} and prokind <> 'a' and (proleakproof or not lanpltrusted or exists (
           select from unnest(proconfig) line, lower(split_part(line, '=', 1)) parameter
            where parameter <> 'role' and parameter not in (select lower(name) from pg_settings where context = 'user')))
  union all
  select c.tableoid, c.oid from pg_cast c
   where ${isUsers('c')} and (castmethod = 'b' or not exists (
           select from pg_type t where t.oid in (castsource, casttarget) and typcategory <> 'A' and ${isUsers('t')}))`;

export const contentsSql = `
  with recursive required (id, depth) as (
    select oid, 0 from pg_extension
    union all
    select objid, depth + 1 from required join pg_depend on refobjid = id
     where classid = 'pg_extension'::regclass and refclassid = classid
  ), unwanted (catalog, id) as (
    ${allOfSql(actingCatalogs)} union all ${superusersObjectsSql}
  ), schemas as (
    select tableoid as catalog, * from pg_namespace where nspname = 'public' or oid in (select extnamespace from pg_extension)
  ), tables as (
    select tableoid as catalog, * from pg_class c where relkind in ('r', 'p') and relpersistence <> 't' and ${isUsers('c')}
  ), cron as (${cronMembersSql}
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
               union ${onCronSql} order by 1) as "ofCron"`;
