/** Reads all files of the servers in parallel, in an order that lets a later run go on. */
import type { Sql } from '../access/sql.js';
import type { Reading } from './estimate.js';
import { filesOn, pieceBytes, piecesOf, type Piece, type RelationFile, type SizedPiece } from './files.js';
import type { Inspection } from './inspection.js';
import type { Sweep } from './progress.js';
import type { Server } from './replay.js';

/** Every row may be looked at, so a statement of narrow rows is bound by the CPU, and must still end within its deadline. */
const piecesPerStatement = 16;

/** One pass over the files of all servers. */
export class FileSweep {
  /** A server that gives no answer is not asked again. */
  #servers: readonly Server[];
  /** The files that each server has. */
  readonly #paths = new Map<Server, ReadonlySet<string>>();

  constructor(
    private readonly inspection: Inspection,
    private readonly sql: Sql,
    private readonly reading: Reading,
  ) {
    this.#servers = inspection.servers;
  }

  has(server: Server, path: string): boolean {
    return this.#paths.get(server)?.has(path) === true;
  }

  keep(servers: readonly Server[]): void {
    this.#servers = this.#servers.filter((server) => servers.includes(server));
  }

  async ask<T>(work: (server: Server) => Promise<T>): Promise<Map<Server, T>> {
    const answers = await this.inspection.ask(this.#servers, { check: 'pages' }, work);
    this.keep([...answers.keys()]);
    return answers;
  }

  /** Each file is as long as on the server where it is longest. */
  async list(): Promise<RelationFile[]> {
    const sizes = new Map<string, number>();
    for (const [server, files] of await this.ask(async (one) => filesOn(this.sql, one))) {
      this.#paths.set(server, new Set(files.map(({ path }) => path)));
      for (const { path, bytes } of files) sizes.set(path, Math.max(bytes, sizes.get(path) ?? 0));
    }
    return [...sizes].map(([path, bytes]) => ({ path, bytes })).sort((a, b) => (a.path < b.path ? -1 : 1));
  }

  /**
   * Reads the suspects of earlier runs, and what those have not reached.
   *
   * @param read returns the suspects among its pieces
   */
  async run(
    files: readonly RelationFile[],
    position: Sweep,
    read: (pieces: readonly Piece[]) => Promise<readonly Piece[]>,
  ): Promise<void> {
    const { jobs } = this.inspection;
    const { after } = position;
    let left = 0;
    for (const { bytes } of piecesAfter(files, after)) left += bytes;
    jobs.estimate.expect({ [this.reading]: left });
    await this.again(position.suspects, read);
    await jobs.each(
      batchesOf(piecesAfter(files, after)),
      async (pieces) => {
        const bytes = pieces.reduce((sum, piece) => sum + piece.bytes, 0);
        return jobs.run({ [this.reading]: bytes }, async () => read(pieces));
      },
      (pieces, suspects) => {
        position.after = pieces.map(placeOf).at(-1);
        position.suspects.push(...suspects.map(placeOf));
      },
    );
  }

  /** @param reached gets the results in the order of `suspects` */
  async again<T, R>(
    suspects: readonly T[],
    read: (some: readonly T[]) => Promise<R>,
    reached?: (result: R) => void,
  ): Promise<void> {
    const { jobs } = this.inspection;
    await jobs.each(
      batchesOf(suspects),
      async (some) => jobs.run({ [this.reading]: some.length * pieceBytes }, async () => read(some)),
      (_, result) => reached?.(result),
    );
  }
}

export function comparePieces(one: Piece, other: Piece): number {
  if (one.path === other.path) return one.first - other.first;
  return one.path < other.path ? -1 : 1;
}

function placeOf({ path, first }: Piece): Piece {
  return { path, first };
}

/** One at a time: a terabyte has a million. */
function* piecesAfter(files: readonly RelationFile[], after: Piece | undefined): Generator<SizedPiece> {
  for (const file of files) yield* piecesOf(file).filter((one) => after === undefined || comparePieces(one, after) > 0);
}

function* batchesOf<T>(items: Iterable<T>): Generator<T[]> {
  let batch: T[] = [];
  for (const item of items) {
    batch.push(item);
    if (batch.length < piecesPerStatement) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}
