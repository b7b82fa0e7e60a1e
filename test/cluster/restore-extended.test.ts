/** A database with extensions loses tables, and gets them back, all as the guide says. The tests follow each other. */
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { condaEnvironment } from '../support/conda.js';
import { eventually } from '../support/eventually.js';
import {
  ensureImageWithPackages,
  extendedContents,
  extendedDatabase,
  packages,
  watchfulCode,
} from '../support/extended-database.js';
import { blockIn, withProgram } from '../support/page-blocks.js';
import { addressFormat, docker, dockerLines, mustRun, run } from '../support/shell.js';

const deadline = 10 * 60_000;
vi.setConfig({ testTimeout: deadline, hookTimeout: 2 * deadline });

const backups = 'guide/backups.md';
const context = {
  roles: { shop: {}, analyst: { readOnly: ['shop'] } },
  databases: { shop: { owner: 'shop' } },
  backup: { schedule: 'never' },
  packages,
  preloadLibraries: ['timescaledb', 'pg_cron'],
  postgresSettings: { max_worker_processes: '24', 'cron.database_name': 'shop', 'cron.use_background_workers': 'on' },
};

let project: ClusterProject;
let tools: string;
let oldAddress: string;
let contents: string;
let beforeTheDrop: string;

const oldUrl = (database: string) => `postgresql://postgres:former@${oldAddress}/${database}`;
const inShop = async (text: string) => project.sqlAtPrimary(text, 'shop');
const databases = async () => project.sqlAtPrimary('select datname from pg_database order by 1');
const urlOf = async (role: string, database: string) =>
  (await project.npm('url', '--role', role, '--database', database)).stdout.trim();

async function psql(url: string, text: string): Promise<string> {
  const options = [url, '-XAtq', '-v', 'ON_ERROR_STOP=1'];
  return (await mustRun(join(tools, 'psql'), options, { input: text })).stdout.trim();
}

async function type(page: string, headings: readonly string[], edit = (script: string) => script): Promise<string> {
  const script = edit(headings.map((heading) => blockIn(page, heading, 'sh')).join('\n'));
  const env = { PATH: [tools, process.env['PATH']].join(delimiter) };
  const typed = withProgram(script, project.directory);
  const { status, output } = await project.run('bash', ['-e', '-c', typed], { env, deadline });
  expect(status, output).toBe(0);
  return output;
}

/** The temporary volumes and containers of restores. */
async function leftovers(): Promise<string[]> {
  const volumes = await dockerLines('volume', 'ls', '--quiet', '--filter', `name=${project.prefix}-restoring`);
  return [...volumes, ...(await databases()).split('\n').filter((name) => name.startsWith('pgraft_'))];
}

beforeAll(async () => {
  tools = join(await condaEnvironment('postgresql=17'), 'bin');
  const image = ensureImageWithPackages();
  project = await ClusterProject.open(context);
  await project.mustStart({}, { deadline });
  const start = `initdb -D /tmp/old -U postgres --auth scram-sha-256 --pwfile <(echo former) --no-sync &&
    echo 'host all all all scram-sha-256' >>/tmp/old/pg_hba.conf &&
    exec postgres -D /tmp/old -c listen_addresses='*' -c wal_level=logical -c log_replication_commands=on -c fsync=off`;
  const place = ['--name', project.container('old'), '--network', `${project.prefix}-network`, '--no-healthcheck'];
  await docker('run', '--detach', ...place, '--entrypoint', 'bash', image, '-c', start);
  oldAddress = await docker('inspect', '-f', addressFormat, project.container('old'));
  await eventually('the old server', async () => psql(oldUrl('postgres'), 'select 1'), Boolean, 120_000);
  await psql(oldUrl('postgres'), 'create database feed');
  await mustRun('docker', ['exec', project.container(await project.primary()), 'psql', '-c', extendedDatabase, 'shop']);
  const extensions = ['postgis', 'postgis_topology', { name: 'pg_partman', schema: 'partman' }];
  project.configure({ ...context, databases: { shop: { owner: 'shop', extensions } } });
  await project.mustStart({}, { deadline });
  contents = await inShop(extendedContents);
  expect(contents).toMatch(/^0\|80\|.*\n1\|16001\|/);
});
afterAll(async () => {
  await run('docker', ['rm', '--force', '--volumes', project.container('old')]);
  await project.close();
});

describe('restore --database', () => {
  const streams = async () =>
    (await run('docker', ['logs', project.container('old')])).output.split('START_REPLICATION SLOT "feed"').length - 1;

  it('follows two backups that were asked for at once', async () => {
    await psql(oldUrl('feed'), 'create table news (id int primary key); create publication feed for table news');
    await inShop(watchfulCode);
    await inShop('alter event trigger on_ddl disable');
    await inShop(`create extension pg_cron; create table news (id int primary key); create table ticks (at timestamptz);
      select cron.schedule('1 seconds', 'insert into ticks values (now())')`);
    await inShop(`create subscription feed connection '${oldUrl('feed')}' publication feed`);
    const backUp = async () => project.run('node', ['scripts/run.mjs', 'backup'], { deadline });
    const both = await Promise.all([backUp(), backUp()]);
    for (const { status, output } of both) expect(status, output).toBe(0);
    expect(both.map(({ output }) => output).join()).toContain('waits for the backup that is running');
  });

  it('makes a copy for the owner alone, in which nothing runs, and leaves nothing else', async () => {
    const ticks = async () => Number(await inShop('select count(*) from ticks'));
    const ticked = await ticks();
    await eventually('the job', ticks, (now) => now > ticked + 2, 60_000);
    beforeTheDrop = await inShop('select now()');
    await inShop('drop table events');
    await inShop('drop table metrics');
    const roles =
      'select array(select r from pg_authid r order by oid), array(select m from pg_auth_members m order by oid)';
    const before = { roles: await inShop(roles), streams: await streams(), objects: await project.objects() };
    expect(before.streams).toBeGreaterThan(0);

    const output = await type(backups, ['Restore'], (script) => script.replace('2026-12-21 17:59:30', beforeTheDrop));
    console.info(output);
    expect(output).toMatch(/the copy does not have: .*pg_cron.*SUBSCRIPTION feed/);
    expect({ roles: await inShop(roles), streams: await streams(), objects: await project.objects() }).toEqual(before);
    expect(await leftovers()).toEqual([]);
    const copy = await urlOf('shop', 'shop_before');
    expect(await psql(copy, extendedContents)).toBe(contents);
    const idle = `select max(at) <= '${beforeTheDrop}', (select count(subname) from pg_subscription) from ticks`;
    expect(await psql(copy, idle)).toBe('t|1');
    const reader = (await urlOf('analyst', 'shop')).replace(/\/shop\b/, '/shop_before');
    await expect(psql(reader, 'select')).rejects.toThrow('permission denied for database');
    const log = await run('docker', ['logs', project.container(await project.primary())]);
    expect(new Set(log.output.match(/watch ran as \w+$/gm))).toEqual(new Set(['watch ran as shop']));
  });

  it('brings back every row of a partitioned table and of a hypertable', async () => {
    await type(backups, ['Get a table back', 'A plain or partitioned table', 'A hypertable']);
    expect(await inShop(extendedContents)).toBe(contents);
    const next = 'insert into metrics (at) values (now()) returning id; select count(*) from only metrics';
    expect(await psql(await urlOf('shop', 'shop'), next)).toBe('16002\n0');
    expect(await psql(await urlOf('analyst', 'shop'), 'select count(*) from events')).toBe('80');
  });

  it('puts the whole database back', async () => {
    await inShop('delete from events');
    await type(backups, ['Put a whole database back']);
    expect(await psql(await urlOf('shop', 'shop'), extendedContents)).toBe(contents);
    expect(await psql(await urlOf('analyst', 'shop'), 'select count(*) from events')).toBe('80');
    const { status, output } = await project.npm('status');
    expect(status, output).toBe(0);
  });
});
