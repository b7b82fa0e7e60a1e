/**
 * A table that is larger than the buffers, and has the same rows and sum after every commit. So its pages on a disk are of many
 * moments, and any other answer of any server, however far behind, shows a state that never existed.
 */
import { connectPrimary, openSession, type Session } from '../../support/primary-connection.js';
import { SessionLoop } from '../../support/session-loop.js';
import { application, type FaultCluster, type FaultServer } from '../fault-cluster.js';
import { unhurried } from '../verify.js';
import type { Content, Expected } from './contents.js';
import { onPrimary } from './on-primary.js';

const pages = 3_000;
const rowsOfPage = 4;
const rows = pages * rowsOfPage;
/** Milliseconds. A session reads less and less often, since each read takes the whole table. */
const pace = { transfer: 200, login: 100, firstReads: 200, lastReads: 5_000 };
const patience = { connect: 5_000, statement: 15_000 };

/** Its pages are nearly empty, so their images take little WAL, and each read prunes the old versions of rows. */
const makeTable = `
  CREATE TABLE IF NOT EXISTS share WITH (fillfactor = 10, parallel_workers = 0, autovacuum_enabled = off) AS
    SELECT id, 0 AS amount, repeat('x', 150) AS filler FROM generate_series(0, ${rows - 1}) AS id;
  CREATE UNIQUE INDEX IF NOT EXISTS share_id ON share (id)`;

const transfer = 'UPDATE share SET amount = amount + CASE id WHEN $1 THEN 1 ELSE -1 END WHERE id IN ($1, $2)';

export const constantSum: Expected = {
  name: 'share',
  query: "SELECT format('%s rows with a sum of %s', count(*), sum(amount)) AS content FROM share",
  content: `${rows} rows with a sum of 0`,
};

/**
 * Statements that change a third of the pages, in rows that no transfer locks. Reads by the index then prune the old versions, and
 * push the pages out of the buffers.
 *
 * @param turn chooses the pages: the replay of an earlier change would put an old image over a page that is too new
 */
export function changePages(turn: number): string[] {
  const readAll = 'SELECT sum(amount) FROM share WHERE id >= 0';
  return [
    `UPDATE share SET amount = amount + CASE WHEN id < ${rows / 2} THEN 1 ELSE -1 END
     WHERE id % ${3 * rowsOfPage} = ${(turn % 3) * rowsOfPage}`,
    'SET enable_seqscan = off; SET enable_bitmapscan = off',
    readAll,
    readAll,
  ];
}

interface Readings {
  answered: number;
  /** A sentence for each wrong answer. */
  readonly wrong: string[];
}

export class ConstantSum {
  #readings: Readings = { answered: 0, wrong: [] };
  #transfers = 0;
  readonly #loops: readonly SessionLoop[];

  private constructor({ endpoints, servers }: FaultCluster) {
    const transfers = new SessionLoop({
      open: async (first) => connectPrimary(endpoints, application, { patience, first }),
      work: async (session) => this.#transfer(session),
      pause: pace.transfer,
      retry: unhurried,
    });
    this.#loops = [transfers, ...servers.map((server) => this.#reader(server))];
  }

  static async open(cluster: FaultCluster): Promise<ConstantSum> {
    const isLarger = "SELECT WHERE pg_relation_size('share') > pg_size_bytes(current_setting('shared_buffers'))";
    const larger = await onPrimary(cluster, [makeTable, isLarger]);
    if (larger.length === 0) throw new Error('the table share fits into shared_buffers: give it more pages');
    return new ConstantSum(cluster);
  }

  /** Those since the last call. */
  takeReadings(): Readings {
    const readings = this.#readings;
    this.#readings = { answered: 0, wrong: [] };
    return readings;
  }

  async end(): Promise<void> {
    await Promise.all(this.#loops.map(async (loop) => loop.end()));
  }

  async #transfer({ client }: Session): Promise<void> {
    // a stride that is prime to the number of pages
    const page = (++this.#transfers * 7_919) % pages;
    const ids = [page, (page + pages / 2) % pages].map((number) => number * rowsOfPage + 1);
    await client.query(transfer, ids);
  }

  #reader({ name, endpoint }: FaultServer): SessionLoop {
    let login = 0;
    let due = 0;
    const open = async () => {
      const session = await openSession(endpoint, application, { patience });
      due = login = performance.now();
      // the next read fails then, and must not keep the next login waiting
      session.client.connection.stream.once('close', () => (due = 0));
      return session;
    };
    const work = async ({ client }: Session) => {
      const sent = performance.now();
      if (sent < due) return;
      due = sent + Math.min(2 * (sent - login), pace.lastReads);
      const content = (await client.query<Content>(constantSum.query)).rows[0]?.content ?? 'nothing';
      this.#readings.answered += 1;
      if (content === constantSum.content) return;
      const when = `${new Date().toISOString()}, ${Math.round(sent - login)} ms after the login`;
      this.#readings.wrong.push(`${name} showed ${content}, instead of ${constantSum.content} (${when})`);
    };
    return new SessionLoop({ open, work, pause: pace.firstReads, retry: pace.login });
  }
}
