/** The comparison of an import, between plain servers. */
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { psql, runSql, startProgram } from '../../../scripts/access/programs.js';
import { withSnapshot } from '../../../scripts/operations/import/compare/snapshot.js';
import { watchWrites } from '../../../scripts/operations/import/late-writes.js';
import { compare, comparedDatabase, oddSettings, plantedDifferences } from './compared-database.js';
import { PlainServer } from './plain-server.js';

describe.each([15, 17])('the comparison with PostgreSQL %i', (version) => {
  let old: PlainServer;
  let fresh: PlainServer;
  let databases = 0;

  beforeAll(async () => {
    const settings = ['max_connections=20', 'max_locks_per_transaction=10'];
    [old, fresh] = await Promise.all([PlainServer.start({ version, settings }), PlainServer.start({ settings })]);
    for (const server of [old, fresh])
      await server.sql('postgres', 'create role shop; create database shop owner shop');
    await old.sql('shop', comparedDatabase);
    await old.copy('shop', fresh, 'shop');
    await old.sql('postgres', oddSettings.map((setting) => `alter database shop set ${setting};`).join(''));
  });

  afterAll(async () => {
    await Promise.all([old, fresh].map(async (server) => server.remove()));
  });

  /** A new database on both servers, for which `script` has run on each. */
  async function onBoth(script: string, options: readonly [string, string] = ['', '']) {
    const name = `both_${(databases += 1)}`;
    for (const [index, server] of [old, fresh].entries()) {
      await server.sql('postgres', `create database ${name} owner shop ${String(options[index])}`);
      await server.sql(name, script);
    }
    return { name, sessions: [old.session(name), fresh.session(name)] as const };
  }

  it('accepts an equal copy, and leaves nothing on the old server', async () => {
    const objects =
      'select (select count(*) from pg_class), (select count(*) from pg_proc), count(*) from pg_namespace';
    const before = await old.sql('shop', objects);
    const layout = `select (select string_agg(mood::text, '' order by mood) from moods_0), child from child`;
    const [oldLayout, newLayout] = await Promise.all([old, fresh].map(async (server) => server.sql('shop', layout)));
    expect(newLayout?.split('|')[1], 'the order of the columns').not.toBe(oldLayout?.split('|')[1]);
    expect(newLayout?.split('|')[0], 'the rows of a partition').not.toBe(oldLayout?.split('|')[0]);

    const compared = await compare(old.session('shop'), fresh.session('shop'));

    expect(compared).toEqual({ tables: 11, rows: 40_020, sequences: 3 });
    expect(await old.sql('shop', objects)).toBe(before);
  });

  it.each(plantedDifferences)('finds %s', async (_, change, difference) => {
    await fresh.sql('postgres', 'drop database if exists changed; create database changed template shop');
    await fresh.sql('changed', change);

    const outcome = await compare(old.session('shop'), fresh.session('changed')).catch(String);

    expect(outcome).toMatch(/^UserError: the copy differs from the old database:\n.*$/);
    expect(outcome).toContain(difference);
  });

  it('runs the functions of indexes and statistics as a role that cannot become the superuser', async () => {
    const { name, sessions } = await onBoth(`
      set role shop;
      create function trap(value int) returns int immutable language plpgsql as $$
      begin
        if current_setting('trap.off', true) = 'yes' then return value; end if;
        begin perform set_config('role', 'none', true); exception when insufficient_privilege then null; end;
        begin perform set_config('session_authorization', 'postgres', true); exception when insufficient_privilege then null; end;
        raise 'the trap ran as %', current_user;
      end $$;
      set trap.off = yes;
      create table indexed as select 1 as id;
      create index on indexed ((id + trap(1)));
      reset role`);
    await expect(old.sql(name, 'select count(*) from indexed')).rejects.toThrow('the trap ran as postgres');

    await expect(compare(...sessions)).rejects.toThrow(/public.indexed cannot be read: the trap ran as shop$/);

    const ofSuperuser = `set trap.off = yes; drop table indexed; create table counted as select 1 as id;
      create statistics counts on (id + trap(1)) from counted; analyze counted`;
    for (const server of [old, fresh]) await server.sql(name, ofSuperuser);
    await expect(compare(...sessions)).rejects.toThrow(/the trap ran as pg_read_all_data$/);
  });

  it('reads tables whose functions name no schema, and fires no event trigger', async () => {
    const { sessions } = await onBoth(`
      set role shop;
      create function inner_part(text) returns text immutable language sql as 'select lower($1)';
      create table names (name text);
      create function outer_part(text) returns text immutable language sql as 'select public.inner_part($1)';
      create index on names (outer_part(name));
      create or replace function outer_part(text) returns text immutable language sql as 'select inner_part($1)';
      insert into names values ('A');
      create function refuse() returns event_trigger language plpgsql as $$ begin raise 'it fired'; end $$;
      reset role;
      create event trigger refuse on ddl_command_start execute function refuse()`);

    expect(await compare(...sessions)).toEqual({ tables: 1, rows: 1, sequences: 0 });
  });

  it.each([
    ['latin1', 'utf8', `'é'`],
    ['sql_ascii', 'sql_ascii', String.raw`E'\xe9'`],
  ])('compares the text of %s with that of %s', async (from, to, text) => {
    const options = (encoding: string) => `template template0 locale 'C' encoding ${encoding}`;
    const script = `create table "tëxts" as select ${text} as text`;
    const { name, sessions } = await onBoth(script, [options(from), options(to)]);
    expect(await compare(...sessions)).toEqual({ tables: 1, rows: 1, sequences: 0 });

    await fresh.sql(name, `update "tëxts" set text = 'e'`);
    await expect(compare(...sessions)).rejects.toThrow('public."tëxts": both sides have 1, but');
  });

  it('accepts keys that another encoding orders otherwise, but not other values', async () => {
    const options = (encoding: string) => `template template0 locale 'C' encoding ${encoding}`;
    const { name, sessions } = await onBoth(
      `create extension hstore;
       create table keys (value jsonb, part hstore, lexeme tsvector);
       insert into keys values ('{"é": [1, 2, 3, {}], "ab": null}', 'é=>1, ab=>NULL', '€:1 é:2'), (null, null, null)`,
      [options('win1252'), options('utf8')],
    );
    expect(await compare(...sessions)).toEqual({ tables: 1, rows: 2, sequences: 0 });

    const changes = [`value = '{"é": [1, 3, 2, {}], "ab": null}'`, `part = 'é=>NULL, ab=>1'`, `lexeme = '€:2 é:1'`];
    const rows = await fresh.sql(name, `select format('%L::keys', keys) from keys where value is not null`);
    for (const change of changes) {
      const again = `delete from keys where value is not null; insert into keys select (${rows}).*`;
      await fresh.sql(name, `${again}; update keys set ${change} where value is not null`);
      await expect(compare(...sessions), change).rejects.toThrow('public.keys: both sides have 2, but');
    }
  });

  it('reads the old database of a trial as it was, and lets its sequences move on', async () => {
    const { name, sessions } = await onBoth(`
      create table orders (id serial); insert into orders default values; create sequence countdown increment -1;
      select lo_from_bytea(7001, 'first')`);
    await withSnapshot(sessions[0], async (snapshot) => {
      const writes = `insert into orders default values; select nextval('countdown'), nextval('countdown');
        select lo_put(7001, 0, 'x'), lo_create(7002); create table later ()`;
      await old.sql(name, writes);
      expect(await compare(...sessions, { snapshot })).toEqual({ tables: 1, rows: 1, sequences: 2 });
      await expect(compare(...sessions)).rejects.toThrow('table public.later is missing in the copy');

      await fresh.sql(name, `select setval('orders_id_seq', 3)`);
      await expect(compare(...sessions, { snapshot })).rejects.toThrow('is at 3 in the copy, and at 2 in the old');
    });
    expect(await old.sql(name, `select count(*) from pg_stat_activity where state = 'idle in transaction'`)).toBe('0');
  });

  it("notices a superuser's write to a table that has been compared, also if that session stays", async () => {
    const { sessions } = await onBoth('create table late as select 1 as id');
    const [ours] = sessions;
    const theirs = { ...ours, variables: { ...ours.variables, PGAPPNAME: 'application' } };
    const stay = async (statement: string) => {
      const { child } = startProgram({ session: theirs, command: psql });
      child.stdin.write(`${statement}; select 'done';\n`);
      await once(child.stdout, 'data');
      return () => child.stdin.end();
    };

    const afterReading = await watchWrites(ours);
    await runSql(theirs, 'select count(*) from public.late; vacuum analyze public.late');
    await compare(...sessions);
    await afterReading();

    for (const write of [
      'update public.late set id = 2',
      'truncate public.late',
      "do 'begin perform lo_create(0); end'",
    ]) {
      const expectUnwritten = await watchWrites(ours);
      const leave = await stay(write);
      await expect(expectUnwritten(), write).rejects.toThrow('a superuser has written to the old database');
      leave();
    }
  });

  it('says why it could take no snapshot', async () => {
    const work = async () => Promise.resolve();
    await expect(withSnapshot(old.session('absent'), work)).rejects.toThrow('database "absent" does not exist');
  });

  it('compares more tables than the servers can lock at once, and names only the first differences', async () => {
    const { name, sessions } = await onBoth(
      String.raw`select format('create table t%s (id serial)', i) from generate_series(1, 2000) i \gexec`,
    );
    expect(await compare(...sessions)).toEqual({ tables: 2000, rows: 0, sequences: 2000 });

    await old.sql(
      name,
      String.raw`select format('insert into t%s values (1)', i) from generate_series(1, 25) i \gexec`,
    );
    await expect(compare(...sessions)).rejects.toThrow(/:(\n {2}the rows of .*){20}\n {2}and 5 more$/);
  });
});
