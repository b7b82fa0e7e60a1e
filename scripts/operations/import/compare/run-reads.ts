/**
 * Runs the queries of a comparison on a server, and never runs an owner's code as the superuser.
 *
 * To plan a query, PostgreSQL calls the immutable functions in the expressions of the table's indexes and statistics. So
 * the query runs in a SECURITY DEFINER function of the table's owner, a role that such code cannot leave. It reads through
 * a view of the superuser, to which neither row security nor missing grants apply. Everything is temporary, and is rolled
 * back: each query, with its locks and whatever the code has set, and in the end the whole transaction.
 */
import { runSql, type Session } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import type { Read } from './reads.js';
import { beginSql } from './snapshot.js';

export type Sums = readonly [bigint, bigint];

export interface Side {
  readonly session: Session;
  readonly snapshot?: string | undefined;
  /** Functions get it while a query is planned, because PostgreSQL parses their bodies to inline them. */
  readonly searchPath: string;
}

/** A replica's role keeps event triggers from firing. No index may answer in place of its table. */
const settings = `
  set local session_replication_role = replica; set local jit = off; set local constraint_exclusion = off;
  set local enable_seqscan = on; set local enable_tidscan = on; set local enable_indexonlyscan = off;`;

/** Values such as those of regclass are printed by the search_path, so the rows are read with our own. */
const runnerBody = `
  declare found_rows refcursor; sums text[];
  begin
    set local transaction_read_only = on;
    perform set_config('search_path', path, true);
    open found_rows for execute query;
    set local search_path = pg_catalog, pg_temp;
    fetch found_rows into sums;
    return sums;
  end`;

const readAll = `
  create function pg_temp.read_all(reads json, path text) returns setof text language plpgsql as $$
  declare one record; sums text[]; runner_function text; number int := 0;
  begin
    for one in select * from json_to_recordset(reads) r (key text, query text, runner regrole, schema text) loop
      runner_function := 'pg_temp.read_as_' || one.runner::oid;
      if to_regprocedure(runner_function || '(text, text)') is null and one.runner is not null then
        execute format('create function %s(query text, path text) returns text[] language plpgsql security definer as %L;
                        alter function %1$s(text, text) owner to %3$s', runner_function, ${literal(runnerBody)}, one.runner);
      end if;
      number := number + 1;
      begin
        if one.runner is null then
          execute one.query into sums;
        elsif one.schema is null then
          execute format('select %s($1, $2)', runner_function) into sums using one.query, 'pg_catalog, pg_temp';
        else
          execute format('create temporary view sums_%1$s as %2$s\n; grant select on pg_temp.sums_%1$s to %3$s', number, one.query, one.runner);
          execute format('select %s($1, $2)', runner_function) into sums
            using 'table pg_temp.sums_' || number, concat_ws(', ', 'pg_catalog', one.schema, path, 'pg_temp');
        end if;
        raise sqlstate 'PC000';
      exception
        when sqlstate 'PC000' then null;
        when others then raise '% cannot be read: %', one.key, sqlerrm;
      end;
      return next array_to_string(sums, ' ');
    end loop;
  end $$`;

/** One process for all of `reads`. @returns their sums, in the same order @throws UserError; InterruptedError */
export async function runReads({ session, snapshot, searchPath }: Side, reads: readonly Read[]): Promise<Sums[]> {
  const call = `select pg_temp.read_all(${literal(JSON.stringify(reads))}, ${literal(searchPath)})`;
  const script = `\\set VERBOSITY terse\n${beginSql(snapshot)} ${settings} ${readAll}; ${call}; rollback`;
  const lines = [...(await runSql(session, script)).matchAll(/^(-?\d+) (-?\d+)$/gm)];
  if (lines.length !== reads.length) throw new Error(`${reads.length} queries gave ${lines.length} checksums`);
  return lines.map(([, first = '', second = '']) => [BigInt(first), BigInt(second)]);
}
