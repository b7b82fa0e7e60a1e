/** The objects that the role which loads a dump cannot create, unless it is a superuser. Pure. */
import { isUsersSql } from './catalog-sql.js';

const catalogs = [
  ...['pg_foreign_data_wrapper', 'pg_foreign_server', 'pg_event_trigger'],
  ...['pg_am', 'pg_language', 'pg_opclass', 'pg_opfamily', 'pg_transform', 'pg_ts_parser', 'pg_ts_template'],
];

/** PostgreSQL itself creates the functions and the cast of a range type. */
const isOwn = `${isUsersSql('o')} and not exists (select from pg_depend where (classid, objid, deptype) = (o.tableoid, o.oid, 'i'))`;

/** Gives the column `description`. */
export const needsSuperuserSql = `
  select pg_describe_object(catalog, id, 0) as description from (
    ${catalogs.map((catalog) => `select tableoid, oid from ${catalog} o where ${isOwn}`).join(' union all ')}
    union all
    select o.tableoid, o.oid from pg_proc o join pg_language l on l.oid = prolang
     where ${isOwn} and prokind <> 'a' and (proleakproof or not lanpltrusted or exists (
             select from unnest(proconfig) line join pg_settings on lower(name) = lower(split_part(line, '=', 1)) where context <> 'user'))
    union all
    select tableoid, oid from pg_cast o
     where ${isOwn} and (castmethod = 'b' or not exists (
             select from pg_type t where t.oid in (castsource, casttarget) and ${isUsersSql('t')}))
  ) objects (catalog, id)`;
