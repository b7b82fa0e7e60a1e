/** The checks of an import on real catalogs: from plain PostgreSQL 15 and 17 to the image's, without a cluster around it. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { localEngine } from '../../../scripts/access/engines.js';
import { runSql, type Session } from '../../../scripts/access/programs.js';
import { noCancellation } from '../../../scripts/lib/cancellation.js';
import { expectEmpty } from '../../../scripts/operations/import/checks/empty.js';
import { notesOf, refusalOf } from '../../../scripts/operations/import/checks/findings.js';
import { judge } from '../../../scripts/operations/import/checks/judge.js';
import { readOldDatabase, readOldServer } from '../../../scripts/operations/import/checks/read-old.js';
import { readPrimary } from '../../../scripts/operations/import/checks/read-target.js';
import { declare, key, useCatalogServer } from '../../support/catalog-server.js';
import { ensureImageWithPackages, extendedDatabase } from '../../support/extended-database.js';
import { docker } from '../../support/shell.js';
import { PlainServer } from './plain-server.js';

/** Only the first statement's roles have nothing to do with the database. */
const contents = `
  create role stranger login; create role club; create role fan login in role club;
  create role shop login createdb; create role admin superuser login; create role "Audit ""team""" bypassrls;
  create role watchers in role pg_monitor; create role readers; create role future; create role tuned;
  create role analyst login connection limit 3 in role readers, watchers, club;
  create role api login noinherit in role readers; create role guest;
  alter role analyst set search_path = "$user", "Sales"; alter role api set pgrst.jwt_secret = 'hush';
  create database shop owner shop template template0 encoding 'UTF8' locale 'en_US.UTF-8';
  grant connect on database shop to guest; alter role tuned in database shop set work_mem = '8MB';
  \\connect shop
  set search_path = public;
  create extension citext; create type span as range (subtype = float8);
  create table orders (id int primary key, note citext collate ucs_basic); alter table orders owner to shop;
  create unlogged table carts (); alter table carts owner to admin;
  grant select (id) on orders to readers; create policy audit on orders to "Audit ""team""" using (true);
  alter default privileges for role shop grant select on tables to future;
  create function raw(int) returns int language internal as 'int4abs'`;

const end = noCancellation.end;

// conda-forge builds PostgreSQL 15 without ICU
describe.each([
  [15, "lc_collate 'C' lc_ctype 'en_US.UTF-8'"],
  [17, "locale_provider icu icu_locale 'de-DE'"],
])('from PostgreSQL %d', (version, locale) => {
  const { container, deploy } = useCatalogServer(`import-checks-${version}`);
  const variables = { PGHOST: '127.0.0.1', PGPASSWORD: key };
  const primary: Session = { engine: localEngine(), container, variables, end };
  let server: PlainServer;
  let old: Session;

  beforeAll(async () => {
    server = await PlainServer.start({ version });
    old = server.session('shop');
    await server.sql('postgres', contents);
  }, 600_000);
  afterAll(async () => {
    await server.remove();
  });

  async function check(settings: object | undefined, asSuperuser: boolean, source = old) {
    const declared = settings === undefined ? { roles: [], databases: [] } : declare(settings);
    const database = source.database ?? '';
    const target = { ...(await readPrimary(primary, database)), database, declared, isEmpty: true, packages: [] };
    const facts = await readOldDatabase(source, target.lockTable, []);
    const findings = judge(await readOldServer(source), facts, target, asSuperuser);
    const declaring = { isOwnStack: false, deploy: 'start' };
    const refusal = refusalOf(findings, declaring);
    const edit = JSON.parse(`{${refusal?.split('repeat the import:\n')[1] ?? ''}}`) as object;
    return { refusal, edit, notes: notesOf(findings, declaring) };
  }

  it('prints an edit after whose deploy nothing is left to refuse', async () => {
    const { refusal, edit } = await check(undefined, false);
    expect(refusal).toContain('only a superuser can create function public.raw(integer); drop');
    const group = { login: false };
    expect(edit).toEqual({
      roles: {
        ...{ shop: { createDatabase: true }, readers: group, future: group, tuned: group, guest: group },
        'Audit "team"': { ...group, bypassRls: true },
        watchers: { ...group, memberOf: ['pg_monitor'] },
        analyst: {
          connectionLimit: 3,
          memberOf: ['readers', 'watchers'],
          settings: { search_path: '"$user", "Sales"' },
        },
        api: { inherit: false, memberOf: ['readers'] },
      },
      databases: { shop: { owner: 'shop', locale: 'en_US.UTF-8' } },
    });
    await deploy(edit);
    expect(await check(edit, true)).toEqual({
      refusal: undefined,
      edit: {},
      notes: [
        'role api does not keep its setting pgrst.jwt_secret',
        expect.stringContaining('unlogged tables public.carts'),
      ],
    });
  });

  it('prints the statement that creates a database whose locale cannot be declared', async () => {
    await runSql(old, `create database german template template0 ${locale}`);
    const source = { ...old, database: 'german' };
    const { refusal = '', edit } = await check(undefined, false, source);
    const [, word = ''] = /-c (.*), and deploy/.exec(refusal) ?? [];
    await docker(
      'exec',
      '--env',
      `PGPASSWORD=${key}`,
      container,
      'sh',
      '-c',
      `psql -h 127.0.0.1 -U postgres -c ${word}`,
    );
    await deploy(edit);
    expect(await check(edit, false, source)).toEqual({ refusal: undefined, edit: {}, notes: [] });
  });

  it('takes what a deploy has created for empty, and nothing else', async () => {
    const extensions = ['citext', 'pg_stat_statements', { name: 'pg_trgm', schema: 'ext' }];
    await deploy({ roles: { web: { readWrite: ['blank'] } }, databases: { blank: { owner: 'app', extensions } } });
    const blank = { ...primary, database: 'blank' };
    for (const [create, drop, words] of [
      ['create table public.t ()', 'drop table public.t', 'table public.t'],
      ['create function public.f() returns int return 1', 'drop function public.f', 'function public.f()'],
      ['create type public.e as enum ()', 'drop type public.e', 'type public.e'],
      ['select lo_create(7)', 'select lo_unlink(7)', 'large object 7'],
    ] as const) {
      await expectEmpty(primary, 'blank');
      await runSql(blank, create);
      await expect(expectEmpty(primary, 'blank')).rejects.toThrow(`it has ${words};`);
      await runSql(blank, drop);
    }
  });
});

it('reads what the extensions of the old database need', async () => {
  const libraries = 'shared_preload_libraries=timescaledb,pg_cron,pg_partman_bgw';
  const settings = [libraries, 'cron.database_name=shop', 'cron.timezone=Europe/Berlin', 'max_worker_processes=0'];
  const server = await PlainServer.start({ image: ensureImageWithPackages(), settings });
  onTestFinished(async () => server.remove());
  await server.sql('postgres', 'create role shop; create database shop owner shop');
  // as a target, it would lose the jobs that pg_cron keeps there for another database
  await server.sql('shop', 'create extension pg_cron');
  await expectEmpty(server.session('shop'), 'shop');
  await server.sql('shop', "select cron.schedule_in_database('tidy', '0 0 1 1 *', 'select 1', 'postgres')");
  await expect(expectEmpty(server.session('shop'), 'shop')).rejects.toThrow('it has job 1 of pg_cron for database');
  await server.sql('shop', 'drop extension pg_cron');
  await server.sql(
    'shop',
    `${extendedDatabase}; create extension pg_cron; create view runs as table cron.job_run_details`,
  );
  expect(await readOldDatabase(server.session('shop'), { perProcess: 64, processes: 100 }, [])).toMatchObject({
    ...{ named: ['shop'], needsSuperuser: [], licensed: [], collations: [], usesCron: true },
    libraries: ['timescaledb', 'pg_cron', 'pg_partman_bgw'],
    librarySettings: { 'cron.timezone': 'Europe/Berlin', 'timescaledb.license': 'apache' },
    onCron: ['rule _RETURN on view public.runs'],
  });
}, 600_000);
