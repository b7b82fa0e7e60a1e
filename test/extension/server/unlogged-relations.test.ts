/** What the review reads of unlogged tables, against the image's PostgreSQL. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openDocker } from '../../../scripts/access/docker.js';
import { readUnloggedRelations } from '../../../scripts/access/unlogged-relations.js';
import { eventually } from '../../support/eventually.js';
import { ensureImage } from '../../support/image.js';
import { docker, run } from '../../support/shell.js';

const container = `pgtest-${process.pid}-unlogged`;
const psql = ['psql', '-XAtq', '--username=postgres', '--set=ON_ERROR_STOP=1'];
const sql = async (database: string, text: string) =>
  docker('exec', `--env=PGDATABASE=${database}`, container, ...psql, '--command', text);
const read = async () => readUnloggedRelations(openDocker(), container);
const odd = 'a "shop" dbname=x';

beforeAll(async () => {
  const script = `initdb -D /tmp/data --no-sync -U postgres -E UTF8 &&
    exec postgres -D /tmp/data -c fsync=off -c max_prepared_transactions=1`;
  const options = ['--detach', '--rm', '--name', container, '--network', 'none', '--entrypoint', 'sh'];
  await docker('run', ...options, ensureImage(), '-c', script);
  await eventually('PostgreSQL', async () => sql('postgres', 'select 1'), Boolean, 60_000);
  for (const database of ['app', '"a ""shop"" dbname=x"']) await sql('postgres', `create database ${database}`);
  await sql('app', 'create table orders (id serial primary key, body text)');
});
afterAll(async () => {
  await run('docker', ['rm', '--force', '--volumes', container]);
});

const found = [
  { database: 'app', name: 'public.basket', kind: 'table' },
  { database: 'app', name: 'public.orders_id_seq', kind: 'sequence' },
  { database: 'app', name: 'public.ticket', kind: 'sequence' },
  { database: 'app', name: 'public.visits_rest', kind: 'table' },
  { database: odd, name: '"Old One"."ä\n{"', kind: 'table' },
];

it('finds none among logged tables', async () => {
  expect(await read()).toEqual({ found: [], problems: [] });
});

it('finds the tables of every database, and the sequences that do not start again with their table', async () => {
  await sql(
    'app',
    `create unlogged table basket (id serial primary key, line int generated always as identity, body text);
     create unlogged sequence ticket;
     alter sequence orders_id_seq set unlogged;
     create table visits (day date) partition by range (day);
     create unlogged table visits_rest partition of visits default`,
  );
  await sql(odd, 'create schema "Old One"; create unlogged table "Old One"."ä\n{" as select 1');
  expect(await read()).toEqual({ found, problems: [] });
});

it("waits for no table's lock, and calls no function of an owner", async () => {
  await sql(
    'app',
    `create function quote_ident(name) returns text language sql as 'select (1 / 0)::text';
     create function refuse() returns event_trigger language plpgsql as 'begin raise exception $$called$$; end';
     create event trigger refuse on login execute function refuse();
     alter database app set search_path = public, pg_catalog;
     commit; begin; lock basket; prepare transaction 'holder'`,
  );
  expect(await read()).toEqual({ found, problems: [] });
});

it('names the databases that it cannot ask, and still reads the others', async () => {
  for (const database of ['closed', 'broken']) await sql('postgres', `create database ${database}`);
  await sql('postgres', 'alter database closed allow_connections false');
  const oid = await sql('postgres', "select oid from pg_database where datname = 'broken'");
  await docker('exec', container, 'rm', `/tmp/data/base/${oid}/PG_VERSION`);
  expect(await read()).toEqual({
    found,
    problems: ['database closed allows no connections', expect.stringMatching(/^database broken: .*PG_VERSION/)],
  });
});
