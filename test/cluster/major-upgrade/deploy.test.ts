/** One line takes a cluster with every feature from PostgreSQL 17 to 18. The tests follow each other. */
import { readFileSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ClusterProject } from '../../support/cluster-project.js';
import { eventually } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { docker } from '../../support/shell.js';
import { Writers } from '../../support/writers.js';
import { addLayer, imageOf } from './layer.js';
import { deployDeadline, servers } from './rolled-cluster.js';

vi.setConfig({ testTimeout: deployDeadline, hookTimeout: 4 * deployDeadline });

const context = {
  ...{ backup: true, tls: true, pooler: true, exporter: true, logicalReplication: true },
  roles: { shop: {} },
  databases: { shop: { owner: 'shop', extensions: ['pg_trgm'] } },
  postgresSettings: { work_mem: '7MB' },
};

/** Unicode 16 has given this letter a lower case. */
const letter = 'chr(42955)';

const schema = `
  set role shop;
  create table written (id bigint generated always as identity primary key, client int,
    version text default current_setting('server_version_num'));
  create table words (word text, body text);
  insert into words select 'w' || n, repeat(md5(n::text), 200) from generate_series(1, 2000) n;
  insert into words values (${letter}, '');
  create index words_lower on words (lower(word));
  create index words_trigram on words using gin (word gin_trgm_ops);
  create index words_open on words (word) where body = 'open';
  create table rooms (name text, exclude (lower(name) with =));
  create statistics words_both on word, body from words;
  create table outside (client int);
  create unlogged table scratch (id int primary key);
  create materialized view lengths as select length(body) from words;
  select lo_from_bytea(4711, 'large');
  analyze`;

let project: ClusterProject;
let urls: { write: string; read: string; session: string };
let before: { raftKey: string; archive: string; system: string; rows: number };

async function must(script: string, ...args: string[]): Promise<string> {
  const { status, stdout, output } = await project.npm(script, ...args);
  expect(status, output).toBe(0);
  return stdout.trim();
}

const inShop = async (text: string) => project.sqlAtPrimary(text, 'shop');
const system = async () => inShop('select system_identifier from pg_control_system()');
const raftKey = async () => docker('exec', project.container('primary'), 'pgraft-node', 'secret', 'raft');
const archives = () => JSON.parse(readFileSync(project.file('backups.json'), 'utf8')) as { name: string }[];

/** It follows the primary through the session address. @returns its container */
async function beginConsumer(): Promise<string> {
  const name = project.container('consumer');
  const password = await docker('exec', project.container('primary'), 'pgraft-node', 'secret', 'superuser');
  const url = `host=${project.container('rw')} port=5433 user=postgres dbname=shop sslmode=require`;
  await docker(
    ...['run', '--detach', '--name', name, '--network', `${project.prefix}-network`, '--no-healthcheck'],
    ...['--env', `PGPASSWORD=${password}`, '--entrypoint', 'pg_recvlogical', imageOf(project, { postgresVersion: 17 })],
    ...[
      '--dbname',
      url,
      '--slot',
      'cdc',
      '--start',
      '--file',
      '/tmp/changes',
      '--status-interval=1',
      '--fsync-interval=1',
    ],
  );
  return name;
}

let consumer = '';

beforeAll(async () => {
  project = await ClusterProject.open({ ...context, postgresVersion: 17 });
  addLayer(project);
  for (const postgresVersion of [17, 18]) imageOf(project, { postgresVersion });
  await project.mustStart();
  await inShop(schema);
  await inShop("select pg_create_logical_replication_slot('cdc', 'test_decoding', failover => true)");
  await project.sqlAtPrimary("select pgraft_set_config('cluster_name', 'shops')");
  consumer = await beginConsumer();
  const url = async (...more: string[]) => must('url', '--pooler', '--role', 'shop', '--database', 'shop', ...more);
  urls = {
    write: await url(),
    read: await url('--read-only'),
    session: await must('url', '--session', '--role', 'shop', '--database', 'shop'),
  };
  project.configure({ ...context, postgresVersion: 18 });
});
showLogsOfFailed(() => project);
afterAll(async () => {
  if (consumer !== '') await docker('rm', '--force', consumer);
  await project.close();
});

it('is reviewed with the pause, the indexes and the point of no return', async () => {
  const { status, output } = await project.npm('plan');
  expect(output).toMatch(/\*\*Careful\*\*.*upgrades the data to PostgreSQL 18.*reads and writes stop for about \d+ s/);
  expect(output).toContain(
    '3 indexes, which may miss rows until then: public.rooms_lower_excl (shop; its table is locked meanwhile), public.words_lower (shop) and public.words_trigram (shop)',
  );
  expect(output).toContain('The point of no return');
  expect(output).toContain('empties the unlogged table public.scratch in database shop');
  expect(status).toBe(2);
});

it('upgrades under load, and no client of the pools has an error', async () => {
  const identity = { raftKey: await raftKey(), system: await system(), archive: archives().at(-1)?.name ?? '' };
  const writers = new Writers(urls.write, 4, 50);
  const readers = new Writers(urls.read, 2, 50, 'select $1::int');
  // it has errors, and must not keep the slot from being drained
  const outsider = new Writers(urls.session, 1, 20, 'insert into outside values ($1)');
  const { status, output } = await project.run('node_modules/.bin/cdktf', ['deploy', '*', '--auto-approve'], {
    env: { CI: 'true' },
    deadline: deployDeadline,
  });
  await Promise.all([writers.end(), readers.end(), outsider.end()]);
  expect(status, output).toBe(0);
  expect(Number(await inShop('select count(*) from outside'))).toBeGreaterThanOrEqual(outsider.written);
  expect([...writers.errors, ...readers.errors]).toEqual([]);
  before = { ...identity, rows: writers.written };
  for (const name of servers) {
    const state = async () =>
      project.sql(name, "select current_setting('server_version_num')::int / 10000, count(*) from written", 'shop');
    await eventually(`all rows on ${name}`, state, (found) => found === `18|${writers.written}`, 30_000);
  }
});

it('keeps the data and the settings, and renews what depends on the version', async () => {
  const kept = `select (select count(*) from lengths), lo_get(4711), current_setting('work_mem'),
    (select count(*) from pg_stats_ext where statistics_name = 'words_both')`;
  expect(await inShop(kept)).toBe('2001|\\x6c61726765|7MB|1');
  const byIndex = `set enable_seqscan = off; select count(*), lower(${letter}) <> ${letter} from words where lower(word) = lower(${letter})`;
  expect(await inShop(byIndex)).toBe('SET\n1|t');
  expect(
    await project.sqlAtPrimary(
      'select count(*) from pg_available_extensions where installed_version <> default_version',
    ),
  ).toBe('0');
  expect(await project.sqlAtPrimary("select value from pgraft_get_config() where key = 'cluster_name'")).toBe('shops');
  expect(await raftKey()).not.toBe(before.raftKey);
  const left = async () => docker('exec', project.container('replica1'), 'ls', '/var/lib/postgresql');
  await eventually('the old files to go', left, (names) => names === '18\ncluster\npgraft', 60_000);
});

it("tells the pool's new clients the new version", async () => {
  const [, password = ''] = /shop:([^@]+)@/.exec(urls.write) ?? [];
  const url = `postgres://shop:${password}@${project.container('rw')}/shop?sslmode=require`;
  const psql = ['psql', '-XAtc', String.raw`\echo :SERVER_VERSION_NUM`, url];
  expect(await docker('exec', project.container('primary'), ...psql)).toMatch(/^18/);
});

it('gives the consumer every row, also after a failover', async () => {
  await docker('kill', project.container('primary'));
  const insert = async () => inShop('insert into written (client) values (0)').catch(String);
  await eventually('another primary', insert, (said) => said === 'INSERT 0 1', 30_000);
  await docker('start', project.container('primary'));
  const seen = async () =>
    docker('exec', consumer, 'sh', '-c', "grep -o 'written: INSERT: id[^ ]*' /tmp/changes | sort -u | wc -l");
  await eventually('every row', seen, (count) => Number(count) === before.rows + 1, 60_000);
});

it('is accepted by a checkout that knows nothing of it', async () => {
  rmSync(project.file(''), { recursive: true });
  await project.mustStart();
  expect(await must('plan')).toContain('**No change**');
  expect(await must('url', '--pooler', '--role', 'shop', '--database', 'shop')).toBe(urls.write);
  expect(await must('status')).not.toMatch(/warning|differ/i);
});

it('restores the new archive, and the old one as 17', async () => {
  expect(archives().map(({ name }) => name)).toEqual([before.archive, expect.any(String)]);
  await must('restore', '--database', 'shop', '--to', 'latest', '--into', 'of_18');
  expect(await project.sqlAtPrimary('select count(*) from written', 'of_18')).toBe(String(before.rows + 1));
  await must('restore', '--database', 'shop', '--from', before.archive, '--to', 'latest', '--into', 'of_17');
  expect(await project.sqlAtPrimary('select count(*) from written', 'of_17')).toBe(
    await inShop("select count(*) from written where version like '17%'"),
  );
});

it('records both system identifiers in the store, for standby clusters', async () => {
  const file = `/var/lib/pgbackrest/${archives().at(-1)?.name ?? ''}.upgraded`;
  expect(await docker('exec', project.container('primary'), 'cat', file)).toBe(`${before.system} ${await system()}`);
});

it('cannot be taken back', async () => {
  project.configure({ ...context, postgresVersion: 17 });
  const { status, output } = await project.start();
  expect(output).toContain('the servers have PostgreSQL 18, whose data PostgreSQL 17 cannot read');
  expect(status).not.toBe(0);
});
