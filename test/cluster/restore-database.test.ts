/** `restore --database` in a user's own app, refused and interrupted. restore-extended.test.ts has the guide's steps. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { eventually } from '../support/eventually.js';
import { OwnApp } from '../support/own-app.js';
import { dockerLines, type Ended, type RunOptions } from '../support/shell.js';

const deadline = 10 * 60_000;
vi.setConfig({ testTimeout: deadline, hookTimeout: deadline });

let app: OwnApp;

const restore = async (database: string, to: string, into: string, options: RunOptions = {}) =>
  app.command(['restore', '--database', database, '--to', to, '--into', into], '', { ...options, deadline });

/** The databases, and the volumes. A container that is left would keep its volume. */
async function objects(): Promise<string[]> {
  const volumes = await dockerLines('volume', 'ls', '--quiet', '--filter', `name=${app.prefix}`);
  return [...(await app.sql('select datname from pg_database')).split('\n'), ...volumes].sort();
}

/** Sends `signal` while the rows of `app` are loaded. */
async function interrupt(signal: NodeJS.Signals): Promise<Ended> {
  let group = 0;
  const ended = restore('app', 'latest', 'app_before', { started: (pid) => (group = -pid) });
  const loads = async () => app.sql("select count(*) from pg_stat_activity where wait_event = 'PgSleep'");
  const early = await Promise.race([ended, eventually('the load', loads, (count) => count === '1', deadline)]);
  expect(early).toBe('1');
  process.kill(group, signal);
  return ended;
}

beforeAll(async () => {
  app = await OwnApp.open();
  const props = { nodes: 1, home: 'secrets', backup: { schedule: 'never' }, databases: { shop: { owner: 'app' } } };
  // the smallest table of locks, which the temporary server takes from the backup
  const postgresSettings = { max_locks_per_transaction: 10, max_connections: 20 };
  app.declare(app.prefix, { ...props, postgresSettings, ...(await app.clusterPorts()) });
  await app.mustDeploy();
  await app.sql(`
    create function slow() returns bool language sql
      return (select true from pg_sleep(case current_database() when 'app' then 0 else 600 end));
    create table held (id int check (slow()));
    insert into held values (1)`);
  const made = await app.command(['backup']);
  expect(made.status, made.output).toBe(0);
});
afterAll(async () => {
  await app.close();
});

it('leaves nothing after Ctrl-C', async () => {
  const before = await objects();
  const { status, output } = await interrupt('SIGINT');
  expect(status, output).toBe(130);
  expect(await objects()).toEqual(before);
});

it('clears what a kill has left, and brings back a dropped database, from a new checkout', async () => {
  const before = await objects();
  await interrupt('SIGKILL');
  expect(await objects()).toHaveLength(before.length + 2);
  const inShop = async (text: string) => app.command(['psql', '--', '-XAtq', '-d', 'shop', '-c', text]);
  await inShop('create table orders as select generate_series(1, 3) as id');
  const moment = await app.sql('select now()');
  await app.sql('drop database shop');
  rmSync(join(app.directory, 'secrets'), { recursive: true });

  const { status, output } = await restore('shop', moment, 'shop');
  expect(status, output).toBe(0);
  expect(output).toContain('removed what an interrupted restore had left');
  expect(await objects()).toEqual(before);
  expect((await inShop('select sum(id) from orders')).output).toBe('6\n');
});

it('copies a database with more tables than a server of the cluster can lock', async () => {
  const inShop = async (text: string) => app.command(['psql', '--', '-XAtq', '-d', 'shop', '-c', text]);
  // these have no files, so the backup stays small
  const make = "execute format('create table tenant_%s (id int) partition by list (id)', n)";
  await inShop(`do $$ begin for n in 1..3000 loop ${make}; commit; end loop; end $$`);
  const lock = "execute format('lock tenant_%s', n)";
  expect((await inShop(`do $$ begin for n in 1..3000 loop ${lock}; end loop; end $$`)).output).toContain(
    'out of shared memory',
  );

  const { status, output } = await restore('shop', 'latest', 'shop_before');
  expect(status, output).toBe(0);
  const count = "select count(*) from pg_class where relname ~ '^tenant_'";
  expect((await app.command(['psql', '--', '-XAtq', '-d', 'shop_before', '-c', count])).output).toBe('3000\n');
});

it.each([
  ['shpo', 'latest', 'other', '--database shpo: there was no such database at that time, only app, postgres'],
  ['shop', 'latest', 'app', '--into app: that database exists'],
  ['postgres', 'latest', 'other', 'without being a superuser'],
  ['app', '2001-01-01 00:00 UTC', 'other', 'the backups do not have that moment'],
])('refuses %s at %s into %s, and leaves nothing', async (database, to, into, error) => {
  const before = await objects();
  const { status, stderr } = await restore(database, to, into);
  expect(stderr).toContain(error);
  expect([status, await objects()]).toEqual([1, before]);
});

it('a destroy removes what a kill has left', async () => {
  await interrupt('SIGKILL');
  const volumes = async () => dockerLines('volume', 'ls', '--quiet', '--filter', `name=${app.prefix}-restoring-`);
  expect(await volumes()).toHaveLength(1);
  const { status, output } = await app.destroy();
  expect(status, output).toBe(0);
  expect(await volumes()).toEqual([]);
});
