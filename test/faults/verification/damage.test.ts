import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { major } from '../../support/postgres-version.js';
import { application, FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import type { Scripts } from '../scripts-on.js';
import { start, stop } from '../verbs/containers.js';
import { whole } from '../verify.js';
import { openCheckout, runVerify, type Verified } from './run-verify.js';
import { fill, replace, tamper } from './tamper.js';

const inApp = { ...superuser, database: 'app' };
const filled = (name: string) =>
  `CREATE TABLE ${name} AS SELECT g AS id, 'line ' || lpad(g::text, 5, '0') AS line FROM generate_series(1, 5000) AS g`;

describe('npm run verify, after the files of one standby were changed,', () => {
  let cluster: FaultCluster;
  let scripts: Scripts;
  let primary: FaultServer;
  let damaged: FaultServer;
  let sound: FaultServer;
  let first: Verified;

  const checksOf = (relation: string) =>
    first.findings.filter((one) => one.relation === relation).map(({ check, server }) => `${check} ${server}`);
  /** Runs the commands that verify prints for a repair, and waits until the data is replaced. */
  const reinit = async (server: FaultServer, output: string) => {
    expect(output).toContain(`\n  npm run reinit -- ${server.container}\n`);
    const since = new Date();
    expect(await scripts.npm('reinit', server.container)).toMatchObject({ status: 0 });
    expect(await server.log(since)).toContain('the data is a new copy');
    await whole(cluster, 60_000);
  };

  beforeAll(async () => {
    cluster = await FaultCluster.form(3, { settings: "shared_buffers = '16MB'\nautovacuum = off" });
    await whole(cluster, 60_000);
    scripts = openCheckout(cluster);
    primary = await cluster.primary();
    [damaged, sound] = cluster.others(primary) as [FaultServer, FaultServer];
    const statements = [
      ...['changed', 'torn', 'indexed', 'mapped'].map(filled),
      'CREATE INDEX by_line ON indexed (line)',
      'CREATE INDEX by_hash ON indexed USING hash (id)',
      'CREATE TABLE long (body text)',
      'ALTER TABLE long ALTER body SET STORAGE EXTERNAL',
      "INSERT INTO long VALUES (repeat('x', 50000) || 'the end')",
      "CREATE SEQUENCE tickets; SELECT setval('tickets', 0x41424344)", // DCBA on disk
      'VACUUM FREEZE changed, torn, indexed, long, mapped',
      'DELETE FROM mapped WHERE id = 1',
    ];
    for (const statement of statements) await primary.query(statement, [], application);
    const toast = "SELECT reltoastrelid::regclass::text AS name FROM pg_class WHERE relname = 'long'";
    const [{ name }] = (await primary.query(toast, [], application)) as [{ name: string }];
    await primary.query('GRANT USAGE ON SCHEMA pg_toast TO app', [], inApp);
    await tamper(cluster, damaged, [
      { relation: 'changed', change: replace('line 04321', 'line XXXXX'), checksum: 'valid' },
      { relation: 'torn', change: replace('line 04321', 'line XXXXX'), checksum: 'wrong' },
      { relation: 'by_line', change: replace('line 00123', 'line 99999'), checksum: 'valid' },
      { relation: name, change: replace('the end', 'THE END'), checksum: 'valid' },
      // a garbage header has an LSN in the future, for which a base backup would skip the page
      { relation: 'by_hash', change: fill(8192, 64), checksum: 'wrong' },
      { relation: 'mapped', change: fill(24, 1, '_vm'), checksum: 'valid' },
      { relation: 'tickets', change: replace('DCBA', 'DCB0'), checksum: 'valid' },
    ]);
    first = await runVerify(scripts);
  });
  saveLogsOfFailed('verification', () => cluster);
  afterAll(() => {
    scripts.close();
    cluster.remove();
  });

  it('fails, and blames no other server', () => {
    expect(first.status).toBe(1);
    expect(new Set(first.findings.map(({ server }) => server))).toEqual(new Set([damaged.container]));
    expect(first.gaps).toEqual([]);
  });

  it('names the table and the row that was changed, and the servers that differ', async () => {
    const [row] = await primary.query<{ ctid: string }>('SELECT ctid FROM changed WHERE id = 4321', [], application);
    expect(first.findings.filter(({ relation }) => relation === 'public.changed')).toEqual([
      {
        check: 'contents',
        server: damaged.container,
        database: 'app',
        relation: 'public.changed',
        problem: `its rows differ from those of ${primary.container}, ${sound.container}: 1 changed`,
        row: row?.ctid,
      },
    ]);
  });

  it('finds a change in a TOAST value, and a sequence that would repeat values', () => {
    expect(checksOf('public.long')).toEqual([`contents ${damaged.container}`]);
    expect(checksOf('public.tickets')).toEqual([`contents ${damaged.container}`]);
  });

  it('finds the damaged page', () => {
    expect(checksOf('public.torn')).toEqual([`pages ${damaged.container}`, `table ${damaged.container}`]);
  });

  it('finds a page of garbage in an index that amcheck cannot read, and a wrong visibility map', () => {
    expect(checksOf('public.by_hash')).toEqual([`pages ${damaged.container}`]);
    expect(checksOf('public.mapped')).toEqual([`table ${damaged.container}`]);
  });

  it('finds the damaged index, whose table is sound', () => {
    expect(checksOf('public.by_line')).toEqual([`index ${damaged.container}`]);
    expect(checksOf('public.indexed')).toEqual([]);
  });

  it('makes the status unhealthy and a failover unsafe', async () => {
    const { status, stdout } = await scripts.npm('status');
    expect(status).toBe(1);
    expect(stdout).toMatch(new RegExp(`^Last verification: .* UTC, failed: 8 findings on ${damaged.container}$`, 'm'));
    expect(stdout).toContain(`- the last verification of the data failed: ${damaged.container}: public.`);
    expect(stdout).toContain('Failover safe now: no: the servers do not hold the same data');
  });

  it('follows a table that is renamed before its turn, though another one takes its name', async () => {
    const client = new pg.Client({ ...primary.endpoint, ...application });
    await client.connect();
    try {
      await client.query('BEGIN; LOCK TABLE changed');
      const running = runVerify(scripts);
      const waiting = async () => primary.query('SELECT FROM pg_locks WHERE NOT granted');
      await eventually('the check to wait for the lock', waiting, (rows) => rows.length > 0, 120_000, 50);
      await client.query('ALTER TABLE changed RENAME TO rotated; CREATE TABLE changed (LIKE rotated); COMMIT');
      const { findings } = await running;
      await client.query('DROP TABLE changed; ALTER TABLE rotated RENAME TO changed');
      expect(findings.filter(({ row }) => row !== undefined).map(({ relation }) => relation)).toContain(
        'public.rotated',
      );
    } finally {
      await client.end();
    }
    first = await runVerify(scripts);
  });

  it('keeps its findings while that standby is down', async () => {
    await stop(damaged).inject();
    try {
      const { status, findings, gaps } = await runVerify(scripts);
      expect(status).toBe(1);
      expect(findings).toEqual(first.findings);
      expect(gaps.map(({ server }) => server)).toEqual([damaged.container]);
    } finally {
      await start(damaged);
      await whole(cluster, 60_000);
    }
  });

  it('discards nothing when that server has become the primary, and says how to go back', async () => {
    const line = async (server: FaultServer) =>
      server.query('SELECT line FROM changed WHERE id = 4321', [], application);
    await primary.query('SELECT pgraft_transfer_leadership($1)', [damaged.id], superuser, 30_000);
    await whole(cluster, 60_000);
    const { status, stdout } = await scripts.npm('verify');
    expect(status).toBe(1);
    for (const { container } of [primary, sound]) {
      expect(stdout).toContain(
        `- ${container}: public.changed in database app: its rows differ from those of ${damaged.container}: 1 changed`,
      );
    }
    expect(stdout).toContain(`- ${primary.container}: public.tickets in database app: the sequence is at`);
    expect(stdout).not.toContain(`reinit -- ${primary.container}`);
    expect(stdout).toContain(`- ${primary.container}: public.torn in database app: the primary cannot read it`);
    expect([await line(damaged), await line(primary)]).toEqual([[{ line: 'line XXXXX' }], [{ line: 'line 04321' }]]);

    expect(stdout).toContain(`\n  npm run switchover -- ${primary.container}\n`);
    const switched = await scripts.npm('switchover', primary.container);
    expect(switched.status, switched.output).toBe(0);
    await whole(cluster, 60_000);
    await reinit(damaged, stdout);
    expect(await line(damaged)).toEqual([{ line: 'line 04321' }]);
  });

  it('passes after that repair, which makes the status healthy', async () => {
    expect((await scripts.npm('status')).status).toBe(1);
    expect(await runVerify(scripts)).toMatchObject({ status: 0, findings: [], gaps: [] });
    const { status, stdout } = await scripts.npm('status');
    expect(stdout).toMatch(/^Last verification: .* UTC, passed: 3 servers hold the same, intact data/m);
    expect(status, stdout).toBe(0);
  });

  it('finds damaged WAL, a missing segment, and segments that share a file', async () => {
    const names: string[] = [];
    for (const table of ['one', 'two', 'three']) {
      await primary.query(filled(table), [], application);
      const [row] = await primary.query<{ name: string }>('SELECT pg_walfile_name(pg_switch_wal()) AS name');
      names.push(`${major}/main/pg_wal/${row?.name ?? ''}`);
    }
    const [, middle = ''] = names;
    await primary.query('CHECKPOINT');
    const replayed = async () =>
      Promise.all([damaged, sound].map(async (one) => one.query('TABLE three LIMIT 1', [], application)));
    await eventually('the standbys to replay it', replayed, () => true, 30_000);
    await damaged.exec('dd', 'if=/dev/zero', `of=${middle}`, 'bs=1', 'seek=100000', 'count=100', 'conv=notrunc');
    await sound.exec('rm', middle);
    await primary.exec('ln', middle, `${middle}.partial`);
    const { status, findings } = await runVerify(scripts);
    expect(status).toBe(1);
    expect(findings.map(({ server, problem }) => `${server}: ${problem}`)).toEqual([
      expect.stringContaining(`${primary.container}: WAL segments share a file`),
      expect.stringContaining(`${damaged.container}: could not read WAL at `),
      `${sound.container}: WAL segment ${middle.slice(-24)} is missing`,
    ]);
  });
});
