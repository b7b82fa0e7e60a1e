/** Which sessions the commands take for a migration before they move the primary. */
import pg from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { openSql } from '../../../scripts/access/sql.js';
import { endMigrations, readMigrations } from '../../../scripts/operations/clients/migration-sessions.js';
import { eventually, wide } from '../../support/eventually.js';
import { ensureImage } from '../../support/image.js';
import { secrets } from '../../support/node-container.js';
import { releasePorts, takePorts } from '../../support/ports.js';
import { shareServers } from '../../support/shared-servers.js';
import { docker, run } from '../../support/shell.js';
import { ServerGroup } from './server-group.js';

const password = secrets.superuser_password;
const live = { sql: openSql(password) };
const sessions: pg.Client[] = [];
let port: number;

const primary = () => ({ container: 'primary', endpoint: { host: '127.0.0.1', port } });
const named = async () => (await readMigrations(live, primary())).map(({ who }) => who);

/** In another database than the one that the commands ask. */
async function session(...statements: string[]): Promise<pg.Client> {
  const login = { user: 'postgres', password, database: 'app', application_name: 'migrator' };
  const client = new pg.Client({ host: '127.0.0.1', port, ...login }).on('error', () => undefined);
  sessions.push(client);
  await client.connect();
  for (const statement of statements) await client.query(statement);
  return client;
}

/** @returns once the statement waits for a lock; `outcome` is "done" or its error */
async function blocked(client: pg.Client, statement: string): Promise<{ outcome: Promise<string> }> {
  const outcome = client.query(statement).then(() => 'done', String);
  const watcher = await session();
  const waiting = async () => (await watcher.query('select from pg_locks where not granted')).rowCount;
  await eventually('the statement to wait', waiting, Boolean, wide);
  return { outcome };
}

const schema = `
  create table orders (id int primary key, total int);
  insert into orders values (1, 1);
  create type mood as enum ('good');
  create materialized view totals as select id, total from orders;
  create unique index on totals (id);
  create function add_column() returns void language plpgsql as 'begin alter table orders add note text; end';
  create function waits(int) returns int immutable language plpgsql
    as 'begin perform pg_advisory_xact_lock_shared(1); return $1; end'`;

afterEach(async () => {
  const others = "from pg_stat_activity where application_name = 'migrator'";
  const end = async () =>
    live.sql.query(primary().endpoint, `select pg_terminate_backend(pid) ${others}`, { deadline: wide });
  await eventually('the sessions to end', end, (rows) => rows.length === 0, wide);
  await Promise.all(sessions.splice(0).map(async (client) => client.end()));
});
afterAll(() => {
  live.sql.close();
});

describe('on a server of this release', () => {
  shareServers(async ({ own }) => {
    const settings = () => [
      '--env',
      "PGRAFT_POSTGRES_SETTINGS=shared_buffers = '32MB'\nmax_prepared_transactions = '1'",
    ];
    const group = own(await ServerGroup.create(['primary'], settings));
    await group.form();
    port = group.primary.ports.postgres;
    await session(schema);
  });

  it.each([
    'create table more (id serial primary key)',
    'create table more as select 1',
    'select 1 into more',
    'alter table orders add note text',
    'alter table public.orders rename total to sum',
    'drop table orders cascade',
    'create index on orders (total)',
    'reindex table orders',
    'create view some_orders as select from orders',
    'create materialized view more as select 1',
    'create schema more',
    'create sequence more',
    "create function one() returns int language sql as 'select 1'",
    'alter function add_column rename to other',
    'drop function add_column',
    "create type size as enum ('small')",
    "alter type mood add value 'bad'",
    'grant select on orders to public',
    'grant select on all tables in schema public to public',
    'revoke execute on function add_column from public',
    "comment on column orders.total is 'cents'",
    "create role reader password 'secret'",
    'create extension pg_trgm',
    "do 'begin create table more (); end'",
    'create temp table scratch (); drop table scratch, orders cascade',
  ])('a transaction counts until its end, also after other statements: %s', async (statement) => {
    const client = await session('begin', statement, 'select 1');
    const who = /^postgres \(migrator\) changes the schema in database app for \d+ s, process \d+$/;
    expect(await named()).toEqual([expect.stringMatching(who)]);
    await client.query('rollback');
    expect(await named()).toEqual([]);
  });

  it.each([
    'update orders set total = 2',
    'lock table orders',
    'truncate orders',
    'analyze orders',
    'cluster orders using orders_pkey',
    'refresh materialized view totals',
    'refresh materialized view concurrently totals',
    'create temp table scratch (id serial primary key) on commit drop',
    'create table pg_temp.scratch ()',
    'create temp table scratch as select * from orders',
    'select 1 into temp scratch',
    'drop table if exists scratch',
    'create temp view scratch as select 1; drop view scratch',
    'create temp sequence scratch; alter sequence scratch restart',
    `create temp table orders (id int); create index i on orders (id); alter table orders add note text; reindex table orders;
     comment on column orders.id is 'x'; grant select on orders to public; alter index i rename to j; drop table orders`,
    'savepoint before; alter table orders add note text; rollback to before',
  ])('an open transaction does not count: %s', async (statement) => {
    await session('begin', statement);
    expect(await named()).toEqual([]);
  });

  it('the statement of a function counts also when it is not parsed again', async () => {
    await session('begin', 'select add_column()', 'rollback', 'begin', 'select add_column()');
    expect(await named()).toHaveLength(1);
  });

  it('a session counts that does not track its activity', async () => {
    await session('set track_activities = off', 'begin', 'create schema more');
    expect(await named()).toEqual([expect.stringContaining('changes the schema in database app')]);
  });

  it('a prepared transaction does not count, because it survives', async () => {
    const client = await session('begin', 'create table more ()', "prepare transaction 'one'");
    expect(await named()).toEqual([]);
    await client.query("rollback prepared 'one'");
  });

  it.each([
    'create index concurrently by_total on orders (total)',
    'reindex index concurrently by_total',
    'drop index concurrently by_total',
  ])('it counts after its first commit, and not after its end: %s', async (statement) => {
    const writer = await session('begin', 'update orders set total = 3');
    const { outcome } = await blocked(await session(), statement);
    const deed = statement.startsWith('drop') ? 'changes the schema' : 'builds an index';
    expect(await named()).toEqual([expect.stringContaining(deed)]);
    await writer.query('commit');
    expect(await outcome).toBe('done');
    expect(await named()).toEqual([]);
  });

  it('a statement that has failed leaves no mark', async () => {
    const client = await session();
    await expect(client.query('create index concurrently on orders ((1 / (total - total)))')).rejects.toThrow(
      'by zero',
    );
    expect(await named()).toEqual([]);
    await client.query('drop index orders_expr_idx');
    await client.query('begin; savepoint before');
    await expect(client.query('create index concurrently on orders (total)')).rejects.toThrow('transaction block');
    await client.query('rollback to before');
    expect(await named()).toEqual([]);
  });

  it.each([
    [
      'the build of an index of a temporary table',
      'create temp table scratch as select 1 as n',
      'create index on scratch (waits(n))',
    ],
    [
      'a vacuum',
      'create table swept as select 1 as n; create index on swept (waits(n))',
      'vacuum (full, analyze) swept',
    ],
  ])('%s does not count while it runs', async (_, before, statement) => {
    const client = await session(before);
    await session('select pg_advisory_lock(1)');
    await blocked(client, statement);
    expect(await named()).toEqual([]);
  });

  it('ends and names the migrations, and no other session', async () => {
    const other = await session('begin', 'create temp table scratch ()');
    await session('begin', 'create schema more');
    expect(await endMigrations(live, primary())).toEqual([expect.stringContaining('(migrator) changes the schema')]);
    await eventually('its end', named, (left) => left.length === 0, wide);
    await other.query('commit');
  });
});

describe('on a server without marks, as those of 0.4.0 are', () => {
  const container = `pgtest-${process.pid}-migrations`;

  beforeAll(async () => {
    [port = 0] = await takePorts(17_840, 17_990, 1);
    const script = `initdb -D /tmp/data --no-sync -U postgres && echo 'host all all all trust' >> /tmp/data/pg_hba.conf &&
      exec postgres -D /tmp/data -c fsync=off -c listen_addresses='*'`;
    const options = ['--detach', '--rm', '--name', container, '--publish', `127.0.0.1:${port}:5432`];
    await docker('run', ...options, '--entrypoint', 'sh', ensureImage(), '-c', script);
    const create = async () => live.sql.query(primary().endpoint, 'create database app', { deadline: wide });
    await eventually('PostgreSQL', create, Boolean, wide);
    await session(schema);
  });
  afterAll(async () => {
    await run('docker', ['rm', '--force', '--volumes', container]);
    releasePorts([port]);
  });

  it('a transaction with a strong lock counts once it has lasted, and a refresh does not', async () => {
    await session('begin', 'refresh materialized view totals');
    await session('begin', 'create table more ()', 'select 1');
    const found = await eventually('the transaction to count', named, (all) => all.length > 0, wide);
    expect(found).toEqual([expect.stringContaining('may be changing the schema')]);
  });

  it('the build of an index counts', async () => {
    await session('begin', 'update orders set total = 3');
    await blocked(await session(), 'create index concurrently on orders (total)');
    expect(await named()).toEqual([expect.stringContaining('builds an index')]);
  });
});
