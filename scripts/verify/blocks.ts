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

/** About how many bytes a range holds, its TOAST data included. */
export function bytesIn({ from, to }: Range, size: TableSize): number {
  return (Math.max(0, Math.min(to, size.blocks) - from) * size.bytes) / Math.max(size.blocks, 1);
}

/** Ranges of `step` blocks that cover `from` to `to`. If `open`, the last one also covers all later blocks. */
export function rangesOf(range: Range, step: number, open: boolean): Range[] {
  return [...eachRange(range, step, open)];
}

/** rangesOf(), one at a time. */
function* eachRange({ from, to }: Range, step: number, open: boolean): Generator<Range> {
  let begin = from;
  for (; begin + step < to; begin += step) yield { from: begin, to: begin + step };
  yield { from: begin, to: open ? lastBlock : to };
}

/** The ranges from block `from` to the table's end and beyond, for as long as they are `wanted`. */
export function* rangesFrom(from: number, step: number, size: TableSize, wanted: () => boolean): Generator<Range> {
  for (const range of eachRange({ from, to: size.blocks }, step, true)) {
    if (!wanted()) return;
    yield range;
  }
}
