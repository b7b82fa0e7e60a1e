/**
 * The search_path that the copy's functions have while it is loaded or follows the old server. Both happen without a
 * path, so a body that names no schema would fail. The old server is not changed for this. Pure.
 */
import { elementsOf } from '../../../catalog/setting-values.js';
import {
  functionsSql as pinnableSql,
  ownersPathSql,
  serversPathSql,
  type PinnedFunction,
} from '../../backups/database/function-paths.js';

export interface OldFunction extends PinnedFunction {
  /** As in the list of a dump. */
  readonly object: string;
  readonly schema: string;
  /** The search_path of the sessions of the old database's owner, and the name of that role. */
  readonly path: string;
  readonly user: string;
  /** PostgreSQL itself calls it without a path, in ANALYZE, REINDEX or REFRESH, and its body seems to need one. */
  readonly keepsPath: boolean;
}

/** The words of a body that stand beside no dot. */
const wordsSql = `select lower(word[1]) from regexp_matches(prosrc, '(?:^|[^."[:alnum:]_])"?([[:alnum:]_]+)(?=$|[^."[:alnum:]_]|"[^.])', 'g') word`;

/** An operator that PostgreSQL does not have, or that an extension has for the type of an argument, as hstore has `->`. */
const hasOperator = `exists (
  select from regexp_matches(prosrc, '(?<![-+*/<>=~!@#%^&|?.])[-+*/<>=~!@#%^&|?]+', 'g') token join pg_operator o on oprname = token[1]
   where o.oid >= 16384 and (oprleft >= 16384 and oprleft = any (proargtypes) or oprname not in (select oprname from pg_operator where oid < 16384)))`;

export const functionsSql = `
  with recursive rules (id) as (
    select w.oid from pg_rewrite w join pg_class c on c.oid = ev_class where relkind = 'm'
    union
    select w.oid from rules join pg_depend on (classid, objid) = ('pg_rewrite'::regclass, id)
      join pg_rewrite w on (refclassid, refobjid) = ('pg_class'::regclass, ev_class)
  ), called as (
    select oid, prosrc from pg_proc where oid >= 16384 and oid in (
      select refobjid from pg_depend
       where refclassid = 'pg_proc'::regclass and (
             classid in ('pg_class'::regclass, 'pg_constraint'::regclass, 'pg_statistic_ext'::regclass)
             or classid = 'pg_rewrite'::regclass and objid in (table rules)))
  ), names as (
    select lower(proname) from pg_proc where oid >= 16384 union select lower(typname) from pg_type where oid >= 16384
    except select proname from pg_proc where oid < 16384
  ), mentioned as (
    select lower(word) from called, regexp_split_to_table(prosrc, '[^[:alnum:]_]+') word
  )
  select f.*, p.tableoid || ' ' || p.oid as object, nspname as schema,
         coalesce((${ownersPathSql}), ${serversPathSql}) as path,
         (select pg_get_userbyid(datdba) from pg_database where datname = current_database()) as user,
         case when "mustBeImmutable" or p.oid in (select oid from called) or lower(proname) in (table mentioned)
              then exists (select from (${wordsSql}) words (word) where word in (table names)) or ${hasOperator}
              else false end as "keepsPath"
    from (${pinnableSql}) f join pg_proc p on p.oid = f.name::regprocedure join pg_namespace n on n.oid = pronamespace`;

/**
 * "$user" would mean the loader. An application that chooses its path when it connects has left no trace of it, and the
 * function's own schema is the best guess for that.
 */
export function pathOf({ path, user, schema }: Pick<OldFunction, 'path' | 'user' | 'schema'>): string[] {
  const configured = elementsOf('search_path', path).map((element) => (element === '$user' ? user : element));
  return [...new Set([...configured, schema])].filter((element) => element !== '');
}
