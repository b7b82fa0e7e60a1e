/** A client that writes as much WAL as the primary takes: a table is filled and emptied, again and again. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Endpoint } from '../../cluster/endpoints.js';
import { connectPrimary, type Login, type Session } from './primary-connection.js';
import { SessionLoop } from './session-loop.js';

export interface BulkLoadOptions {
  readonly endpoints: readonly Endpoint[];
  readonly login: Login;
  /** Rows of about 1 kB each that a statement writes. @default 50000 */
  readonly rows?: number;
  /** Milliseconds between two statements. @default 0 */
  readonly pause?: number;
  /** Megabytes of WAL a second at most. @default - as fast as the primary takes them */
  readonly rate?: number | undefined;
}

/** A statement of 50 MB takes seconds on a machine with much to do. */
const patience = { connect: 2_000, statement: 60_000 };

const makeTable = 'CREATE TABLE IF NOT EXISTS bulk (line text)';
const fill = 'INSERT INTO bulk SELECT repeat(md5(g::text), 30) FROM generate_series(1, $1::int) AS g';
const position = "SELECT (pg_current_wal_lsn() - '0/0')::float8 AS bytes";

export class BulkLoad {
  /** How often the table was filled and emptied. */
  turns = 0;
  /** Bytes of WAL that the primary had in these turns, its other clients' too, and the milliseconds that they took. */
  readonly written = { bytes: 0, milliseconds: 0 };
  readonly #loop: SessionLoop;
  readonly #rate: number;

  constructor({ endpoints, login, rows = 50_000, pause = 0, rate = Infinity }: BulkLoadOptions) {
    this.#rate = rate;
    this.#loop = new SessionLoop({
      open: async (first) => connectPrimary(endpoints, login, { patience, first }),
      work: async (session) => this.#fillAndEmpty(session, rows),
      pause,
    });
  }

  /** Hang up, whatever is under way. */
  async end(): Promise<void> {
    await this.#loop.end();
  }

  async #fillAndEmpty({ client }: Session, rows: number): Promise<void> {
    const bytes = async () => (await client.query<{ bytes: number }>(position)).rows[0]?.bytes ?? 0;
    await client.query(makeTable);
    const begun = performance.now();
    const before = await bytes();
    await client.query(fill, [rows]);
    await client.query('TRUNCATE bulk');
    const written = (await bytes()) - before;
    await sleep(Math.max(0, written / 1000 / this.#rate - (performance.now() - begun)));
    this.written.bytes += written;
    this.written.milliseconds += performance.now() - begun;
    this.turns += 1;
  }
}
