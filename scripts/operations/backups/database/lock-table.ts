/**
 * Keeps a copy within PostgreSQL's table of locks. All sessions of a server share that table, its size is fixed at the
 * start, and a transaction keeps a place in it for each relation that it has touched.
 */
import { readRows, type Session } from '../../../access/programs.js';
import { UserError } from '../../../lib/errors.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import type { TemporaryServer } from './temporary-server.js';

/** It has `perProcess` places for each of `processes`, and one transaction can take them all. */
export interface LockTable {
  /** The setting max_locks_per_transaction. */
  readonly perProcess: number;
  readonly processes: number;
}

/** An object that a single statement loads or refreshes, which locks more relations than the primary has places. */
export interface WideObject {
  /** As `<OID of its catalog> <its OID>`. The catalog of a refresh is 0, as in the list of pg_restore. */
  readonly object: string;
  readonly description: string;
  readonly locks: number;
}

export const lockTableSql = `
  select current_setting('max_locks_per_transaction')::int as "perProcess", sum(setting::int) as processes from pg_settings
   where name in ('max_connections', 'autovacuum_max_workers', 'max_worker_processes', 'max_wal_senders', 'max_prepared_transactions')`;

const placesOf = ({ perProcess, processes }: LockTable) => perProcess * processes;

/**
 * pg_dump and REASSIGN OWNED lock the relations, and DROP OWNED the policies and default privileges. Functions and large
 * objects take no lock. The prepared transactions of other databases keep theirs.
 */
const neededSql = `
  select *, (select count(*) from pg_class) + (select count(*) from pg_policy) + (select count(*) from pg_default_acl)
            + (select count(*) from pg_locks) as needed
    from (${lockTableSql}) lock_table`;

/** Restarts the temporary server if one transaction could not lock all of the database. A place costs about 400 bytes. */
export async function fitLockTable(server: TemporaryServer, database: string): Promise<void> {
  const [table] = await readRows<LockTable & { needed: number }>({ ...server, database }, neededSql);
  if (table === undefined) throw new Error('the size of the lock table was not read');
  if (table.needed > placesOf(table)) await server.restart(Math.ceil(table.needed / table.processes));
}

/**
 * The statements of a dump that reach all partitions or children of a table, each with its object, that table, the locks
 * for each part, and whether it runs a query, which locks the indexes too. A constraint that is made for a part takes a lock.
 */
const spreadingSql = `
  select c.tableoid, c.oid, r.oid, case conrelid when confrelid then 3 else 2 end, true
    from pg_constraint c join pg_class r on r.oid in (conrelid, confrelid)
   where contype = 'f' and conparentid = 0 and relkind = 'p'
  union all
  select tableoid, oid, conrelid, 1, false from pg_constraint where contype in ('c', 'n') and conislocal and not convalidated
  union all
  select t.tableoid, t.oid, tgrelid, case tgconstraint when 0 then 1 else 2 end, false
    from pg_trigger t join pg_class r on r.oid = tgrelid
   where relkind = 'p' and tgparentid = 0 and not tgisinternal and tgtype & 1 = 1 -- for each row
  union all
  select tableoid, oid, oid, 1, false from pg_class where relkind = 'p' and relispartition -- it is attached with its own partitions
  union all
  select 'pg_class'::regclass::oid, root, root, 1, false -- its rows are loaded through the topmost table
    from pg_partitioned_table, pg_partition_root(partrelid) root
   where partstrat = 'h' and exists (select from pg_opclass where oid = any (partclass) and opcname = 'enum_ops')
  union all
  select 0, oid, oid, 1, true from pg_class where relkind = 'm' and relispopulated`;

/** The numbers are upper bounds for queries, which may skip partitions. What a function reads is not known. */
export async function findWideObjects(session: Session, primary: LockTable): Promise<WideObject[]> {
  return readRows<WideObject>(
    session,
    `with recursive locked (catalog, id, relation, per_part, is_queried) as (
       (${spreadingSql})
       union
       select catalog, id, next, per_part, is_queried from locked, lateral (
         select inhrelid from pg_inherits where inhparent = relation
         union all
         select refobjid from pg_class v join pg_rewrite w on ev_class = v.oid join pg_depend on (classid, objid) = (w.tableoid, w.oid)
          where v.oid = relation and (relkind = 'v' or v.oid = id) and refclassid = v.tableoid) reached (next)
     ), sums as (
       select catalog, id, sum(per_part + (select count(*) from pg_index where is_queried and indrelid = relation)) as locks
         from locked group by catalog, id
     )
     select catalog || ' ' || id as object, locks,
            pg_describe_object(coalesce(nullif(catalog, 0), 'pg_class'::regclass), id, 0) as description
       from sums where locks > ${placesOf(primary)} order by locks desc`,
  );
}

/** Why `wide` is not loaded, and what helps. */
export function shortageText({ description, locks }: WideObject, primary: LockTable): string {
  // as many again for the clients
  const enough = Math.ceil((2 * locks) / primary.processes);
  return (
    `${terminalLine(description)} takes up to ${locks} locks in one statement, and the primary has ${placesOf(primary)} for all its clients; ` +
    `set max_locks_per_transaction to ${enough} in postgresSettings, and deploy`
  );
}

/** @param loaded the objects that the copy is to get @throws UserError if one of them is among `wide` */
export function expectLocks(wide: readonly WideObject[], loaded: ReadonlySet<string>, primary: LockTable): void {
  const widest = wide.find(({ object }) => loaded.has(object));
  if (widest !== undefined) throw new UserError(shortageText(widest, primary));
}

/**
 * Analyzes the tables that meet `condition`. The statistics of a parent as a whole take a lock for each of its partitions or
 * children. They are not worth more than half of the places, so only the parts of a larger table are analyzed.
 */
export const analyzeSql = (condition: string) => `
  with recursive tree (root, id) as (
    select inhparent, inhrelid from pg_inherits union select root, inhrelid from tree join pg_inherits on inhparent = id
  ), wide as (
    select root from tree group by root having count(*) > (select "perProcess" * processes / 2 from (${lockTableSql}) lock_table)
  )
  select format('analyze %s', oid::regclass) from pg_class c
   where relkind in ('r', 'p', 'm') and ${condition} and oid not in (table wide)
     -- a partition is analyzed with its parent
     and (not relispartition or (select inhparent from pg_inherits where inhrelid = c.oid) in (table wide)) \\gexec`;
