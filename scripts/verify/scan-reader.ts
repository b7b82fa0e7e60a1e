/**
 * Reads rows through the functions of server/row_hashes.c. No query names the table, so PostgreSQL plans none for it, and
 * runs no code of the table's owner. The images of 0.4.0 and earlier lack these functions.
 */
import * as z from 'zod';
import { codeOf, messageOf } from '../lib/errors.js';
import type { Range } from './blocks.js';
import type { Database, Relation } from './catalog.js';
import type { Installation, Query } from './installation.js';
import type { Reader } from './reader.js';
import type { Server } from './replay.js';

const prefix = 'pg_catalog.pgraft_verify_';

const functions = [
  { name: 'hash_ranges', takes: 'oid, bigint[], bigint[]', returns: 'text[]' },
  { name: 'hash_rows', takes: 'oid, bigint[], bigint[]', returns: 'text[]' },
  { name: 'read_sequence', takes: 'oid', returns: 'table (last_value bigint, log_cnt bigint, is_called boolean)' },
].map(({ name, takes, returns }) => ({ signature: `${prefix}${name}(${takes})`, symbol: `pgraft_${name}`, returns }));

const declareSql = functions
  .map(
    ({ signature, symbol, returns }) => `
      create function ${signature} returns ${returns} as '$libdir/pgraft', '${symbol}' language c strict;
      revoke all on function ${signature} from public;
      alter extension amcheck add function ${signature}`,
  )
  .join(';');

/**
 * Needs amcheck: as members of an extension the functions stay out of a pg_dump that runs meanwhile. Installing them gives
 * false if the primary's image lacks them.
 */
export const scanFunctions: Installation<boolean> = {
  async install(query) {
    await remove(query);
    return isInImage(query(declareSql));
  },
  remove,
};

async function remove(query: Query): Promise<void> {
  const text = 'select signature from unnest($1::text[]) as signature where to_regprocedure(signature) is not null';
  const present = await query(text, [functions.map(({ signature }) => signature)]);
  const drops = present.map(({ signature }) => `drop function ${String(signature)}`);
  if (drops.length > 0) await query(drops.map((drop) => `alter extension amcheck ${drop}; ${drop}`).join(';'));
}

/** Whether a server's image has the functions. It must have replayed their installation. */
export async function canScan(database: Database, server: Server): Promise<boolean> {
  return isInImage(database.query(server, `select ${prefix}hash_ranges('pg_class'::regclass, '{}', '{}')`));
}

/** No other error may lead to the older reader. The same SQLSTATE also stands for a declaration that is missing. */
async function isInImage(statement: Promise<unknown>): Promise<boolean> {
  try {
    await statement;
    return true;
  } catch (error) {
    if (codeOf(error) === '42883' && messageOf(error).startsWith('could not find function')) return false;
    throw error;
  }
}

export function scanReader(database: Database): Reader {
  const read = async (server: Server, text: string, values: readonly unknown[]) => {
    const [row] = await database.query(server, `select (${text}) as result`, values);
    return z.array(z.string()).parse(row?.['result']);
  };
  const inRanges = (name: string) => async (server: Server, table: Relation, ranges: readonly Range[]) => {
    const values = [table.oid, ranges.map(({ from }) => from), ranges.map(({ to }) => to)];
    return read(server, `${prefix}${name}($1::oid, $2::bigint[], $3::bigint[])`, values);
  };
  return {
    hashes: inRanges('hash_ranges'),
    rows: inRanges('hash_rows'),
    sequence: async (server, { oid }, select) => read(server, select(`${prefix}read_sequence($1::oid)`), [oid]),
  };
}
