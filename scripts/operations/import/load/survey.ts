/** What a load must know of the old database, and cannot take from the list of its dump. It only reads catalogs. */
import { runSql, type Session } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { contentsSql, isUsers, type Contents } from '../../backups/database/contents.js';
import { isMemberSql } from '../../backups/database/row-counts.js';
import { functionsSql, type OldFunction } from './functions.js';
import { defaultPrivilegesSql, ownersSql, type OldOwner } from './owners.js';
import type { Sorting } from './plan.js';
import { settingsSql, type OldSetting } from './settings.js';

/** A table whose rows a dump has. */
export interface OldTable {
  /** That of its rows in the list of a dump. */
  readonly object: string;
  readonly schema: string;
  readonly table: string;
  /** With its schema, and quoted. */
  readonly name: string;
  /** The names of the partitioned tables above it. */
  readonly ancestors: readonly string[];
  readonly isUnlogged: boolean;
  /** For a table of an extension: the WHERE clause of the rows that a dump has, which may be empty. */
  readonly condition: string | null;
}

export interface Survey extends Sorting {
  readonly contents: Contents;
  readonly encoding: string;
  readonly bytes: number;
  readonly tables: readonly OldTable[];
  /** The materialized views that have been refreshed. */
  readonly views: readonly string[];
  readonly functions: readonly OldFunction[];
  readonly owners: readonly OldOwner[];
  /** Clauses of ALTER DEFAULT PRIVILEGES. */
  readonly defaultPrivileges: readonly string[];
  readonly settings: readonly OldSetting[];
  readonly superusers: readonly string[];
  /** The SECURITY DEFINER functions of superusers. */
  readonly definers: readonly string[];
  readonly tablespaces: readonly string[];
  readonly publications: readonly string[];
  readonly subscriptions: readonly string[];
}

/** pg_cron can exist only under the database's final name, and pgraft belongs to the old cluster. */
export const omittedExtensions = ['pg_cron', 'pgraft'];

const isOmitted = `extname in (${omittedExtensions.map(literal).join(', ')})`;
const superusersSql = 'select oid from pg_roles where rolsuper';
const thisDatabase = '(select oid from pg_database where datname = current_database())';
const idsOf = (catalog: string, condition: string) =>
  `select tableoid || ' ' || oid from ${catalog} o where ${isUsers('o')} and ${condition}`;
const rowsOf = (select: string) => `array(select to_json(r) from (${select}) r)`;

const tablesSql = `
  select '0 ' || c.oid as object, nspname as schema, relname as table, c.oid::regclass::text as name,
         array(select relid::text from pg_partition_ancestors(c.oid) where relid <> c.oid) as ancestors,
         relpersistence = 'u' as "isUnlogged", condition
    from pg_class c join pg_namespace n on n.oid = relnamespace
    left join (select id, condition from pg_extension, unnest(extconfig, extcondition) config (id, condition)
                where not ${isOmitted}) config on id = c.oid
   where relkind = 'r' and relpersistence <> 't' and (${isUsers('c')} or id is not null)`;

/** Only a superuser may publish a whole database or schema. */
const widePublicationsSql = `
  select oid from pg_publication where puballtables union select pnpubid from pg_publication_namespace`;

/** An event trigger also fires for superusers, so the loader must have no way to replace a superuser's function for it. */
const lateSql = [
  idsOf('pg_event_trigger', 'true'),
  idsOf('pg_proc', `prorettype = 'event_trigger'::regtype and proowner in (${superusersSql})`),
  idsOf('pg_publication', `oid in (${widePublicationsSql})`),
  idsOf('pg_publication_rel', `prpubid in (${widePublicationsSql})`),
  idsOf('pg_publication_namespace', 'true'),
].join(' union all ');

const surveySql = `
  select (select to_json(c) from (${contentsSql}) c) as contents,
         getdatabaseencoding() as encoding, pg_database_size(current_database()) as bytes,
         ${rowsOf(tablesSql)} as tables, ${rowsOf(functionsSql)} as functions, ${rowsOf(ownersSql)} as owners,
         ${rowsOf(settingsSql)} as settings, array(${defaultPrivilegesSql}) as "defaultPrivileges",
         array(select oid::regclass::text from pg_class c where relkind = 'm' and relispopulated and ${isUsers('c')} order by oid) as views,
         array(select rolname from pg_roles where rolsuper) as superusers,
         array(select oid::regprocedure::text from pg_proc p
                where prosecdef and proowner in (${superusersSql}) and prorettype <> 'event_trigger'::regtype and ${isUsers('p')}
                  and prolang in (select oid from pg_language where lanpltrusted) order by 1) as definers,
         array(select distinct spcname from pg_tablespace t join pg_class on reltablespace = t.oid where not relisshared) as tablespaces,
         array(select pubname from pg_publication where pubname !~ '^pgraft_import_' order by 1) as publications,
         array(select subname from pg_subscription where subdbid = ${thisDatabase} order by 1) as subscriptions,
         array(${idsOf('pg_publication', "pubname ~ '^pgraft_import_'")}) as unwanted,
         array(${lateSql}) as late,
         array(select tableoid || ' ' || oid from pg_class c
                where not ${isMemberSql('c.tableoid', 'c.oid')} and oid in (
                  select attrelid from pg_attribute where attgenerated <> ''
                  union select partrelid from pg_partitioned_table where partexprs is not null)) as computing,
         exists (select from pg_partitioned_table join pg_opclass o on o.oid = any (partclass)
                  where partstrat = 'h' and opcname = 'enum_ops') as "hasRowsViaRoot"`;

/** The rows of `select` in the old database, as the dump sees it. Compiling these long queries would take seconds. */
export async function readOld<Row>(old: Session, select: string, snapshot?: string): Promise<Row[]> {
  const script = [
    'begin isolation level repeatable read read only',
    ...(snapshot === undefined ? [] : [`set transaction snapshot ${literal(snapshot)}`]),
    'set local jit = off',
    `select coalesce(json_agg(r), '[]') from (${select}) r`,
    'commit',
  ];
  return JSON.parse(await runSql(old, script.join(';\n'))) as Row[];
}

export async function surveyOld(old: Session, snapshot?: string): Promise<Survey> {
  const [survey] = await readOld<Survey>(old, surveySql, snapshot);
  if (survey === undefined) throw new Error('the old database was not read');
  return survey;
}
