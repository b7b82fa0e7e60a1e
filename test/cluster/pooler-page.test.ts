/** What docs/reference/pooler.md says about the pool. With one connection in it, each client gets that of the one before. */
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, run } from '../support/shell.js';
import { Writers } from '../support/writers.js';
import { ask, throughPoolers } from './pooler-clients.js';

describe('the pool, as its page describes it,', () => {
  let project: ClusterProject;
  let pool: string;
  const { url, shell } = throughPoolers(() => project);
  const sql = async (text: string, database = 'app') => project.sql('primary', text, database);
  const command = () => ['exec', project.container('rw'), 'pgraft-pooler', 'reconnect'];
  const reconnect = async () => docker(...command());
  const as = (user: string, database: string) => `postgresql://${user}:secret@${new URL(pool).host}/${database}`;

  async function connect(connectionString = pool): Promise<pg.Client> {
    const client = new pg.Client({ connectionString }).on('error', () => undefined);
    onTestFinished(async () => client.end());
    await client.connect();
    return client;
  }

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: 1, pooler: { connections: 1 } });
    await project.mustStart();
    pool = await url();
    await sql('create role tenant; grant tenant to app');
    await ask(pool, 'create table written (client int)');
  }, 10 * 60_000);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  const processOf = async (client: pg.Client) => (await client.query<object>('select pg_backend_pid()')).rows;
  const holds = async (client: pg.Client, condition: string) =>
    (await client.query<{ holds: boolean }>(`select ${condition} as holds`)).rows[0]?.holds;

  it.each([
    ['set statement_timeout = 7000', "current_setting('statement_timeout') = '7s'"],
    ['set role tenant', "current_user = 'tenant'"],
    ["set app.tenant = 'a'", "current_setting('app.tenant', true) is not distinct from 'a'"],
  ])('has "%s" follow its client, also to a new connection', async (statement, isThere) => {
    const [client, other] = [await connect(), await connect()];
    await client.query(statement);
    expect(await processOf(other)).toEqual(await processOf(client));
    expect([await holds(other, isThere), await holds(client, isThere)]).toEqual([false, true]);
    expect(await reconnect()).toBe('reconnected');
    expect([await holds(other, isThere), await holds(client, isThere)]).toEqual([false, true]);
  });

  it.each([
    ['create temporary table scratch ()', "to_regclass('scratch') is not null", 'drop table scratch'],
    [
      'select pg_advisory_lock(1)',
      "exists (select from pg_locks where locktype = 'advisory' and pid = pg_backend_pid())",
      'select pg_advisory_unlock(1)',
    ],
    ['listen news', 'exists (select from pg_listening_channels())', 'unlisten news'],
    ['prepare mine as select 1', "exists (select from pg_prepared_statements where name = 'mine')", 'deallocate mine'],
    ['declare mine cursor with hold for select 1', "exists (select from pg_cursors where name = 'mine')", 'close mine'],
  ])(
    'keeps the connection with its client after "%s", until the client gives that up',
    async (statement, isThere, end) => {
      const [client, other] = [await connect(), await connect()];
      await client.query(statement);
      expect(await holds(other, isThere)).toBe(false);
      expect(await reconnect()).toBe('reconnected');
      expect(await holds(client, isThere)).toBe(true);
      await client.query(end);
      expect(await processOf(client)).toEqual(await processOf(other));
    },
  );

  it('passes on nothing that ends with its transaction, and keeps the time zone with its client', async () => {
    const client = await connect();
    await client.query(`begin; set local role tenant; select set_config('app.tenant', 'a', true), pg_advisory_xact_lock(1);
                        create temporary table scratch () on commit drop; commit; set timezone = 'Asia/Tokyo'`);
    const state = `select concat_ws(',', current_user, nullif(current_setting('app.tenant', true), ''), to_regclass('scratch'),
                     (select 'locked' from pg_locks where locktype = 'advisory'), current_setting('timezone'))`;
    expect(await ask(pool, state)).toBe('app,Etc/UTC');
    expect((await client.query('show timezone')).rows).toEqual([{ TimeZone: 'Asia/Tokyo' }]);
  });

  it('gives a notification to the client that listens, also while it is idle', async () => {
    const [listener, other] = [await connect(), await connect()];
    const got: string[] = [];
    listener.on('notification', () => got.push('listener'));
    other.on('notification', () => got.push('other'));
    await listener.query('listen news');
    await other.query('notify news');
    await eventually('the notification', () => got.length, Boolean, 30_000);
    expect(got).toEqual(['listener']);
  });

  it.each([
    ['pg_restore', 'pg_dump -d app -t dumped -Fc | pg_restore --clean --no-owner -d "$1"'],
    ['a plain dump', 'pg_dump -d app -t dumped --clean --no-owner | psql "$1"'],
    ['pg_dump', 'pg_dump "$1" >/dev/null'],
  ])('leaves other clients their search_path during and after %s', async (_, line) => {
    await ask(pool, 'create table if not exists dumped ()');
    const readers = new Writers(pool, 4, 0, 'select $1::int from written');
    const { status, output } = await shell(line);
    await readers.end();
    expect(status, output).toBe(0);
    expect(readers.errors).toEqual([]);
    expect(await ask(pool, "select to_regclass('written')::text")).toBe('written');
  });

  it('fails a prepared statement after ADD COLUMN, until it is prepared again or until reconnect', async () => {
    const first = await connect();
    const select = async (client = first) => client.query({ name: 'all', text: 'select * from grown' });
    await sql('create table grown (a int); grant select on grown to app');
    await select();
    await sql('alter table grown add b int');
    await expect(select()).rejects.toThrow('cached plan must not change result type');
    await reconnect();
    expect((await select()).fields).toHaveLength(2);
    await sql('alter table grown add c int');
    expect((await select(await connect())).fields).toHaveLength(3);
  });

  it('reconnects without an error for any client', async () => {
    const writers = new Writers(pool, 6);
    const backends = new Set([await ask(pool, 'select pg_backend_pid()')]);
    for (let round = 0; round < 3; round += 1) {
      await reconnect();
      backends.add(await ask(pool, 'select pg_backend_pid()'));
    }
    await writers.end();
    expect(writers.errors).toEqual([]);
    expect(backends.size).toBe(4);
    expect(await sql('select count(*) from written')).toBe(String(writers.written));
  });

  it('refuses most startup parameters, and takes those that it keeps for each client', async () => {
    const withOption = (option: string) => `${pool}?options=${encodeURIComponent(`-c ${option}`)}`;
    for (const option of ['search_path=shop', 'statement_timeout=5000'])
      await expect(ask(withOption(option), 'select 1')).rejects.toThrow('unsupported startup parameter');
    const kept = {
      application_name: 'mine',
      client_encoding: 'UTF8',
      DateStyle: 'German,DMY',
      IntervalStyle: 'iso_8601',
      TimeZone: 'Asia/Tokyo',
      standard_conforming_strings: 'off',
    };
    for (const [name, value] of Object.entries(kept))
      expect(String(await ask(withOption(`${name}=${value}`), `show ${name}`)).replace(' ', '')).toBe(value);
  });

  it('serves a second database and role at once, and keeps other roles out of it', async () => {
    await sql("create role shop login password 'secret'");
    await sql('create database shop owner shop');
    await sql('revoke connect on database shop from public');
    expect(await ask(as('shop', 'shop'), 'select count(*)::int from orders', 'create table orders ()')).toBe(0);
    await expect(ask(pool.replace(/\/app\b(?!:)/, '/shop'), 'select 1')).rejects.toThrow('SASL authentication failed');
  });

  it('shows the servers the address of its container, as the session address does, which has no way to the lookup', async () => {
    const session = (await project.npm('url', '--session')).stdout.trim();
    const own = await docker('exec', project.container('rw'), 'hostname', '-i');
    for (const address of [pool, session]) expect(await ask(address, 'select host(inet_client_addr())')).toBe(own);
    const asLookup = ask(session.replace('//app:', '//pg_lookup:'), 'select 1');
    await expect(asLookup).rejects.toThrow('password authentication failed for user "pg_lookup"');
  });

  it('runs nothing for a replication login of a role without that attribute', async () => {
    const { status, stdout } = await shell(`timeout 20 psql "$1?replication=database" -Atc 'select 42'`);
    expect({ stdout, status }).toEqual({ stdout: '', status: 2 });
    const next = async () => ask(pool, 'select 42').catch((error: unknown) => String(error));
    const isOver = (answer: unknown) => !String(answer).includes('server login has been failing');
    expect(await eventually('PgBouncer to forget that login', next, isOver, 10_000)).toBe(42);
  });

  it('lets a client that is connected go on after REVOKE CONNECT, until reconnect', async () => {
    await sql("create role guest login password 'secret'; grant connect on database shop to guest");
    const client = await connect(as('guest', 'shop'));
    await sql('revoke connect on database shop from guest');
    await client.query('select 1');
    await reconnect();
    await expect(client.query('select 1')).rejects.toThrow('permission denied for database');
  });

  it('keeps a database from being dropped, until reconnect', async () => {
    await sql('create database brief owner shop');
    await ask(as('shop', 'brief'), 'select 1');
    const sessions = "select count(*) from pg_stat_activity where datname = 'brief'";
    expect(await sql(sessions)).toBe('1');
    await reconnect();
    await sql('drop database brief');
  });

  it('shows ALTER ROLE ... SET after reconnect, and a new time zone after a restart', async () => {
    const settings = async () =>
      ask(as('shop', 'shop'), "select current_setting('lock_timeout') || ' ' || current_setting('timezone')");
    await settings();
    await sql("alter role shop set lock_timeout = '7s'; alter database shop set timezone = 'Asia/Tokyo'");
    expect(await settings()).toBe('0 Etc/UTC');
    await reconnect();
    expect(await settings()).toBe('7s Etc/UTC');
    await docker('restart', project.container('rw'));
    expect(await eventually('the pooler', async () => settings().catch(() => ''), Boolean, 30_000)).toBe(
      '7s Asia/Tokyo',
    );
  });

  it('lets reconnect wait 30 s for a transaction, and a client 120 s for a connection', async () => {
    const [holder, waiter] = [await connect(), await connect()];
    await holder.query('begin');
    const begun = performance.now();
    const waited = expect(waiter.query('select 1')).rejects.toThrow('query_wait_timeout');
    const { status, stderr } = await run('docker', command());
    expect(stderr).toContain('a transaction is still open after 30 s');
    expect(status).toBe(1);
    await waited;
    expect((performance.now() - begun) / 1000).toBeCloseTo(120, -1);
    const backend = async () => (await holder.query<{ pid: number }>('select pg_backend_pid() as pid')).rows;
    const before = await backend();
    expect((await holder.query('commit')).command).toBe('COMMIT');
    expect(await backend()).not.toEqual(before);
  }, 180_000);
});
