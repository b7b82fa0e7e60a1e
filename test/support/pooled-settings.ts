/**
 * What a pool must do with its clients' settings, and with what those leave on a server connection. A pool hands out the
 * connection that was free last. So in an otherwise quiet pool, clients that take turns share one connection.
 */
import type pg from 'pg';
import { expect } from 'vitest';
import { must, results, setting, sharesWith, valueOf, type Case } from './pool-cases.js';
import { bind, copyDone, execute, flush, message, parse, query, sync, Wire } from './wire.js';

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

export const settingCases: Record<string, Case> = {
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
    const newClient = message('h', Buffer.alloc(1));
    expect(await results(client, flush, flush, newClient, sync)).toEqual(['error 08P01', 'disconnected']);
  },

  async "a client whose first message is broken does not leave another's settings to the next"(client, other, open) {
    const withBody = (type: string) => message(type, Buffer.alloc(1));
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

/** Nothing proves to a server that a client is a pool, so the pool's message must give a direct client no more rights. */
export async function expectNoRightsForFalsePool(direct: pg.ClientConfig): Promise<void> {
  const name = 'plpgsql.variable_conflict';
  const client = await Wire.open({ ...direct, options: `-c ${name}=use_column` }, { 'pgraft_pool.reports': '1' });
  const newClient = (startup: string) => [flush, flush, message('h', Buffer.from(`\x01${startup}\0\0`))];
  const show = query(`do $$ begin end $$; select ${setting(name)}`);
  const answers = await results(client, ...newClient(`${name}\0error\0`), ...newClient(''), show);
  client.end();
  expect(answers).toEqual(['row error']);
}
