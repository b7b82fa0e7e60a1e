/**
 * What a pool must do with the state of its clients' sessions. A pool hands out the server connection that was free last.
 * So in an otherwise quiet pool, clients that take turns share one connection, unless one of them keeps it.
 */
import { expect } from 'vitest';
import type { Case } from './pool-cases.js';
import { bind, copyDone, execute, flush, parse, query, sync, type Wire } from './wire.js';

/** The rows and the errors, as `row …` and `error …`. */
async function results(client: Wire, ...messages: Buffer[]): Promise<string[]> {
  return (await client.ask(...messages)).filter((answer) => /^(row|error|disconnected)/.test(answer));
}

async function valueOf(client: Wire, expression: string): Promise<string> {
  return (await results(client, query(`select ${expression}`))).join().replace(/^row /, '');
}

async function must(client: Wire, sql: string): Promise<void> {
  expect((await results(client, query(sql))).filter((answer) => !answer.startsWith('row '))).toEqual([]);
}

const setting = (name: string) => `coalesce(current_setting('${name}', true), '')`;
const processOf = async (client: Wire) => valueOf(client, 'pg_backend_pid()');
const sharesWith = async (client: Wire, other: Wire) => (await processOf(client)) === (await processOf(other));

/** Runs `work` while `other` holds the server connection that `client` has used last. */
async function elsewhere<Result>(other: Wire, work: () => Promise<Result>): Promise<Result> {
  await must(other, 'begin');
  const result = await work();
  await must(other, 'rollback');
  return result;
}

const zone = (name: string) => ({ options: `-c TimeZone=${name}` });
const midnight = "select to_char(timestamptz '2027-01-08 00:00', 'DD HH24:MI')";
const run = [bind('x'), execute, sync];

const settings: Record<string, Case> = {
  async 'a setting follows its client and reaches no other, however it was made'(client, other) {
    const long = 'x'.repeat(20_000);
    const ways = [
      ["set app.tenant = 'acme'", 'app.tenant', 'acme'],
      ["set app.tenant = 'ACME'", 'app.tenant', 'ACME'],
      [`select set_config('app.long', '${long}', false)`, 'app.long', long],
      ["do $$ begin perform set_config('search_path', 'elsewhere', false); end $$", 'search_path', 'elsewhere'],
      ['set synchronous_commit = off', 'synchronous_commit', 'off'],
      ["begin; set work_mem = '7MB'; set local work_mem = '9MB'; commit", 'work_mem', '7MB'],
      ["begin; set work_mem = '11MB'; rollback", 'work_mem', '7MB'],
      ['set role pg_database_owner', 'role', 'pg_database_owner'],
      ['reset app.tenant', 'app.tenant', ''],
      ["begin; set app.tenant = 'hidden'; set local app.tenant to default; commit", 'app.tenant', 'hidden'],
    ] as const;
    const names = ways.map(([, name]) => setting(name)).join();
    const untouched = await valueOf(other, names);
    for (const [sql, name, value] of ways) {
      await must(client, sql);
      expect(await valueOf(other, names), sql).toBe(untouched);
      expect(await valueOf(client, setting(name)), sql).toBe(value);
      expect(await elsewhere(other, async () => valueOf(client, setting(name))), sql).toBe(value);
    }
    expect(await sharesWith(client, other)).toBe(true);
  },

  async 'two clients keep values that differ only in case, also in pipelines'(client, other) {
    const set = (value: string) => [parse(`set app.tenant = '${value}'`), bind(), execute, sync];
    const read = query(`select ${setting('app.tenant')}`);
    expect(await results(client, ...set('first'), read, ...set('acme'), flush)).toEqual(['row first']);
    expect(await results(other, flush, flush, ...set('Acme'), read)).toEqual(['row Acme']);
    expect(await results(client, read, read)).toEqual(['row acme', 'row acme']);
  },

  async "a client can neither turn the server's reports off nor send the pool's message"(client, other) {
    await must(client, "set pgraft_pool.reports = 'off'; set client_min_messages = error; set app.tenant = 'acme'");
    expect(await valueOf(other, setting('app.tenant'))).toBe('');
    await must(client, 'listen own');
    const newClient = Buffer.from('h\0\0\0\x05\0', 'latin1');
    expect(await results(client, flush, flush, newClient, sync)).toEqual(['error 08P01', 'disconnected']);
  },

  async "a client whose first message is broken does not leave another's settings to the next"(client, other, open) {
    const withBody = (type: string) => Buffer.from(`${type}\0\0\0\x05\0`, 'latin1');
    const next = await open();
    await must(client, "set app.tenant = 'acme'");
    expect(await results(other, withBody('S'))).toEqual(['error 08P01', 'disconnected']);
    expect(await valueOf(next, setting('app.tenant'))).toBe('');
    const lateFlush = [parse('select'), bind(), execute, sync, copyDone, withBody('H')];
    expect(await client.askUntil(() => false, ...lateFlush)).toContain('disconnected');
    expect(await valueOf(next, '1')).toBe('1');
  },

  async 'RESET ALL and DISCARD ALL return to the values of the login'(_, other, open) {
    const tokyo = await open(zone('Asia/Tokyo'));
    for (const command of ['reset all', 'discard all']) {
      await must(tokyo, "set time zone 'Europe/Berlin'");
      await must(other, 'select');
      await must(tokyo, command);
      expect(await elsewhere(other, async () => valueOf(tokyo, setting('TimeZone')))).toBe('Asia/Tokyo');
    }
  },

  async 'a DateStyle that names only the format does not take the order from another client'(client, _, open) {
    const usual = await valueOf(client, setting('DateStyle'));
    await must(await open({ options: '-c DateStyle=German,DMY' }), 'select');
    expect(await valueOf(await open({ options: '-c DateStyle=ISO' }), setting('DateStyle'))).toBe(usual);
  },

  async 'a client whose settings cannot be made again is disconnected before its statement runs'(client, other) {
    await must(other, 'create text search configuration pool_search (copy = simple)');
    await must(client, "set default_text_search_config = 'pool_search'");
    await must(other, 'drop text search configuration pool_search');
    const answers = await results(client, query('insert into pool_numbers values (-1)'));
    expect([answers[0], answers.at(-1)]).toEqual(['error 22023', 'disconnected']);
    expect(await valueOf(other, 'count(*) from pool_numbers where i = -1')).toBe('0');
  },

  async 'clients in different time zones do not share a statement'(_, __, open) {
    const clients = [await open(zone('Asia/Tokyo')), await open(zone('America/New_York'))];
    for (const client of clients) await client.ask(parse(midnight, 'x'), sync);
    for (const client of [...clients, ...clients]) expect(await results(client, ...run)).toEqual(['row 08 00:00']);
  },

  async 'a statement that was parsed under SET LOCAL is not shared'(client, other) {
    const inTokyo = async (...messages: Buffer[]) =>
      results(client, query("begin; set local time zone 'Asia/Tokyo'"), ...messages, query('commit'));
    await other.ask(parse(midnight, 'x'), sync);
    await inTokyo(parse(midnight, 'x'), sync);
    expect(await results(other, ...run)).toEqual(['row 08 00:00']);
    expect(await inTokyo(...run)).toEqual(['row 08 00:00']);
  },

  async "a function's plan does not keep another client's time zone"(client, other, open) {
    const body = `begin return (${midnight}); end`;
    await must(client, `create function pool_midnight() returns text language plpgsql as $$ ${body} $$`);
    const answers: string[] = [];
    for (const name of ['Asia/Tokyo', 'America/New_York'])
      answers.push(await valueOf(await open(zone(name)), 'pool_midnight()'));
    await must(client, 'select pool_midnight()');
    const local = "begin; set local time zone 'Asia/Tokyo'; select pool_midnight(); commit";
    answers.push(...(await results(other, query(local))), await valueOf(client, 'pool_midnight()'));
    await must(client, 'drop function pool_midnight');
    expect(answers).toEqual(['08 00:00', '08 00:00', 'row 08 00:00', '08 00:00']);
  },

  async "a function's plan does not hide a client's temporary table"(client, other) {
    const body = 'begin insert into pool_numbers values (-2); end';
    await must(client, `create function pool_put() returns void language plpgsql as $$ ${body} $$`);
    await must(client, 'create temp table own () on commit drop');
    await must(client, 'select pool_put()');
    await must(other, 'create temp table pool_numbers (i int) on commit drop; select pool_put()');
    await must(client, 'drop function pool_put');
    expect(await valueOf(client, 'count(*) from pool_numbers where i = -2')).toBe('1');
  },

  async "currval() and lastval() give the client's own value or an error"(client, other) {
    const own = await valueOf(client, "nextval('pool_sequence')");
    expect(await valueOf(client, "currval('pool_sequence'), lastval()")).toBe(`${own},${own}`);
    for (const value of ["currval('pool_sequence')", 'lastval()'])
      expect(await valueOf(other, value)).toBe('error 55000');
    expect(await sharesWith(client, other)).toBe(true);
  },

  async "one client's seed does not decide another's random numbers"(client, other) {
    const draws: string[] = [];
    for (const sql of ['select setseed(0.5)', 'set seed = 0.5', 'select setseed(0.5)', 'set seed = 0.5']) {
      await must(client, sql);
      draws.push(await valueOf(other, 'random()'));
    }
    expect(new Set(draws).size).toBe(draws.length);
  },
};

/** How a client creates a state, an expression that is 1 only where the state is, and how the client gives it up. */
const states = [
  [
    'select pg_advisory_lock(7)',
    "count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid()",
    'select pg_advisory_unlock(7)',
  ],
  ['create temp table own (i int primary key)', "count(to_regclass('pg_temp.own'))", 'drop table own'],
  [
    'create function pg_temp.own() returns int return 1',
    "count(*) from pg_proc where proname = 'own' and pronamespace = pg_my_temp_schema()",
    'discard temp',
  ],
  ["do $$ begin execute 'listen own'; end $$", 'count(*) from pg_listening_channels()', 'unlisten *'],
  ['declare own cursor with hold for select', "count(*) from pg_cursors where name = 'own'", 'close own'],
  ['prepare own as select', 'count(*) from pg_prepared_statements where from_sql', 'deallocate own'],
  ["set idle_session_timeout = '1h'", `(${setting('idle_session_timeout')} = '1h')::int`, 'reset all'],
  [
    "select set_config('app.huge', repeat('x', 100000), false) is null",
    `(length(${setting('app.huge')}) = 100000)::int`,
    'discard all',
  ],
] as const;

const kept: Record<string, Case> = {
  async 'state that cannot move keeps its server connection until the client gives it up'(client, other) {
    for (const [create, count, giveUp] of states) {
      await must(client, create);
      expect([await valueOf(other, count), await valueOf(client, count)], create).toEqual(['0', '1']);
      expect(await sharesWith(client, other), create).toBe(false);
      await must(client, giveUp);
      expect(await sharesWith(client, other), giveUp).toBe(true);
    }
  },

  async 'state that ends with its transaction keeps no server connection'(client, other) {
    for (const sql of [
      'create temp table own (i serial primary key, t text) on commit drop',
      'select pg_advisory_xact_lock(7)',
      'begin; listen own; create temp table own (); declare own cursor with hold for select; rollback',
    ]) {
      await must(client, sql);
      expect(await sharesWith(client, other), sql).toBe(true);
    }
  },

  async "a client's lock ends when the client leaves"(client, other) {
    await must(client, 'select pg_advisory_lock(7)');
    expect(await valueOf(other, 'pg_try_advisory_lock(7)')).toBe('f');
    client.end();
    await must(other, 'select pg_advisory_lock(7), pg_advisory_unlock(7)');
  },

  async 'a notification reaches the client that listens, and no other'(client, other) {
    await must(client, 'listen own');
    expect(await other.ask(query('notify own'))).toEqual(['NOTIFY', 'ready I']);
    expect(await client.askUntil(({ length }) => length > 0)).toEqual(['notification']);
  },
};

export const sessionCases = { ...settings, ...kept };

/** These need every place for kept connections on the server, and a `pool_privileged()` that the superuser has made. */
export const limitCases: Record<string, Case> = {
  async 'a setting that the client could not make itself keeps its server connection'(client, other) {
    await must(client, 'select pool_privileged()');
    expect(await valueOf(other, setting('deadlock_timeout'))).toBe('1s');
    expect(await valueOf(client, setting('deadlock_timeout'))).toBe('7s');
    expect(await sharesWith(client, other)).toBe(false);
    await must(client, 'reset all');
    expect(await sharesWith(client, other)).toBe(true);
  },

  async 'kept connections starve nobody, and beyond their limit the statement fails'(client, other, open) {
    const limit = Math.floor(Number(await valueOf(client, setting('max_connections'))) / 4);
    const first = await open();
    await must(first, 'listen own');
    for (let count = 1; count < limit; count += 1) await must(await open(), 'listen own');
    const creations = states.map(([create]) => create).filter((create) => !create.includes('pg_temp.'));
    for (const create of [...creations, 'select pool_privileged()'])
      expect((await results(client, query(create))).at(-1), create).toBe('error 53400');
    await must(client, "set app.tenant = 'acme'; create temp table own (i serial primary key) on commit drop");
    expect(await sharesWith(client, other)).toBe(true);
    await must(first, 'unlisten *');
    await must(client, 'listen own');
  },
};

export const privilegedFunction = `
  create function pool_privileged() returns text language sql security definer
  return set_config('deadlock_timeout', '7s', false)`;
