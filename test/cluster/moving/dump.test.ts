/** The file of `dump`, between plain servers. dumps.ts has the command itself, on a cluster. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { InterruptedError } from '../../../scripts/lib/errors.js';
import { lineReport } from '../../../scripts/lib/report.js';
import { dumpToFile } from '../../../scripts/operations/dump/dump-database.js';
import { eventually, wide } from '../../support/eventually.js';
import { ensureImageWithPackages, extendedContents, extendedDatabase } from '../../support/extended-database.js';
import { run } from '../../support/shell.js';
import { compare, comparedDatabase, oddSettings } from './compared-database.js';
import { PlainServer, type PlainOptions } from './plain-server.js';

const folder = mkdtempSync(join(tmpdir(), 'pgraft-dump-'));
const withJobs = ['shared_preload_libraries=timescaledb,pg_cron', 'cron.database_name=maps'];
const settings = [...withJobs, 'cron.use_background_workers=on', 'max_worker_processes=24'];
let source: PlainServer;
let files = 0;

const asInCluster = `template template0 locale_provider builtin locale 'C.UTF-8'`;

const roles = `
  create role shop login password 'of shop' createdb connection limit 7;
  create role "we'b \\ é" login noinherit password 'of web' valid until '2100-01-01' in role shop, pg_monitor;
  alter role shop set search_path = "a b", public;
  create role pgraft_read_shop; create role pgraft_read_other;
  create role analyst login in role pgraft_read_shop, pgraft_read_other;
  create role migrator createrole; set role migrator; create role "it's made"; reset role;
  create role outsider login password 'of another database';
  alter role postgres password 'of the superuser'`;

const withoutSchemas = `
  set role shop;
  create function inner_part(text) returns text immutable language sql as 'select lower($1)';
  create function outer_part(text) returns text immutable language plpgsql as 'begin return inner_part($1); end';
  create function inlined(text) returns text immutable language sql as 'select inner_part($1)';
  create table names (name text check (outer_part(name) <> ''), small text generated always as (inlined(name)) stored);
  insert into names values (E'\\\\unrestrict a'), ('SET transaction_timeout = 0;');
  grant select on names to pgraft_read_shop, "it's made";
  reset role`;

const definitions = `
  select rolname, rolcanlogin, rolinherit, rolcreatedb, rolconnlimit, rolvaliduntil, rolpassword,
         array(select roleid::regrole::text from pg_auth_members where member = r.oid and roleid::regrole::text <> 'pgraft_read_other' order by 1)
    from pg_authid r where rolname ~ '^(shop|we|analyst)' order by 1;
  select setdatabase = 0, setrole::regrole::text, setconfig from pg_db_role_setting
   where setdatabase in (0, (select oid from pg_database where datname = current_database())) order by 1, 2;
  select datdba::regrole, datacl, datcollate from pg_database where datname = current_database();
  select proname, proconfig, provolatile from pg_proc where proowner = 'shop'::regrole order by 1;
  select has_table_privilege('analyst', 'names', 'select'), count(*) from pg_event_trigger`;

beforeAll(async () => {
  source = await PlainServer.start({ image: ensureImageWithPackages(), settings });
  await source.sql(
    'postgres',
    `${roles}; create database shop owner shop ${asInCluster}; create database maps owner shop`,
  );
  await source.sql('shop', `${comparedDatabase}; ${withoutSchemas}`);
  await source.sql(
    'postgres',
    `revoke all on database shop from public; grant connect on database shop to pgraft_read_shop;
     alter role analyst in database shop set work_mem = '9MB';
     ${oddSettings.map((setting) => `alter database shop set ${setting};`).join('')}`,
  );
});

afterAll(async () => {
  await source.remove();
  rmSync(folder, { recursive: true });
});

async function dump(database: string, end = new AbortController().signal): Promise<string> {
  const file = join(folder, `${(files += 1)}.sql`);
  await dumpToFile(
    { ...source.session(), end },
    { database, file },
    lineReport(() => undefined),
  );
  return file;
}

async function startTarget(options: PlainOptions) {
  const target = await PlainServer.start(options);
  onTestFinished(async () => target.remove());
  const psql = [`${target.programs}psql`, '--host=/tmp', `--username=${options.superuser ?? 'postgres'}`, 'postgres'];
  const load = async (file: string) =>
    run('docker', ['exec', '--interactive', target.container, ...psql, '--file=-'], {
      input: readFileSync(file, 'utf8'),
    });
  return { target, load };
}

describe('the file', () => {
  it.each([
    { version: 15, superuser: 'admin' },
    { version: 17, superuser: 'postgres' },
  ])('creates the database and its roles on PostgreSQL $version, whose superuser is $superuser', async (options) => {
    const [file, { target, load }] = await Promise.all([dump('shop'), startTarget(options)]);

    const { status, output } = await load(file);

    expect(status, output).toBe(0);
    expect(output).toMatch(/The database shop is loaded.\n$/);
    expect(await compare(source.session('shop'), target.session('shop'))).toMatchObject({ rows: 40_022 });
    expect(await target.sql('shop', definitions)).toBe(await source.sql('shop', definitions));
    const others = `select rolname from pg_authid where rolname ~ 'outsider|other' or rolname = 'postgres' and rolpassword is not null`;
    expect(await target.sql('shop', others)).toBe('');
    const ofCreator = "select admin_option from pg_auth_members where member = 'migrator'::regrole";
    expect(await target.sql('shop', ofCreator)).toBe(options.version === 15 ? '' : 't');

    const again = await load(file);
    expect(again.status).toBe(3);
    expect(again.output).toContain('nothing was loaded: this server already has a database shop');
  });

  it('takes any name, leaves a role that exists as it is, and changes nothing if an extension is missing', async () => {
    const name = `it's "ö" = \\ :x`;
    await source.sql('postgres', `create database "${name.replaceAll('"', '""')}" owner shop`);
    await source.sql(name, 'create table notes as select 1 as id');
    const { target, load } = await startTarget({ version: 17 });
    await target.sql('postgres', 'create role shop');

    const { status, output } = await load(await dump(name));

    expect(status, output).toBe(0);
    expect(output).toContain('role shop already exists, and keeps its password');
    expect(output).toContain(`The database ${name} is loaded.`);
    expect(await target.sql(name, `select id, rolpassword from notes, pg_authid where rolname = 'shop'`)).toBe('1|');

    await source.sql(name, 'create extension postgis; create role later');
    await target.sql('postgres', `drop database "${name.replaceAll('"', '""')}"`);
    expect((await load(await dump(name))).output).toContain('nothing was loaded: install the extension postgis');
    expect(await target.sql('postgres', `select to_regrole('later')`)).toBe('');
  });

  it('has hypertables and the rows of extensions, and brings the jobs of pg_cron turned off', async () => {
    const jobs = `
      create extension pg_cron; create table ticks (id int);
      select cron.schedule('tick', '1 seconds', 'insert into public.ticks values (1)'), cron.schedule('off', '* * * * *', 'select');
      update cron.job set active = false where jobname = 'off'`;
    await source.sql('maps', `${extendedDatabase}; ${jobs}`);
    const [file, { target, load }] = await Promise.all([
      dump('maps'),
      startTarget({ image: ensureImageWithPackages(), settings }),
    ]);

    const { status, output } = await load(file);

    expect(status, output).toBe(0);
    expect(await target.sql('maps', extendedContents)).toBe(await source.sql('maps', extendedContents));
    const insert = `insert into metrics (at) values (now() + '1 year') returning id; select count(*) from only metrics`;
    expect(await target.sql('maps', insert)).toBe('16002\n0');
    expect(await target.sql('maps', 'select jobname, active from cron.job order by 1')).toBe('off|f\ntick|f');
    const ticks = async () => Number(await target.sql('maps', 'select count(*) from ticks'));
    const before = await ticks();
    await target.sql('maps', String(/To start them, run: (.*)/.exec(output)?.[1]));
    await eventually('the job', ticks, (now) => now > before, wide);
    expect(await target.sql('maps', 'select jobname from cron.job where active')).toBe('tick');
  });
});

describe('a dump that ends early', () => {
  const dumping = `from pg_stat_activity where application_name = 'pg_dump'`;
  const sessions = async (where: string) => source.sql('postgres', `select count(*) ${dumping} ${where}`);

  /** Begins a dump that waits for a table's lock. */
  async function heldDump(end?: AbortSignal) {
    const holder = source.sql('shop', 'begin; lock table names; select pg_sleep(600) as holder').catch(String);
    onTestFinished(async () => {
      await source.sql(
        'postgres',
        `select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'`,
      );
      await holder;
    });
    const locks = async () =>
      source.sql('postgres', `select count(*) from pg_stat_activity where wait_event = 'PgSleep'`);
    await eventually('the lock', locks, (count) => count === '1', wide);
    const before = readdirSync(folder);
    const outcome = dump('shop', end).catch(String);
    await eventually(
      'pg_dump',
      async () => sessions(`and wait_event = 'relation'`),
      (count) => count === '1',
      wide,
    );
    return { before, outcome };
  }

  it('leaves no file if its session is ended', async () => {
    const { before, outcome } = await heldDump();
    await source.sql('postgres', `select pg_terminate_backend(pid) ${dumping}`);
    expect(await outcome).toMatch(/no file was written, because pg_dump failed .*administrator command/s);
    expect(readdirSync(folder)).toEqual(before);
  });

  it('leaves neither a file nor a session after Ctrl-C', async () => {
    const interruption = new AbortController();
    const { before, outcome } = await heldDump(interruption.signal);
    interruption.abort(new InterruptedError('SIGINT', 'interrupted'));
    expect(await outcome).toContain('interrupted');
    expect(readdirSync(folder)).toEqual(before);
    // pg_dump would give up by itself after a minute
    await eventually(
      'the end of pg_dump',
      async () => sessions(''),
      (count) => count === '0',
      30_000,
    );
  });
});
