/** The commands that move the primary, beside migrations at a server's own port. */
import pg from 'pg';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { lineReport } from '../../scripts/lib/report.js';
import { switchover } from '../../scripts/operations/leader/switchover.js';
import { eventually, wide } from '../support/eventually.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { openScripts, type Scripts } from './scripts-on.js';
import { whole } from './verify.js';

let cluster: FaultCluster;
let scripts: Scripts;
let primary: FaultServer;
const sessions: pg.Client[] = [];

async function session(name: string, statement: string): Promise<pg.Client> {
  const client = new pg.Client({ host: '127.0.0.1', port: primary.port, ...application, application_name: name });
  sessions.push(client.on('error', () => undefined));
  await client.connect();
  await client.query(statement);
  return client;
}

/** The build waits for the transaction of `writer`. `outcome` is "done" or its error. */
async function beginBuild(index: string): Promise<{ writer: pg.Client; outcome: Promise<string> }> {
  const writer = await session('writer', 'begin; insert into orders values (1)');
  const builder = await session('builder', 'select');
  const outcome = builder.query(`create index concurrently ${index} on orders (id)`).then(() => 'done', String);
  const builds = async () => primary.query('select from pg_stat_progress_create_index');
  await eventually('the build', builds, (rows) => rows.length > 0, wide);
  return { writer, outcome };
}

beforeAll(async () => {
  cluster = await FaultCluster.form(3);
  scripts = openScripts(cluster);
  primary = await cluster.primary();
  await session('setup', 'create table orders (id int); create materialized view totals as select 1');
});
saveLogsOfFailed('migrations', () => cluster);
beforeEach(async () => {
  await whole(cluster, wide);
  primary = await cluster.primary();
});
afterEach(async () => {
  await Promise.all(sessions.splice(0).map(async (client) => client.end()));
});
afterAll(() => {
  scripts.close();
  cluster.remove();
});

it('a switchover waits for a migration and an index, but not for a temporary table or a refresh', async () => {
  await session('report', 'begin; create temp table scratch (id int primary key); refresh materialized view totals');
  const migration = await session('liquibase', 'begin; create table invoices ()');
  const { writer, outcome } = await beginBuild('first');
  const lines: string[] = [];
  const switched = switchover(scripts.live, { report: lineReport((line) => void lines.push(line)) });
  const said = () => lines.join('\n');
  await eventually('its wait', said, (text) => /\(liquibase\).*\(builder\) builds an index/.test(text), wide);
  await migration.query('commit');
  await writer.query('commit');
  expect(await outcome).toBe('done');
  expect((await switched).from.id).toBe(primary.id);
  expect(said()).not.toContain('(report)');
  const kept =
    "select to_regclass('invoices')::text as made, indisvalid from pg_index where indexrelid = 'first'::regclass";
  expect(await (await cluster.primary()).query(kept, [], application)).toEqual([
    { made: 'invoices', indisvalid: true },
  ]);
});

it('npm run switchover refuses and names them, and with --force it names what it ends', async () => {
  const migration = await session('liquibase', "begin; comment on materialized view totals is 'hunter2'");
  const { outcome } = await beginBuild('second');
  const refused = await scripts.npm('switchover');
  expect(refused.status, refused.output).toBe(1);
  expect(refused.stderr).toMatch(/app \(liquibase\) changes the schema in database app for \d+ s, process \d+/);
  expect(refused.stderr).toMatch(/app \(builder\) builds an index.*nothing was changed.* -- --force/);
  expect(refused.output).not.toMatch(/hunter2|\(writer\)/);
  expect(await cluster.primary()).toBe(primary);
  await migration.query('select');

  const forced = await scripts.npm('switchover', '--force');
  expect(forced.status, forced.output).toBe(0);
  expect(forced.output).toContain('ended by --force: app (liquibase) changes the schema');
  expect(forced.output).toContain('ended by --force: app (builder) builds an index');
  expect(await outcome).not.toBe('done');
  expect(await cluster.primary()).not.toBe(primary);
});

it('the transfer that the servers use themselves does not wait', async () => {
  const migration = await session('liquibase', 'begin; grant select on orders to public');
  await primary.query('select pgraft_transfer_leadership()', [], undefined, wide);
  await eventually(
    'another primary',
    async () => (await cluster.primary()).id,
    (id) => id !== primary.id,
    wide,
  );
  await expect(migration.query('commit')).rejects.toThrow();
});
