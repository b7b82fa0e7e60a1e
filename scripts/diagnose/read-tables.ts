/** Reads the tables and indexes of one database, from its catalogs, its counters and its files. It opens none of them. */
import * as z from 'zod';
import { invalidIndexQuestion } from '../access/invalid-indexes.js';
import { rowsOf, type Ask } from './read-activity.js';

/** The name of the row `c` of pg_class, with its schema and quoted for SQL. */
export const nameOf = (c: string) => `${c}.relnamespace::regnamespace || '.' || quote_ident(${c}.relname)`;

/** The size of a relation's main fork, from its segments. pg_relation_size() would wait for a migration's lock. */
const bytesOf = (oid: string) => `(
  with recursive segments (number, size) as (
    select 0, (pg_stat_file(pg_relation_filepath(${oid}), true)).size
    union all
    select number + 1, (pg_stat_file(pg_relation_filepath(${oid}) || '.' || number + 1, true)).size from segments
     where size >= (select pg_size_bytes(current_setting('segment_size'))))
  select coalesce(sum(size), 0) from segments)`;

const firstUserOid = 16384;

const table = z.object({
  name: z.string(),
  /** With its indexes and long values. */
  bytes: z.number(),
  /** Both are PostgreSQL's estimates. */
  rows: z.number(),
  deadRows: z.number(),
  isVacuumed: z.boolean(),
  /** Within the last five minutes. */
  wasVacuumed: z.boolean(),
  hasAutovacuum: z.boolean(),
});

/** The largest tables, and those with the most dead rows beyond their live ones. A catalog counts only if it has grown. */
const tables = `
  with owners as (
    select oid, reltoastrelid from pg_class
     where relkind in ('r', 'm') and relpersistence <> 't' and not relisshared and (oid >= ${firstUserOid} or relpages > 2048)
  ), heaps as (
    select oid as owner, oid as file from owners union all select oid, reltoastrelid from owners where reltoastrelid <> 0
  ), sizes as (
    select owner, sum(${bytesOf('file')}) as bytes, pg_stat_get_live_tuples(owner) as live, pg_stat_get_dead_tuples(owner) as dead
      from (table heaps union all select owner, indexrelid from heaps join pg_index on indrelid = file) files group by owner
  )
  select ${nameOf('c')} as name, bytes, case when live = 0 and dead = 0 then greatest(reltuples, 0)::bigint else live end as rows,
         dead as "deadRows",
         c.oid in (select relid from pg_stat_progress_vacuum where datname = current_database()) is true as "isVacuumed",
         (greatest(pg_stat_get_last_vacuum_time(c.oid), pg_stat_get_last_autovacuum_time(c.oid))
            > now() - interval '5 minutes') is true as "wasVacuumed",
         current_setting('autovacuum')::bool and coalesce((select option_value::bool from pg_options_to_table(reloptions)
                                                            where option_name = 'autovacuum_enabled'), true) as "hasAutovacuum"
    from ((table sizes order by bytes desc limit 10) union (select * from sizes where dead > live order by dead desc limit 10)) chosen
    join pg_class c on c.oid = owner`;

const invalidIndex = z.object({
  name: z.string(),
  bytes: z.number(),
  /** It may still refuse duplicates, or its partitioned index needs it. */
  isNeeded: z.boolean(),
});

/** REINDEX CONCURRENTLY leaves a second copy of an index, whose work the valid one does. */
const isLeftover = `relname ~ '_cc(new|old)[0-9]*$' and exists (
  select from pg_index twin where twin.indrelid = pg_index.indrelid and twin.indisvalid and twin.indisunique >= pg_index.indisunique
     and twin.indkey = pg_index.indkey and twin.indclass = pg_index.indclass and twin.indcollation = pg_index.indcollation
     and (twin.indexprs is null) = (pg_index.indexprs is null) and (twin.indpred is null) = (pg_index.indpred is null))`;

const invalidIndexes = `
  select ${nameOf('c')} as name, ${bytesOf('c.oid')} as bytes,
         (indisunique or indisexclusion or indisreplident or relispartition) and not (${isLeftover}) as "isNeeded"
    ${invalidIndexQuestion.rows} and relpersistence <> 't' order by bytes desc`;

const idleIndex = z.object({
  name: z.string(),
  bytes: z.number(),
  isPartitioned: z.boolean(),
  /** Its OID, or those of its partitions. */
  parts: z.array(z.coerce.number()),
});

/**
 * Those that this server has not used, and that have no other purpose. An index on a foreign key spares a rare DELETE a
 * scan of the table. A partition's index can only be dropped with all others, and TimescaleDB manages those of its chunks.
 */
const idleIndexes = String.raw`
  with leaves as materialized (
    select c.oid, case when relispartition then pg_partition_root(c.oid)::oid else c.oid end as root,
           pg_stat_get_numscans(c.oid) = 0 and indisvalid and not indisclustered
             and (indrelid, indkey[0]) not in (select conrelid, unnest(conkey) from pg_constraint where contype = 'f') as is_idle
      from pg_index join pg_class c on c.oid = indexrelid
     where c.oid >= ${firstUserOid} and relkind = 'i' and relpersistence <> 't'
       and not (indisunique or indisexclusion or indisreplident)
       and relnamespace::regnamespace::text not like '\_timescaledb%'
       and indrelid not in (select objid from pg_depend where classid = 'pg_class'::regclass and deptype = 'e')
  ), roots as (
    select root, array_agg(oid) as parts, sum(${bytesOf('leaves.oid')}) as bytes from leaves group by root having bool_and(is_idle)
  )
  select ${nameOf('c')} as name, bytes, relkind = 'I' as "isPartitioned", parts
    from roots join pg_class c on c.oid = root join pg_index on indexrelid = root where indisvalid`;

const indexUse = z.object({
  /** For how long the server has been counting. */
  seconds: z.number(),
  used: z.array(z.coerce.number()),
});

/**
 * A crash, a rewind and a clone discard all counters. That leaves the database's own time of reset empty, and shows only
 * in those of the whole server. Each of these can also be reset alone, so the oldest is nearest to the truth.
 */
const useOfIndexes = `
  select extract(epoch from clock_timestamp() - greatest(
           least(pg_stat_get_bgwriter_stat_reset_time(), pg_stat_get_checkpointer_stat_reset_time(), (pg_stat_get_archiver()).stats_reset),
           (select pg_stat_get_db_stat_reset_time(oid) from pg_database where datname = current_database()))) as seconds,
         array(select part from unnest($1::oid[]) part where pg_stat_get_numscans(part) > 0) as used`;

export type Table = z.infer<typeof table>;
export type InvalidIndex = z.infer<typeof invalidIndex>;
export type IdleIndex = z.infer<typeof idleIndex>;
export type IndexUse = z.infer<typeof indexUse>;

export const readTables = async (ask: Ask) => rowsOf(ask, table, tables);
export const readInvalidIndexes = async (ask: Ask) => rowsOf(ask, invalidIndex, invalidIndexes);
export const readIdleIndexes = async (ask: Ask) => rowsOf(ask, idleIndex, idleIndexes);

export async function readIndexUse(ask: Ask, indexes: readonly IdleIndex[]): Promise<IndexUse> {
  const [row] = await ask(useOfIndexes, [indexes.flatMap(({ parts }) => parts)]);
  return indexUse.parse(row);
}
