/**
 * Reads rows with queries, while a server has the image of 0.4.0 or earlier and so cannot use verify/scan-reader.ts. The
 * deploy that replaces such a server may have to compare the servers first.
 *
 * Planning a query calls the immutable functions in the table's index expressions, and those are the table owner's code.
 * So the queries run in a function, as a role that can only read, which SECURITY DEFINER keeps the code from leaving. The
 * query's subtransaction is always rolled back, and with it any setting that the code has changed.
 */
import * as z from 'zod';
import type { Range } from '../verify/blocks.js';
import type { Database, Relation } from '../verify/catalog.js';
import type { Installation, Query } from '../verify/installation.js';
import type { Reader } from '../verify/reader.js';
import type { Server } from '../verify/replay.js';

/** What a verification says of itself if it has used this reader. */
export const queryLimit =
  "a server has the image of 0.4.0 or earlier, so the comparison of rows cannot keep a table owner's functions from reading everything";

const name = 'pg_catalog.pgraft_verify_read';
const signature = `${name}(text, text, oid, tid[], tid[])`;

/** The query selects one text array, and may use the last three arguments as $1 to $3. */
const readSql = `select ${name}($1::text, $2::text, $3::oid, $4::tid[], $5::tid[]) as result`;

const definition = `
  create function ${name}(query text, name text, relation oid, firsts tid[], nexts tid[]) returns text[]
    language plpgsql security definer as $$
  declare
    result text[];
    is_same boolean;
  begin
    begin
      set local transaction_read_only = on;
      execute query into result using relation, firsts, nexts;
      is_same := name::regclass = relation;
      raise sqlstate 'PV000';
    exception when sqlstate 'PV000' then
      if is_same is not true then raise 'another relation has the name % now', name; end if;
    end;
    return result;
  end $$`;

/** A virtual column is left out: it is on no disk, and computing it may fail. */
function rowHash({ stored }: Relation): string {
  const row = stored === null ? 'r.*' : `row(${stored.map((column) => `r.${column}`).join(', ')})`;
  // record_out() rather than a cast to text, which the table's owner could replace with a function of their own
  return `hashtextextended(textin(record_out(${row})) collate "C", hashtidextended(r.ctid, 0))`;
}

const slices = 'unnest($2, $3) with ordinality as slice (first, next, number)';
const rowsInSlice = ({ name }: Relation) => `only ${name} as r where r.ctid >= slice.first and r.ctid < slice.next`;

const hashesSql = (table: Relation) => `
  select array(select (select count(*) || ' ' || coalesce(bit_xor(${rowHash(table)}), 0) from ${rowsInSlice(table)})
                 from ${slices} order by number)`;

/** The table's shape, followed by its rows. */
const rowsSql = (table: Relation) => `
  select concat(pg_relation_filenode($1), ' ', (select sum(xmin::text::bigint) from pg_attribute where attrelid = $1))
         || array(select unnest(array(select concat(r.ctid, ' ', r.xmin, '=', ${rowHash(table)}) from ${rowsInSlice(table)}))
                    from ${slices})`;

/** A role of its own for each database, so that the leftovers in one do not block the next. */
export function readerRole(database: number): string {
  return `pgraft_verify_${database}`;
}

/** Needs amcheck: as a member of an extension the function stays out of a pg_dump that runs meanwhile. */
export function queryFunction(database: number): Installation<true> {
  const role = readerRole(database);
  const remove = async (query: Query) => {
    const [row] = await query('select to_regprocedure($1) is not null as present', [signature]);
    const drop = `alter extension amcheck drop function ${signature}; drop function ${signature};`;
    await query(`${row?.['present'] === true ? drop : ''} drop role if exists ${role}`);
  };
  const install = async (query: Query) => {
    await remove(query);
    await query(`
      create role ${role} nologin bypassrls in role pg_read_all_data;
      ${definition};
      revoke all on function ${signature} from public;
      alter function ${signature} owner to ${role};
      alter extension amcheck add function ${signature}`);
    return true as const;
  };
  return { install, remove };
}

export function queryReader(database: Database): Reader {
  /** @param text selects one text array; $1 is the relation's oid, $2 and $3 are the first and the next tid of each range */
  const read = async (server: Server, relation: Relation, text: string, ranges: readonly Range[] = []) => {
    const tids = (end: keyof Range) => ranges.map((range) => `(${range[end]},0)`);
    const [row] = await database.query(server, readSql, [text, relation.name, relation.oid, tids('from'), tids('to')]);
    return z.array(z.string()).parse(row?.['result']);
  };
  return {
    hashes: async (server, table, ranges) => read(server, table, hashesSql(table), ranges),
    rows: async (server, table, ranges) => read(server, table, rowsSql(table), ranges),
    sequence: async (server, sequence, select) => read(server, sequence, select(sequence.name)),
  };
}
