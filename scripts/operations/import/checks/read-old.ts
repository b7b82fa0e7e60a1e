/** Reads what the checks need to know of the old server. It reads only catalogs, and so runs no owner's code. */
import { readRows, type Session } from '../../../access/programs.js';
import { isUsers, onCronSql } from '../../backups/database/contents.js';
import { findWideObjects, lockTableSql, type LockTable, type WideObject } from '../../backups/database/lock-table.js';
import type { CronJob } from '../load/cron.js';
import { needsSuperuserSql } from '../load/needs-superuser.js';
import {
  instanceSql,
  librariesSql,
  librarySettingsSql,
  rolesSql,
  textRulesSql,
  type Role,
  type TextRules,
} from './catalog-sql.js';

export interface OldServer {
  /** The major version. */
  readonly version: number;
  readonly isStandby: boolean;
}

export interface OldExtension {
  readonly name: string;
  readonly version: string;
  readonly schema: string;
}

export interface OldDatabase {
  readonly name: string;
  readonly instance: string;
  readonly owner: string;
  readonly text: TextRules;
  readonly bytes: number;
  /** An estimate. A dump has no indexes. */
  readonly indexBytes: number;
  /** All of the server. */
  readonly roles: readonly Role[];
  /** The roles that own something in the database, or that a grant, a policy, a setting or a job names. */
  readonly named: readonly string[];
  readonly extensions: readonly OldExtension[];
  readonly libraries: readonly string[];
  readonly librarySettings: Readonly<Record<string, string>>;
  /** Of its security labels. */
  readonly labelProviders: readonly string[];
  /** It has pg_cron, or jobs that another database keeps. */
  readonly usesCron: boolean;
  /** The views and functions that depend on pg_cron's objects. */
  readonly onCron: readonly string[];
  /** The predefined collations that its objects use. */
  readonly collations: readonly string[];
  /** The operating system's locales behind the collations that its users have created. */
  readonly collationLocales: readonly string[];
  readonly unlogged: readonly string[];
  readonly tables: number;
  readonly lockTable: LockTable;
  readonly wide: readonly WideObject[];
  readonly needsSuperuser: readonly string[];
  /** The features of TimescaleDB that it uses and that the Apache edition lacks. */
  readonly licensed: readonly string[];
}

/** Every version answers it. */
const serverSql = `select current_setting('server_version_num')::int / 10000 as version, pg_is_in_recovery() as "isStandby"`;

/**
 * A dump gives neither an extension nor its objects their owner. The database's owner gets what a superuser owned, and a
 * superuser needs no grant, so only a policy or a user mapping makes one count.
 */
const namedSql = `
  select oid from pg_roles where not rolsuper and oid in (
    select refobjid from pg_shdepend s
     where refclassid = 'pg_authid'::regclass and (
             dbid = d.oid and deptype = 'a'
             or dbid = d.oid and deptype = 'o' and classid <> 'pg_extension'::regclass and not exists (
                  select from pg_depend e where (e.classid, e.objid, e.deptype) = (s.classid, s.objid, 'e'))
             or (classid, objid, deptype) = (d.tableoid, d.oid, 'a'))
    union select setrole from pg_db_role_setting where setdatabase = d.oid)
  union select unnest(polroles) from pg_policy
  union select umuser from pg_user_mapping
  except select 0`;

const databaseSql = `
  select datname as name, ${instanceSql} as instance, pg_get_userbyid(datdba) as owner, ${textRulesSql} as text,
         pg_database_size(d.oid) as bytes,
         (select sum(relpages) * current_setting('block_size')::int from pg_class where relkind = 'i' and not relisshared) as "indexBytes",
         ${rolesSql} as roles,
         array(select pg_get_userbyid(id) from (${namedSql}) named (id) order by 1) as named,
         array(select json_build_object('name', extname, 'version', extversion, 'schema', nspname)
                 from pg_extension join pg_namespace n on n.oid = extnamespace order by extname) as extensions,
         ${librariesSql} as libraries, ${librarySettingsSql} as "librarySettings",
         array(select distinct provider from pg_seclabel) as "labelProviders",
         array(${onCronSql}) as "onCron",
         array(select distinct collname from pg_collation c join pg_depend on (refclassid, refobjid) = (c.tableoid, c.oid)
                where c.oid < 16384 and objid >= 16384) as collations,
         array(select distinct locale from pg_collation o, unnest(array[collcollate, collctype]) locale
                where collprovider = 'c' and collnamespace <> 'pg_catalog'::regnamespace and ${isUsers('o')}) as "collationLocales",
         array(select oid::regclass::text from pg_class o
                where relkind = 'r' and relpersistence = 'u' and ${isUsers('o')} order by 1) as unlogged,
         (select count(*) from pg_class where relkind in ('r', 'p') and relpersistence <> 't' and oid >= 16384) as tables,
         (select to_json(l) from (${lockTableSql}) l) as "lockTable",
         array(select description from (${needsSuperuserSql}) objects order by 1) as "needsSuperuser"
    from pg_database d where datname = current_database()`;

const licensedSql = `
  select 'continuous aggregates' as text from timescaledb_information.continuous_aggregates
  union select 'compression' from timescaledb_information.hypertables where compression_enabled
  union select 'policies or jobs' from timescaledb_information.jobs where job_id >= 1000 order by 1`;

export async function readOldServer(old: Session): Promise<OldServer> {
  const [server] = await readRows<OldServer>(old, serverSql);
  if (server === undefined) throw new Error("the old server's version was not read");
  return server;
}

/** @param primary the cluster's lock table, by which an object is wide @param jobs those that run in the database */
export async function readOldDatabase(
  old: Session,
  primary: LockTable,
  jobs: readonly CronJob[],
): Promise<OldDatabase> {
  const [database] = await readRows<Omit<OldDatabase, 'wide' | 'licensed' | 'usesCron'>>(old, databaseSql);
  if (database === undefined) throw new Error('the old database was not read');
  const has = (extension: string) => database.extensions.some(({ name }) => name === extension);
  const licensed = has('timescaledb') ? await readRows<{ text: string }>(old, licensedSql) : [];
  const jobUsers = jobs.filter(({ isSuperuser }) => !isSuperuser).map(({ user }) => user);
  return {
    ...database,
    named: [...new Set([...database.named, ...jobUsers])],
    usesCron: has('pg_cron') || jobs.length > 0,
    licensed: licensed.map(({ text }) => text),
    wide: await findWideObjects(old, primary),
  };
}
