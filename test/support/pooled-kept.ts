/** What a pool must do with the state that cannot move to another server connection. */
import { expect } from 'vitest';
import { must, results, setting, sharesWith, valueOf, type Case } from './pool-cases.js';
import { query } from './wire.js';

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

export const keptCases: Record<string, Case> = {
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
