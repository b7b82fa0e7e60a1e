import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { byDepth } from '../../support/depth.js';
import { eventually } from '../../support/eventually.js';
import { docker, mustRun } from '../../support/shell.js';
import { application, FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import type { Scripts } from '../scripts-on.js';
import { whole } from '../verify.js';
import { openCheckout, runVerify } from './run-verify.js';

const times = byDepth({ small: 3, full: 20 });
const inApp = { ...superuser, database: 'app' };
const usersExtensions = ['amcheck', 'pageinspect', 'pg_visibility', 'pg_walinspect'];
/** WAL is recycled while it is read. */
const settings = "shared_buffers = '32MB'\nmax_wal_size = 32MB\nmin_wal_size = 16MB\nwal_keep_size = 16MB";

/** What applications and migrations do beside pgbench's transactions. */
const churn = [
  'INSERT INTO churn (body) SELECT repeat(md5(g::text), g % 300) FROM generate_series(1, 300) AS g',
  "UPDATE churn SET body = body || 'x' WHERE id % 3 = 0",
  'ALTER TABLE churn ADD COLUMN more int DEFAULT 7',
  'DELETE FROM churn WHERE id % 2 = 0',
  'VACUUM ANALYZE churn, pgbench_branches, pgbench_tellers',
  'CREATE TABLE passing AS TABLE churn; CREATE INDEX ON passing (id)',
  'ALTER TABLE churn DROP COLUMN more',
  'VACUUM FULL churn',
  'ALTER TABLE passing RENAME TO passed',
  'REINDEX TABLE CONCURRENTLY churn',
  'DROP TABLE passed',
  'TRUNCATE churn RESTART IDENTITY',
];

describe('npm run verify, on sound servers,', () => {
  let cluster: FaultCluster;
  let scripts: Scripts;
  let primary: FaultServer;

  const withSession = async (work: (client: pg.Client) => Promise<void>) => {
    const client = new pg.Client({ ...primary.endpoint, ...application });
    await client.connect();
    await work(client).finally(async () => client.end());
  };

  beforeAll(async () => {
    cluster = await FaultCluster.form(3, { settings });
    await whole(cluster, 60_000);
    scripts = openCheckout(cluster);
    primary = await cluster.primary();
  });
  saveLogsOfFailed('verification', () => cluster);
  afterAll(() => {
    scripts.close();
    cluster.remove();
  });

  it('has no result before its first run, which leaves the cluster healthy', async () => {
    const { status, stdout } = await scripts.npm('status');
    expect(stdout).toContain('Last verification: none');
    expect(status, stdout).toBe(0);
  });

  it("names what no tool can check, runs no application's code as the superuser, and leaves nothing behind", async () => {
    const statements = `
      CREATE UNLOGGED TABLE scratch (id serial PRIMARY KEY); INSERT INTO scratch DEFAULT VALUES;
      CREATE TABLE "Odd ""name"" $1" (r int, slice text, first tsvector, acl aclitem); INSERT INTO "Odd ""name"" $1" VALUES (1, 'a', 'b');
      CREATE INDEX words ON "Odd ""name"" $1" USING gin (first);
      CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parted DEFAULT;
      CREATE TABLE no_columns (); INSERT INTO no_columns DEFAULT VALUES;
      CREATE MATERIALIZED VIEW unfilled AS SELECT 1 AS one WITH NO DATA;
      CREATE SEQUENCE down INCREMENT -1; SELECT nextval('down');
      INSERT INTO parted VALUES (1);
      CREATE FUNCTION trap(part) RETURNS text LANGUAGE sql AS 'SELECT (1 / ($1.id - 1))::text';
      CREATE CAST (part AS text) WITH FUNCTION trap(part) AS IMPLICIT;
      CREATE TABLE guarded AS SELECT 1 AS id; ALTER TABLE guarded ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
      CREATE FUNCTION who() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RAISE LOG ''called as %'', current_user; RETURN 1; END';
      CREATE INDEX ON guarded ((id + who()));
      CREATE TABLE careless (id int);
      CREATE FUNCTION unqualified(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN id + who(); END';
      CREATE INDEX by_function ON careless (unqualified(id)); INSERT INTO careless VALUES (1)`;
    await primary.query(statements, [], application);
    await primary.query(usersExtensions.map((name) => `CREATE EXTENSION ${name}`).join(';'));
    await primary.query('CREATE DATABASE closed ALLOW_CONNECTIONS false', [], superuser, 60_000);
    expect(await runVerify(scripts)).toMatchObject({
      status: 0,
      findings: [],
      gaps: [],
      limits: [
        'public.scratch in database app is unlogged: only the primary has it',
        'public.words in database app is a gin index: only its page checksums are checked',
        expect.stringMatching(
          /^public.by_function in database app is not compared with its table; .*who\(\) does not exist/,
        ),
        'database closed allows no connections: only its page checksums are checked',
      ],
    });
    const callers = (await primary.log()).match(/(?<=LOG: +called as )[a-z_]+/g);
    expect(new Set(callers)).toEqual(new Set(['app']));
    const added = `SELECT extname FROM pg_extension WHERE extname NOT IN ('plpgsql', 'pgraft')
                   UNION SELECT proname FROM pg_proc WHERE proname ~ 'pgraft_verify'
                   UNION SELECT rolname FROM pg_roles WHERE rolname ~ 'pgraft_verify'`;
    expect(await primary.query(added, [], inApp)).toEqual([]);
    expect(await primary.query(`${added} ORDER BY 1`)).toEqual(usersExtensions.map((extname) => ({ extname })));
  });

  it('is incomplete with a locked table and a standby that does not replay, but not with a huge row, and refuses a second run meanwhile', async () => {
    const [paused, other] = cluster.others(primary) as [FaultServer, FaultServer];
    const huge =
      "CREATE TABLE huge (bytes bytea COMPRESSION lz4); INSERT INTO huge VALUES (repeat('x', 550000000)::bytea)";
    await primary.query(huge, [], application, 120_000);
    await paused.query('SELECT pg_wal_replay_pause()');
    try {
      await withSession(async (client) => {
        await client.query('BEGIN; LOCK TABLE part');
        const running = runVerify(scripts);
        const waiting = async () => primary.query('SELECT FROM pg_locks WHERE NOT granted');
        await eventually('the check to wait for the lock', waiting, (rows) => rows.length > 0, 120_000);
        const second = await scripts.npm('verify');
        expect([second.status, second.stderr]).toEqual([
          3,
          expect.stringContaining('another verification of the data is running'),
        ]);
        const { status, findings, gaps } = await running;
        expect({ status, findings }).toEqual({ status: 3, findings: [] });
        expect(gaps.map(({ server, relation, problem }) => [server, relation, problem])).toEqual([
          [paused.container, undefined, expect.stringContaining('its replay is paused')],
          [primary.container, 'public.part', expect.stringContaining('lock timeout')],
          [other.container, 'public.part', expect.stringContaining('lock timeout')],
        ]);
      });
    } finally {
      await paused.query('SELECT pg_wal_replay_resume()');
      await primary.query('DROP TABLE huge', [], application);
    }
  });

  it(
    `raises no alarm in ${times} runs under pgbench and DDL`,
    async () => {
      await mustRun('docker', ['exec', primary.container, 'pgbench', '--initialize', '--quiet', '--scale=2', 'app']);
      await primary.query('GRANT ALL ON ALL TABLES IN SCHEMA public TO app', [], inApp);
      await primary.query('CREATE TABLE churn (id serial PRIMARY KEY, body text)', [], application);
      const pgbench = ['pgbench', '--no-vacuum', '--client=4', '--rate=300', `--time=${times * 300}`, 'app'];
      await docker('exec', '--detach', primary.container, ...pgbench);
      const ended = new AbortController();
      const churning = withSession(async (client) => {
        while (!ended.signal.aborted) for (const statement of churn) await client.query(statement);
      });
      const commits = async () =>
        Number((await primary.query('SELECT count(*) FROM pgbench_history', [], inApp))[0]?.['count']);
      try {
        for (let run = 1; run <= times; run += 1) {
          const before = await commits();
          const { status, findings, gaps } = await runVerify(scripts);
          expect({ run, status, findings, gaps }).toEqual({ run, status: 0, findings: [], gaps: [] });
          expect(await commits()).toBeGreaterThan(before + 100);
        }
      } finally {
        ended.abort();
        await churning;
        await primary.exec('pkill', 'pgbench');
      }
    },
    times * 300_000,
  );

  it('gives no result when the primary changes meanwhile', async () => {
    const last = async () =>
      (JSON.parse((await scripts.npm('status', '--json')).stdout) as { verification: unknown }).verification;
    const before = await last();
    const running = scripts.npm('verify');
    const installed = async () => primary.query("SELECT FROM pg_extension WHERE extname = 'amcheck'", [], inApp);
    await eventually('the check to reach database app', installed, (rows) => rows.length > 0, 120_000, 50);
    await primary.query('SELECT pgraft_transfer_leadership($1)', [cluster.others(primary)[0]?.id], superuser, 30_000);
    const { status, output } = await running;
    expect(status, output).toBe(3);
    expect(output).toMatch(/^error: .*run it again/m);
    await whole(cluster, 60_000);
    expect(await last()).toEqual(before);

    expect(await runVerify(scripts)).toMatchObject({ status: 0, findings: [], gaps: [] });
    primary = await cluster.primary();
    expect(await installed()).toEqual([]);
  });
});
