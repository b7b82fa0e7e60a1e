/** docs/guide/move-in.md as typed, while pgbench writes to the old server. Each move has a database of its own here. */
import { delimiter, join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ClusterProject } from '../../support/cluster-project.js';
import { condaEnvironment } from '../../support/conda.js';
import { byDepth } from '../../support/depth.js';
import { eventually } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { blockIn, withProgram } from '../../support/page-blocks.js';
import { docker, mustRun, type Ended } from '../../support/shell.js';
import { OldServer } from './old-server.js';

const page = 'guide/move-in.md';
const compare = '3. Stop the writes and compare';
const versions = [15, 17];
const scale = byDepth({ small: 1, full: 10 });
const timeout = 10 * 60_000;

/** Each table, sequence and large object with its owner and its contents, and each index. */
const contents = `
  select format('%s %s %s', oid::regclass, relowner::regrole, xpath('//text()[normalize-space()]', query_to_xml(format(
           case relkind when 'S' then 'select last_value, is_called from %s' when 'i' then 'select %L'
                else 'select count(*), sum(hashtextextended(t::text, 0)) from %s t' end, oid::regclass), false, false, ''))) collate "C"
    from pg_class where relkind in ('r', 'S', 'i') and relnamespace::regnamespace::text in ('public', 'sales')
  union all
  select format('large object %s %s %s', oid, lomowner::regrole, md5(lo_get(oid))) from pg_largeobject_metadata
  order by 1`;

let project: ClusterProject;
let tools: string;
let old: OldServer;
let application: Promise<Ended>;

beforeAll(async () => {
  tools = join(await condaEnvironment('postgresql=17'), 'bin');
  const declared = JSON.parse(blockIn(page, 'Prepare', 'json')) as { roles: object; databases: { shop: object } };
  const names = versions.flatMap((version) => [`dumped${version}`, `subscribed${version}`, `recopied${version}`]);
  const roles = JSON.stringify(declared.roles).replaceAll('["shop"]', JSON.stringify(names));
  const databases = Object.fromEntries(names.map((name) => [name, declared.databases.shop]));
  project = await ClusterProject.open({ roles: JSON.parse(roles), databases });
  await project.mustStart();
}, timeout);
showLogsOfFailed(() => project);
afterAll(async () => {
  await (project as ClusterProject | undefined)?.close();
});

/** Types the block under `heading` in a prepared shell. */
async function type(database: string, heading: string): Promise<Ended> {
  const script = [blockIn(page, 'Prepare', 'sh'), blockIn(page, heading, 'sh')]
    .join('\n')
    .replace(/^OLD=.*/m, `OLD='${old.url()}'`)
    .replaceAll(/(dbname=|--database )shop/g, `$1${database}`);
  const env = { PATH: [tools, process.env['PATH']].join(delimiter) };
  return project.run('bash', ['-e', '-c', withProgram(script, project.directory)], { env });
}

async function mustType(database: string, heading: string): Promise<string> {
  const { status, stdout, output } = await type(database, heading);
  expect(status, `${heading}:\n${output}`).toBe(0);
  return stdout.trim();
}

async function psql(url: string, text: string): Promise<string> {
  return (await mustRun(join(tools, 'psql'), [url, '-XAtqc', text])).stdout.trim();
}

async function moreWrites(): Promise<void> {
  const orders = async () => Number(await old.sql('select count(*) from sales."Orders"'));
  const before = await orders();
  await eventually('pgbench to write', orders, (now) => now > before + 5, 30_000);
}

async function failOver(): Promise<void> {
  const primary = await project.primary();
  await docker('kill', project.container(primary));
  await eventually('a new primary', async () => project.primary().catch(() => undefined), Boolean, 30_000);
  await docker('start', project.container(primary));
  const streaming = async () =>
    project.sqlAtPrimary("select count(*) from pg_stat_replication where state = 'streaming'");
  await eventually(`${primary} to stream`, streaming, (count) => count === '2', 120_000);
}

/** Waits until every table is copied, or the log has the error for which the page says to copy again. */
async function outcomeOfCopy(database: string): Promise<string> {
  const ask = async (text: string) => project.sqlAtPrimary(text, database);
  const subscription = await ask('select distinct srsubid from pg_subscription_rel');
  const gone = new RegExp(`replication slot "pg_${subscription}_sync_\\w+" does not exist`);
  const outcome = async () => {
    if ((await ask("select bool_and(srsubstate = 'r') from pg_subscription_rel")) === 't') return 'copied';
    const { output } = await mustRun('docker', ['logs', project.container(await project.primary())]);
    const failures = output.split('\n').filter((line) => line.includes('could not start WAL streaming'));
    return failures.some((line) => gone.test(line)) ? 'a slot is gone' : 'copying';
  };
  return eventually('the copy to end', outcome, (found) => found !== 'copying', 240_000);
}

/** Writes as the application does, prints the outage, and compares the two databases. */
async function expectMoved(database: string): Promise<void> {
  const url = await mustType(database, 'Switch the applications');
  const order = `insert into sales."Orders" (note) values ('moved') returning id`;
  const id = await psql(url, order);
  const resumed = Date.now() / 1000;
  const stopped = Number(await old.sql('select extract(epoch from max(mtime)::timestamptz) from pgbench_history'));
  const size = await old.sql("select pg_size_pretty(pg_database_size('shop'))");
  console.info(`${database}: ${size}, outage ${(resumed - stopped).toFixed(1)} s`);

  expect((await application).output).toContain('terminating connection due to administrator command');
  await expect(old.sql('select', old.url('shop'))).rejects.toThrow('too many connections for database');
  expect(id).toBe(await old.sql(order));
  const moved = await project.sqlAtPrimary(contents, database);
  expect(moved).toContain(`pgbench_accounts shop {${scale * 100_000},`);
  expect(moved).toContain('large object');
  expect(moved).toBe(await old.sql(contents));
  const analyst = (await project.npm('url', '--role', 'analyst', '--database', database)).stdout.trim();
  const rights = `insert into visits values ('report', 1); select note from sales."Orders" where id = ${id}`;
  expect(await psql(analyst, rights)).toBe('moved');
}

describe.each(versions)('a database of PostgreSQL %i', (version) => {
  beforeEach(async () => {
    old = await OldServer.start(project.prefix, version);
    await old.fill(scale);
    expect(await old.sql('show server_version')).toMatch(new RegExp(`^${version}\\.`));
    application = old.serve(project.directory);
    await moreWrites();
  }, timeout);
  afterEach(async () => {
    await old.remove();
    await application;
    // the next old server gets this address, and a failed test's subscription would take changes from its slot
    const left = await project.sqlAtPrimary(
      'select datname from pg_subscription join pg_database d on d.oid = subdbid',
    );
    for (const database of left.split('\n').filter(Boolean))
      await project.sqlAtPrimary('alter subscription move disable', database);
  });

  it('moves in by dump', { timeout }, async () => {
    await mustType(`dumped${version}`, 'By dump');
    await expectMoved(`dumped${version}`);
  });

  it('moves in by subscription, despite a missing role, a migration and two failovers', { timeout }, async () => {
    const database = `subscribed${version}`;
    await old.sql('create role forgotten; grant select on visits to forgotten');
    const refused = await type(database, '1. Subscribe');
    expect(refused.status).not.toBe(0);
    expect(refused.stderr).toContain('role "forgotten" does not exist');
    expect(await project.sqlAtPrimary(contents, database)).toBe('');
    await old.sql('drop owned by forgotten');

    await mustType(database, '1. Subscribe');
    await failOver();
    const migration = 'set role shop; alter table visits add seen date; create table coupons (code text primary key)';
    await old.sql(`${migration}; insert into coupons values ('spring')`);
    await project.sqlAtPrimary(migration, database);
    if ((await outcomeOfCopy(database)) === 'a slot is gone') await mustType(database, 'Copy again');
    await mustType(database, '2. Wait for the copy');
    await moreWrites();
    await failOver();
    await moreWrites();
    await mustType(database, compare);
    await mustType(database, '4. Cut over');
    await expectMoved(database);
    expect(await old.sql('select count(*) from pg_replication_slots')).toBe('0');
  });

  it("moves in by a second copy after rows differ and a table's slot is gone", { timeout }, async () => {
    const database = `recopied${version}`;
    await mustType(database, '1. Subscribe');
    await mustType(database, '2. Wait for the copy');
    await old.sql("alter database shop set datestyle = 'German'");
    const spoil = `delete from sales."Orders" where id = 1; update visits set hits = 1 where page = 'cart';
      insert into pgbench_history select * from pgbench_history limit 1`;
    await project.sqlAtPrimary(spoil, database);
    const { status, stdout } = await type(database, compare);
    const named = stdout.match(/(?<=^> )[^|]+/gm)?.sort();
    expect([status, named]).toEqual([1, ['public.pgbench_history', 'public.visits', 'sales."Orders"']]);
    await application;
    await old.sql('alter database shop connection limit -1');
    application = old.serve(project.directory);
    await moreWrites();

    // what a failover leaves between the drop of the slot and the commit, which no test can time
    const unfinished = `select pg_replication_origin_create('visits');
      update pg_subscription_rel set srsubstate = 'f', srsublsn = null where srrelid = 'visits'::regclass;
      update pg_replication_origin set roname = format('pg_%s_%s', srsubid, srrelid) from pg_subscription_rel
       where roname = 'visits' and srsubstate = 'f'`;
    await project.sqlAtPrimary(unfinished, database);
    expect(await outcomeOfCopy(database)).toBe('a slot is gone');

    const trigger = `create function on_truncate() returns trigger language plpgsql as 'begin return null; end';
      create trigger always before truncate on visits execute function on_truncate();
      alter table visits enable always trigger always`;
    await project.sqlAtPrimary(trigger, database);
    expect((await type(database, 'Copy again')).output).toContain(
      'ERROR:  a TRUNCATE trigger would run as the superuser',
    );
    await project.sqlAtPrimary('drop function on_truncate cascade', database);

    for (const heading of ['Copy again', '2. Wait for the copy', compare, '4. Cut over'])
      await mustType(database, heading);
    await old.sql('alter database shop reset datestyle');
    await expectMoved(database);
    expect(await old.sql('select count(*) from pg_replication_slots')).toBe('0');
  });
});
