/**
 * Old rows that are updated and deleted under an invariant, and tables that are left alone for long. A server that missed a change
 * gets the whole page with the next change to it, so only a table that nobody writes to keeps the evidence.
 */
import { connectPrimary, type Session } from '../../support/primary-connection.js';
import { SessionLoop } from '../../support/session-loop.js';
import { application, type FaultCluster } from '../fault-cluster.js';
import { unhurried } from '../verify.js';
import { contentQuery, idsFrom, type Content, type Expected } from './contents.js';
import { onPrimary } from './on-primary.js';

const accounts = 10_000;
/** Entries that are kept; older ones are settled into their accounts. */
const openEntries = 500;
const shelves = 8;
const shelfRows = 1_000;
/** Left alone, but for deletions that are taken back. */
export const reprieved = { name: 'reprieved', rows: shelfRows };
/** Milliseconds between two transfers. */
const pace = 20;
const patience = { connect: 2_000, statement: 5_000 };

const makeAccounts = `
  CREATE TABLE IF NOT EXISTS account AS
    SELECT id, 0::bigint AS balance, 0::bigint AS settled, md5(id::text) AS owner FROM generate_series(1, ${accounts}) AS id;
  CREATE UNIQUE INDEX IF NOT EXISTS account_id ON account (id);
  CREATE TABLE IF NOT EXISTS entry (id bigserial PRIMARY KEY, account int, amount int)`;

const transfer = `
  WITH wanted (account, amount) AS (VALUES ($1::int, -$3::int), ($2::int, $3::int)),
       moved AS (UPDATE account SET balance = balance + amount FROM wanted WHERE id = wanted.account)
  INSERT INTO entry (account, amount) SELECT * FROM wanted`;

const settle = `
  WITH gone AS (DELETE FROM entry WHERE id IN (SELECT id FROM entry ORDER BY id DESC OFFSET ${openEntries}) RETURNING *)
  UPDATE account SET settled = settled + amount
  FROM (SELECT account, sum(amount) AS amount FROM gone GROUP BY 1) AS sums WHERE id = sums.account`;

const reopen = 'WITH gone AS (DELETE FROM account WHERE id = $1 RETURNING *) INSERT INTO account SELECT * FROM gone';

const balances = `
  SELECT format('%s rows, balances of %s, %s unlike their entries',
           count(*), sum(balance), count(*) FILTER (WHERE balance <> settled + coalesce(open, 0))) AS content
  FROM account LEFT JOIN (SELECT account AS id, sum(amount) AS open FROM entry GROUP BY 1) AS entries USING (id)`;
const balanced = `${accounts} rows, balances of 0, 0 unlike their entries`;

export class Ledger {
  /** Acknowledged ones. */
  transfers = 0;
  /** The content of each table that is left alone. */
  readonly #untouched = new Map<string, string>();
  readonly #archived = new Map<string, string>();
  #restocked = 0;
  #loop: SessionLoop | undefined;

  private constructor(private readonly cluster: FaultCluster) {}

  static async open(cluster: FaultCluster): Promise<Ledger> {
    const ledger = new Ledger(cluster);
    const names = ['founding', reprieved.name, ...Array.from({ length: shelves }, (_, index) => `shelf_${index}`)];
    const made = names.map(
      (name) => `CREATE TABLE IF NOT EXISTS ${name} WITH (autovacuum_enabled = off) AS ${shelfIds(0)}`,
    );
    await onPrimary(cluster, [makeAccounts, ...made]);
    for (const name of names) ledger.#untouched.set(name, shelfContent(0));
    ledger.#loop = new SessionLoop({
      open: async (first) => ledger.#connect(first),
      work: async (session) => ledger.#book(session),
      pause: pace,
      retry: unhurried,
    });
    return ledger;
  }

  /** @param withArchived these grow to millions of rows, and keep their evidence until an audit reads them */
  expected(withArchived: boolean): Expected[] {
    const tables = [...this.#untouched, ...(withArchived ? this.#archived : [])];
    return [
      { name: 'account', query: balances, content: balanced },
      ...tables.map(([name, content]) => ({ name, query: contentQuery(name), content })),
    ];
  }

  /** Replace every row of the shelf that was left alone for the longest time. */
  async restock(): Promise<void> {
    const version = ++this.#restocked;
    const name = `shelf_${version % shelves}`;
    await onPrimary(this.cluster, [
      `VACUUM ${name}`,
      `LOCK ${name} IN EXCLUSIVE MODE;
       UPDATE ${name} SET id = id % ${shelfRows} + ${version * shelfRows};
       DELETE FROM ${name} WHERE id % 2 = 0;
       INSERT INTO ${name} SELECT * FROM (${shelfIds(version)}) AS ids WHERE id % 2 = 0`,
    ]);
    this.#untouched.set(name, shelfContent(version));
  }

  /** Keep a table with a column `id` under another name, and hold all servers to its present content from now on. */
  async archive(table: string): Promise<void> {
    const name = `${table}_${this.#archived.size}`;
    const rename = `ALTER TABLE IF EXISTS ${table} RENAME TO ${name}`;
    const [row] = await onPrimary<Pick<Content, 'content'>>(this.cluster, [rename, contentQuery(name)]);
    this.#archived.set(name, row?.content ?? '');
  }

  async end(): Promise<void> {
    await this.#loop?.end();
  }

  async #connect(first: number): Promise<Session> {
    // A statement of an abandoned session may still run, and READ COMMITTED would skip an account that it reopens.
    const session = await connectPrimary(this.cluster.endpoints, application, { patience, first });
    await session.client.query("SET default_transaction_isolation = 'repeatable read'").catch((error: unknown) => {
      session.destroy();
      throw error;
    });
    return session;
  }

  async #book({ client }: Session): Promise<void> {
    // strides that are prime to the number of accounts, so that old pages are visited all over the table
    const from = (this.transfers * 7_919) % accounts;
    const to = (from + 1 + ((this.transfers * 31) % (accounts - 1))) % accounts;
    await client.query(transfer, [from + 1, to + 1, 1 + (this.transfers % 100)]);
    this.transfers += 1;
    if (this.transfers % 10 === 0) await client.query(reopen, [to + 1]);
    if (this.transfers % 50 === 0) await client.query(settle);
  }
}

function shelfIds(version: number): string {
  return `SELECT generate_series(${version * shelfRows}, ${(version + 1) * shelfRows - 1}) AS id`;
}

function shelfContent(version: number): string {
  return idsFrom(version * shelfRows, shelfRows);
}
