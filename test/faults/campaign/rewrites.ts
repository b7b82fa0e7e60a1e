/**
 * Index builds, rewrites of a table, and new tables. The first two write their files before their WAL is flushed. If a crash loses that
 * WAL and the next primary uses the file's number again, a new table has the old file's rows on one server (R26).
 */
import { connectPrimary, type Session } from '../../support/primary-connection.js';
import { SessionLoop } from '../../support/session-loop.js';
import { application, type FaultCluster } from '../fault-cluster.js';
import { contentQuery, idsFrom, type Expected } from './contents.js';
import { onPrimary } from './on-primary.js';
import type { SideLoad } from './side-loads.js';

const rows = 2_000;
/** Milliseconds between two statements, and after an error: it shall be among a new primary's first clients. */
const pace = 300;
const patience = { connect: 2_000, statement: 10_000 };

const makeTable = `
  CREATE TABLE IF NOT EXISTS rewritten AS SELECT id, md5(id::text) AS code FROM generate_series(1, ${rows}) AS id;
  CREATE INDEX IF NOT EXISTS rewritten_id ON rewritten (id);
  CREATE INDEX IF NOT EXISTS rewritten_code ON rewritten (code)`;

/** A reader sees the same rows and both indexes at any moment. It would not during a rewrite by ALTER TABLE. */
const rewrites = [
  'CLUSTER rewritten USING rewritten_code',
  'DROP INDEX rewritten_code; CREATE INDEX rewritten_code ON rewritten (code)',
  'CLUSTER rewritten USING rewritten_id',
  'REINDEX TABLE rewritten',
  'VACUUM FULL rewritten',
];

/** OFFSET keeps the planner from joining: each row is looked up. */
const byIndex = `
  generate_series(1, ${rows}) AS wanted, LATERAL (SELECT id FROM rewritten WHERE code = md5(wanted::text) OFFSET 0) AS found`;

export class Rewrites {
  /** Statements that were sent, answered or not. */
  #sent = 0;
  /** The new tables of this round by their numbers, and whether each was acknowledged. */
  readonly #tables = new Map<number, boolean>();

  private constructor(private readonly cluster: FaultCluster) {}

  static async open(cluster: FaultCluster): Promise<Rewrites> {
    await onPrimary(cluster, [makeTable]);
    return new Rewrites(cluster);
  }

  /** Drops the new tables of the round before, which have been judged. */
  async begin(rewritten: () => void): Promise<SideLoad> {
    const names = [...this.#tables.keys()].map(nameOf);
    this.#tables.clear();
    if (names.length > 0) await onPrimary(this.cluster, [`DROP TABLE IF EXISTS ${names.join(', ')}`]);
    return new SessionLoop({
      open: async (first) => connectPrimary(this.cluster.endpoints, application, { patience, first }),
      work: async (session) => this.#sendNext(session, rewritten),
      pause: pace,
      retry: pace,
    });
  }

  expected(): Expected[] {
    const made = [...this.#tables].flatMap(([number, isAcknowledged]) => (isAcknowledged ? [number] : []));
    return [
      { name: 'rewritten', query: contentQuery('rewritten'), content: idsFrom(1, rows) },
      { name: 'rewritten (by its index)', query: contentQuery(byIndex), content: idsFrom(1, rows) },
      ...made.map((number) => ({
        name: nameOf(number),
        query: contentQuery(nameOf(number)),
        content: idsFrom(number, 1),
      })),
    ];
  }

  /** In turn, so that a new table follows a rewrite that a crash has interrupted. */
  async #sendNext({ client }: Session, rewritten: () => void): Promise<void> {
    const number = ++this.#sent;
    if (number % 2 === 0) {
      await client.query(rewrites[(number / 2) % rewrites.length] as string);
      rewritten();
      return;
    }
    this.#tables.set(number, false);
    await client.query(`CREATE TABLE ${nameOf(number)} AS SELECT ${number} AS id`);
    this.#tables.set(number, true);
  }
}

function nameOf(number: number): string {
  return `new_${number}`;
}
