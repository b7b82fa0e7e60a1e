/** The old database's tables that a subscription carries, and what each needs so that its rows can be identified. */
import { readRows } from '../../../access/programs.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import { someOf } from '../../../preflight/findings.js';
import { isUsers } from '../../backups/database/contents.js';
import type { Import, OldChange } from '../types.js';
import { moveByDump, subscriptionName } from './names.js';

export interface OldTable {
  readonly oid: number;
  /** Quoted, with its schema. */
  readonly name: string;
  readonly identity: 'default' | 'full' | 'index' | 'nothing';
  /** The index by which the cluster finds a row. A deferrable key is none, because it can have duplicates for a while. */
  readonly key: 'primary' | 'index' | null;
  /** A generated column that is part of that index. */
  readonly generatedInKey: string | null;
  /** From PostgreSQL 18 on, a published table with a generated column and the identity `full` refuses UPDATE. */
  readonly generatedBlocksFull: boolean;
  /** Of a table without a key: a column whose type has no equality, with that type. */
  readonly incomparable: string | null;
  /**
   * Of a table without a key: an index that calls a user's function. The subscription's worker looks through the indexes
   * of such a table before it becomes the table's owner, and evaluates the constant parts of their expressions then.
   */
  readonly indexWithCode: string | null;
  readonly isHashedByEnum: boolean;
  readonly isPublished: boolean;
}

/**
 * Pairs of a type, and a type in it that has no equality. As in PostgreSQL's type cache, a type has one if it has a default
 * operator class, or is implicitly the same as a type that has.
 */
export const incomparableSql = `
  with recursive part (whole, id) as (
    select distinct atttypid, atttypid from pg_attribute where attrelid >= 16384 and attnum > 0 and not attisdropped
    union
    select whole, inside from part join pg_type t on t.oid = id, lateral (
      select typbasetype where typtype = 'd'
      union all select typelem where typlen = -1 and typelem <> 0
      union all select atttypid from pg_attribute where attrelid = typrelid and attnum > 0 and not attisdropped) parts (inside)
  ), comparable (id) as (
    select opcintype from pg_opclass join pg_am a on a.oid = opcmethod where opcdefault and amname in ('btree', 'hash')
  )
  select whole, id from part join pg_type t on t.oid = id
   where typtype = 'b' and not (typlen = -1 and typelem <> 0) and id not in (table comparable)
     and id not in (select castsource from pg_cast where castmethod = 'b' and castcontext = 'i' and casttarget in (table comparable))`;

/** Partitions are published one by one, so that a new one is not. An extension's tables are left to the cut-over. */
const tablesSql = (publication: string) => `
  with incomparable as materialized (${incomparableSql})
  select c.oid::bigint, c.oid::regclass::text as name,
         case relreplident when 'd' then 'default' when 'f' then 'full' when 'i' then 'index' else 'nothing' end as identity,
         case when is_chosen then 'index' when not is_chosen then 'primary' end as key,
         (select min(quote_ident(attname)) from pg_attribute
           where attrelid = c.oid and attnum = any (columns) and attgenerated <> '') as "generatedInKey",
         current_setting('server_version_num')::int >= 180000
           and exists (select from pg_attribute where attrelid = c.oid and attgenerated <> '' and not attisdropped) as "generatedBlocksFull",
         (select min(format('%I (%s)', attname, format_type(atttypid, atttypmod))) from pg_attribute
           where columns is null and attrelid = c.oid and attnum > 0 and attgenerated = ''
             and atttypid in (select whole from incomparable)) as incomparable,
         (select min(indexrelid::regclass::text) from pg_index
            join pg_depend d on (d.classid, d.objid) = (c.tableoid, indexrelid)
            left join pg_operator o on (o.tableoid, o.oid) = (d.refclassid, d.refobjid)
            join pg_proc f on f.oid = case when d.refclassid = 'pg_proc'::regclass then d.refobjid else o.oprcode::oid end
           where columns is null and indrelid = c.oid and ${isUsers('f')}) as "indexWithCode",
         relispartition and exists (
           select from pg_partition_ancestors(c.oid) join pg_partitioned_table on partrelid = relid
             join pg_opclass o on o.oid = any (partclass) where partstrat = 'h' and opcname = 'enum_ops') as "isHashedByEnum",
         c.oid in (select prrelid from pg_publication_rel join pg_publication p on p.oid = prpubid
                    where pubname = '${publication}') as "isPublished"
    from pg_class c join pg_namespace n on n.oid = relnamespace
    left join lateral (
      select indisreplident and relreplident = 'i', (indkey::int2[])[0:indnkeyatts - 1] from pg_index
       where indrelid = c.oid and indisvalid and indimmediate and (indisprimary or indisreplident and relreplident = 'i')
       order by 1 desc limit 1) key (is_chosen, columns) on true
   where relkind = 'r' and relpersistence = 'p' and c.oid >= 16384 and nspname !~ '^pg_' and nspname <> 'information_schema'
     and not exists (select from pg_depend where (classid, objid, deptype) = (c.tableoid, c.oid, 'e'))
   order by 2`;

export async function readTables(run: Import): Promise<OldTable[]> {
  return readRows<OldTable>(run.workspace.old, tablesSql(subscriptionName(run)));
}

/** Whether the table would refuse UPDATE and DELETE once it is published. */
export function isKeyless({ identity, key }: OldTable): boolean {
  return !(identity === 'full' || key === 'index' || (identity === 'default' && key === 'primary'));
}

function identityFor(table: OldTable): OldTable['identity'] {
  if (!isKeyless(table)) return table.identity;
  return table.key === 'primary' ? 'default' : 'full';
}

/** The undo finds the table also after a rename, and leaves an identity that was changed again in the meantime. */
export function identityChange(table: OldTable): OldChange {
  const { oid, name, identity } = table;
  const needed = identityFor(table);
  // an identity whose index was dropped cannot be set again, and has the effect of this one
  const former = identity === 'index' ? 'nothing' : identity;
  return {
    sql: `alter table only ${name} replica identity ${needed}`,
    undo: `do $$ begin
      if exists (select from pg_class where oid = ${oid} and relreplident = '${needed.charAt(0)}')
      then execute format('alter table only %s replica identity ${former}', ${oid}::oid::regclass); end if;
    end $$`,
  };
}

/** One sentence for each reason why tables cannot be subscribed to. */
export function tableProblems(tables: readonly OldTable[], asSuperuser = false): string[] {
  const about = (describe: (table: OldTable) => string | false, sentence: (list: string) => string) => {
    const found = tables.map(describe).filter((text) => text !== false);
    return found.length === 0 ? [] : [sentence(terminalLine(someOf(found)))];
  };
  const addKey =
    'give each table a primary key that is not deferrable, or a unique index that you name in ' +
    `ALTER TABLE … REPLICA IDENTITY USING INDEX, or ${moveByDump}`;
  return [
    ...about(
      ({ name, incomparable }) => incomparable !== null && `${incomparable} of ${name}`,
      (list) =>
        `a subscription finds the rows of a table without a key by all their columns, but cannot compare the column ${list}; ${addKey}`,
    ),
    ...about(
      ({ name, indexWithCode }) => !asSuperuser && indexWithCode !== null && `${indexWithCode} of ${name}`,
      (list) =>
        `for a table without a key, a subscription would run the functions of its indexes as the superuser, and an owner's function is in the index ${list}; ${addKey}`,
    ),
    ...about(
      ({ name, generatedInKey }) => generatedInKey !== null && `${generatedInKey} of ${name}`,
      (list) =>
        `a subscription does not carry generated columns, so it cannot find rows by the key column ${list}; ${moveByDump}`,
    ),
    ...about(
      (table) => table.generatedBlocksFull && identityFor(table) === 'full' && table.name,
      (list) =>
        `the old server would refuse UPDATE and DELETE on a published table that has a generated column and is identified by all its columns: ${list}; ${addKey}`,
    ),
    ...about(
      ({ name, isHashedByEnum }) => isHashedByEnum && name,
      (list) =>
        `the hash of an enum is different in a copy, so the rows of these partitions would not fit there: ${list}; ${moveByDump}`,
    ),
  ];
}
