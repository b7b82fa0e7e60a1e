/**
 * Gives functions a search_path for the time of a load, so that those work whose bodies name no schema.
 *
 * A path for the session would not do. PostgreSQL ignores it for indexes and materialized views, and a function of the
 * owner could take the place of a built-in one in the dump's definitions. No session's path changes here.
 */
import { readRows, runSql, type Session } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { elementsOf } from '../../../catalog/setting-values.js';
import { isMemberSql } from './row-counts.js';

export interface PinnedFunction {
  /** With its schema and the types of its arguments. */
  readonly name: string;
  readonly volatility: 'immutable' | 'stable' | 'volatile';
  /** An index, a partition key or a generated column calls it. */
  readonly mustBeImmutable: boolean;
}

/** That of the server's configuration, whatever the session has. */
export const serversPathSql = `
  coalesce((select setting from pg_file_settings where lower(name) = 'search_path' order by seqno desc limit 1),
           (select boot_val from pg_settings where name = 'search_path'))`;

/** As at a login: the role's setting for the database comes first, then the role's, then the database's. */
export const ownersPathSql = `
  select substr(line, length('search_path=') + 1) as path
    from pg_db_role_setting, unnest(setconfig) line, pg_database d
   where datname = current_database() and setdatabase in (d.oid, 0) and setrole in (datdba, 0) and starts_with(line, 'search_path=')
   order by setrole = 0, setdatabase = 0 limit 1`;

/** Rows of PinnedFunction. */
export const functionsSql = `
  with stored as (
    select coalesce(oprcode::oid, refobjid) as id
      from pg_depend left join pg_operator o on (o.tableoid, o.oid) = (refclassid, refobjid)
     where refclassid in ('pg_proc'::regclass, 'pg_operator'::regclass)
       and (classid = 'pg_class'::regclass or (classid, objid) in (
             select d.tableoid, d.oid from pg_attrdef d join pg_attribute on (attrelid, attnum) = (adrelid, adnum) where attgenerated <> ''))
  )
  select p.oid::regprocedure::text as name, p.oid in (table stored) as "mustBeImmutable",
         case provolatile when 'i' then 'immutable' when 's' then 'stable' else 'volatile' end as volatility
    from pg_proc p join pg_language l on l.oid = prolang
   where p.oid >= 16384 and prokind = 'f' and lanpltrusted and not ${isMemberSql('p.tableoid', 'p.oid')}
     and not exists (select from unnest(proconfig) line where starts_with(line, 'search_path='))`;

/**
 * Each function without a path gets that of the owner's sessions. Only for a database that is thrown away.
 *
 * @param serversPath applies if neither the owner nor the database has one
 */
export async function pinFunctions(session: Session, serversPath: string): Promise<PinnedFunction[]> {
  const [own] = await readRows<{ path: string }>(session, ownersPathSql);
  const path = elementsOf('search_path', own?.path ?? serversPath);
  const functions = await readRows<PinnedFunction>(session, functionsSql);
  await runSql(session, functions.map((one) => pinSql(one, path)).join('\n'));
  return functions;
}

export function pinSql({ name, mustBeImmutable }: PinnedFunction, path: readonly string[]): string {
  // a volatile function passes for immutable if its inlined body is, but one with a setting is never inlined
  return `alter function ${name} ${mustBeImmutable ? 'immutable' : ''} set search_path = ${path.map(literal).join(', ')};`;
}

/** Makes those of `functions` that a copy has what they were. */
export function unpinSql(functions: readonly PinnedFunction[]): string {
  return `
    select format('alter function %s %s reset search_path', name, volatility)
      from json_to_recordset(${literal(JSON.stringify(functions))}) f (name text, volatility text)
     where to_regprocedure(name) is not null \\gexec`;
}
