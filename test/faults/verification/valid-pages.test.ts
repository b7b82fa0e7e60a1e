import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { everyStandbyReplayed } from '../../support/missing-rows.js';
import { application, FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import type { Scripts } from '../scripts-on.js';
import { whole } from '../verify.js';
import { openCheckout, runVerify, type Verified } from './run-verify.js';
import { appendPages, hintCommitted, markDead, tamper } from './tamper.js';

const countsSql = `SELECT concat_ws(' ', (SELECT count(*) FROM account), (SELECT count(*) FROM invoice), (SELECT count(*) FROM single)) AS counts`;
const right = '1000 0 1';

describe("npm run verify, where one server has wrong hint bits and another relation's pages,", () => {
  let cluster: FaultCluster;
  let scripts: Scripts;
  let primary: FaultServer;
  let damaged: FaultServer;
  let sound: FaultServer;

  const value = async (server: FaultServer, text: string) =>
    String(Object.values((await server.query(text, [], application))[0] ?? {})[0]);
  const placesOf = ({ findings }: Verified) =>
    findings.map(({ check, server, relation }) => `${server} ${check} ${relation ?? ''}`).sort();
  /** @returns the id of the transaction. No reader has seen its end, so the pages have no hint bits for it. */
  const rolledBack = async (statements: string) => {
    const client = new pg.Client({ ...primary.endpoint, ...application });
    await client.connect();
    try {
      await client.query(`BEGIN; ${statements}`);
      const { rows } = await client.query<{ id: string }>('SELECT pg_current_xact_id()::text AS id');
      await client.query('ROLLBACK');
      return rows[0]?.id ?? '';
    } finally {
      await client.end();
    }
  };
  const switchTo = async (server: FaultServer) => {
    const { status, output } = await scripts.npm('switchover', server.container);
    expect(status, output).toBe(0);
    await whole(cluster, 60_000);
  };
  let toast: string;

  beforeAll(async () => {
    cluster = await FaultCluster.form(3, { settings: 'autovacuum = off' });
    await whole(cluster, 60_000);
    scripts = openCheckout(cluster);
    primary = await cluster.primary();
    [damaged, sound] = cluster.others(primary) as [FaultServer, FaultServer];
    const tables = `
      CREATE TABLE account AS SELECT generate_series(1, 1000) AS id; CREATE TABLE invoice (id int);
      CREATE TABLE donor AS SELECT generate_series(1, 5000) AS id; CREATE TABLE single AS SELECT -1 AS id;
      CREATE TABLE keyed (id int PRIMARY KEY, words tsvector); INSERT INTO keyed VALUES (1, 'a');
      CREATE INDEX by_words ON keyed USING gin (words);
      CREATE TABLE long (body text); ALTER TABLE long ALTER body SET STORAGE EXTERNAL;
      CREATE TABLE ghost ()`;
    await primary.query(tables, [], application);
    const xid = await rolledBack(`
      DELETE FROM account WHERE id <= 500; INSERT INTO invoice VALUES (1); INSERT INTO long VALUES (repeat('x', 5000))`);
    toast = await value(primary, "SELECT reltoastrelid::regclass FROM pg_class WHERE oid = 'long'::regclass");
    await primary.query('GRANT USAGE ON SCHEMA pg_toast TO app', [], { ...superuser, database: 'app' });
    const foreign = appendPages(await value(primary, "SELECT pg_relation_filepath('donor')"));
    await tamper(cluster, damaged, [
      ...['account', 'invoice', toast].map(
        (relation) => ({ relation, change: hintCommitted(xid), checksum: 'valid' }) as const,
      ),
      { relation: 'single', change: foreign, checksum: 'valid' },
      { relation: 'by_words', change: foreign, checksum: 'valid' },
      { relation: 'keyed_pkey', change: markDead, checksum: 'valid' },
    ]);
    expect(await value(damaged, countsSql)).toBe('500 1 4775');
  });
  saveLogsOfFailed('verification', () => cluster);
  afterAll(() => {
    scripts.close();
    cluster.remove();
  });

  it('names that standby and each relation, and does not overwrite the evidence', async () => {
    const result = await runVerify(scripts);
    expect([result.status, result.gaps]).toEqual([1, []]);
    expect(placesOf(result)).toEqual(
      [
        'contents public.single',
        'index public.by_words',
        'index public.keyed_pkey',
        `pages ${toast}`,
        'pages public.account',
        'pages public.invoice',
      ].map((place) => `${damaged.container} ${place}`),
    );
    expect(await value(damaged, countsSql)).toBe('500 1 4775');
  });

  it('spreads nothing when that server is the primary, and its advice keeps the right rows', async () => {
    await switchTo(damaged);
    const { status, stdout } = await scripts.npm('verify');
    expect(status, stdout).toBe(1);
    expect(stdout).toContain(`- ${damaged.container}: public.account in database app: wrong hint bits`);
    expect(stdout).toContain(
      `- ${sound.container}: public.single in database app: its pages differ from those of ${damaged.container}: the primary has 22 pages that it lacks`,
    );
    await everyStandbyReplayed(damaged, [primary, sound], 60_000);
    expect([await value(primary, countsSql), await value(sound, countsSql)]).toEqual([right, right]);

    const reinit = `npm run reinit -- ${damaged.container}`;
    expect(stdout.match(/(?<=^ {2})npm run (reinit|switchover).*$/gm)).toEqual([
      `npm run switchover -- ${primary.container}`,
      reinit,
    ]);
    expect(stdout).not.toContain(`npm run psql -- ${damaged.container}`);
    await switchTo(primary);
    const since = new Date();
    expect(await scripts.npm('reinit', damaged.container)).toMatchObject({ status: 0 });
    expect(await damaged.log(since)).toContain('the data is a new copy');
    await whole(cluster, 60_000);
    expect(await runVerify(scripts)).toMatchObject({ status: 0, findings: [], gaps: [] });
    expect(await value(damaged, countsSql)).toBe(right);
  });

  it('finds them in a catalog, and then runs no query in that database on the primary', async () => {
    const xid = await rolledBack('DROP TABLE ghost');
    await tamper(cluster, damaged, [{ relation: 'pg_class', change: hintCommitted(xid), checksum: 'valid' }]);
    const hasGhost = async (server: FaultServer) => value(server, "SELECT to_regclass('ghost') IS NOT NULL");
    expect(await hasGhost(damaged)).toBe('false');
    await switchTo(damaged);
    const result = await runVerify(scripts);
    expect(placesOf(result)).toEqual([`${damaged.container} pages pg_catalog.pg_class`]);
    expect(result.gaps.map(({ database }) => database)).toEqual(['app', 'app', 'app']);
    await everyStandbyReplayed(damaged, [sound], 60_000);
    expect(await hasGhost(sound)).toBe('true');
  });
});
