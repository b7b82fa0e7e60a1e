/** Cuts a table into ranges of blocks. A statement that reads one is short, so it does not hold up a standby's replay. */
import type { Database, Relation } from './catalog.js';
import type { Server } from './replay.js';

export const blockBytes = 8192;
/** Past the last block that a table can have. */
const lastBlock = 2 ** 32 - 1;

export interface TableSize {
  readonly blocks: number;
  /** With its TOAST data. */
  readonly bytes: number;
}

/** Blocks `from` up to, but without, `to`. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

export async function sizeOn(database: Database, server: Server, { oid }: Relation): Promise<TableSize> {
  const text = 'select pg_relation_size($1::oid) as heap, pg_table_size($1::oid) as bytes';
  const [row] = await database.query(server, text, [oid]);
  if (typeof row?.['heap'] !== 'string') throw new Error('it does not exist there');
  return { blocks: Number(row['heap']) / blockBytes, bytes: Number(row['bytes']) };
}

/** How many blocks hold about `bytes`, their TOAST data included. */
export function blocksFor(bytes: number, size: TableSize): number {
  return Math.max(1, Math.floor((bytes * size.blocks) / Math.max(size.bytes, 1)));
}

/** Ranges of `step` blocks that cover `from` to `to`. If `open`, the last one also covers all later blocks. */
export function rangesOf({ from, to }: Range, step: number, open: boolean): Range[] {
  const count = Math.max(1, Math.ceil((to - from) / step));
  return Array.from({ length: count }, (_, index) => {
    const begin = from + index * step;
    return { from: begin, to: index < count - 1 ? begin + step : open ? lastBlock : to };
  });
}
