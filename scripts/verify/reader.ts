/** What the comparison of the servers reads from each of them. scan-reader.ts and query-reader.ts provide it. */
import type { Range } from './blocks.js';
import type { Relation } from './catalog.js';
import type { Server } from './replay.js';

/** The hashes of two kinds of reader differ for the same row, so all servers of a comparison must use the same kind. */
export interface Reader {
  /** The number of rows and their hash, for each of `ranges`. */
  readonly hashes: (server: Server, table: Relation, ranges: readonly Range[]) => Promise<string[]>;
  /** The table's shape (rows.ts), followed by `<ctid> <xmin>=<hash>` for each row in `ranges`. */
  readonly rows: (server: Server, table: Relation, ranges: readonly Range[]) => Promise<string[]>;
  /** @param select makes a query for one text array out of a FROM item with the sequence's row; $1 is the sequence's oid */
  readonly sequence: (server: Server, sequence: Relation, select: (from: string) => string) => Promise<string[]>;
}
