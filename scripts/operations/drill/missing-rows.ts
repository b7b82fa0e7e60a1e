/** Looks for the acknowledged rows on the servers. */
import { commandName } from '../../../base/commands.mjs';
import type { Live } from '../../access/open.js';
import type { Sql } from '../../access/sql.js';
import type { ClusterView, NodeView } from '../../access/view.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { candidatesIn, expectPrimary } from './readiness.js';
import { rowsTable, withDatabase } from './scratch.js';

/** Milliseconds. */
const deadlines = { query: 60_000, replay: 120_000 };

export interface Lack {
  /** A container, or the restored data. */
  readonly where: string;
  readonly ids: readonly number[];
}

/** A query for those of `ids` that the table lacks. Pure. */
export function missingQuery(ids: readonly number[]): string {
  return `select id::float from unnest('{${ids.join(',')}}'::bigint[]) id except select id::float from ${rowsTable}`;
}

/**
 * Asks the primary, and each standby that could become it, once that has replayed what the primary has now.
 *
 * @param ids acknowledged before this call
 */
export async function findMissing(
  live: Live,
  view: ClusterView,
  { database, ids }: { readonly database: string; readonly ids: readonly number[] },
): Promise<Lack[]> {
  const primary = expectPrimary(view);
  return withDatabase(live, database, async (sql) => {
    const [now] = await ask(sql, primary, 'select pg_current_wal_flush_lsn()::text as lsn');
    const lackOf = async (node: NodeView) => {
      const hasReplayed = async () => {
        const text = 'select not pg_is_in_recovery() or pg_last_wal_replay_lsn() >= $1 as has';
        if ((await ask(sql, node, text, [now?.['lsn']]))[0]?.['has'] !== true) return notYet('its replay is behind');
        return found(await ask(sql, node, missingQuery(ids)));
      };
      const waiting = { deadline: deadlines.replay, fix: `see ${commandName('status')}`, clock: live.clock };
      const rows = await waitUntil(`${node.container} to show its rows`, hasReplayed, waiting);
      return { where: node.container, ids: rows.map(({ id }) => Number(id)) };
    };
    return Promise.all([primary, ...candidatesIn(view)].map(lackOf));
  });
}

async function ask(sql: Sql, { endpoint, container }: NodeView, text: string, values: readonly unknown[] = []) {
  if (endpoint === undefined) throw new Error(`${container} has no port that could be asked`);
  return sql.query(endpoint, text, { values, deadline: deadlines.query });
}

/** How many rows are missing anywhere, and a sentence if there are any. Pure. */
export function lossIn(lacks: readonly Lack[]): { readonly missing: number; readonly reasons: string[] } {
  const lacking = lacks.filter(({ ids }) => ids.length > 0);
  const missing = new Set(lacking.flatMap(({ ids }) => ids)).size;
  const places = lacking.map(({ where, ids }) => `${where} lacks ${ids.length}`).join(', ');
  const rows = missing === 1 ? '1 acknowledged row is' : `${missing} acknowledged rows are`;
  return { missing, reasons: missing === 0 ? [] : [`${rows} missing: ${places}`] };
}
