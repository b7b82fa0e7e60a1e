/** The dump and load of `restore --database`, from a plain PostgreSQL into a cluster of one server in the same container. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readArchitectureChange } from '../../../scripts/access/architecture.js';
import { openDocker } from '../../../scripts/access/docker.js';
import { localEngine } from '../../../scripts/access/engines.js';
import { noCancellation } from '../../../scripts/lib/cancellation.js';
import {
  findGivenOwner,
  findOwner,
  readDestination,
} from '../../../scripts/operations/backups/database/destination.js';
import { dumpDatabase, findFormerDatabase, type Dump } from '../../../scripts/operations/backups/database/dump.js';
import { dropUnfinishedCopies, loadCopy } from '../../../scripts/operations/backups/database/load.js';
import type { TemporaryServer } from '../../../scripts/operations/backups/database/temporary-server.js';
import { readRows, runSql, type Session } from '../../../scripts/access/programs.js';
import type { SqlRow } from '../../../scripts/access/sql.js';
import { otherArchitecture } from '../../support/architecture.js';
import { eventually, wide } from '../../support/eventually.js';
import {
  ensureImageWithPackages,
  extendedContents,
  extendedDatabase,
  watchfulCode,
} from '../../support/extended-database.js';
import { expectWhole } from '../../support/lived-in/check.js';
import { fillLivedIn } from '../../support/lived-in/contents.js';
import { NodeContainer } from '../../support/node-container.js';

const roles = `create role shop login; create role web login; create role analyst login; create role clerk;
  create role pgraft_read_shop; create role "Team" nologin; create role team_login login in role "Team"`;
const libraries = 'timescaledb,pg_cron';

let node: NodeContainer;
let primary: Session;
let source: TemporaryServer;

const sql = async (server: Session, database: string, text: string, login?: string) =>
  (
    await runSql(
      { ...server, database, ...(login !== undefined && { login }) },
      `set search_path = public, topology; ${text}`,
    )
  ).trim();

beforeAll(async () => {
  const place = { prefix: `pgtest-${process.pid}`, network: 'none', image: ensureImageWithPackages() };
  const options = ['--no-healthcheck', '--env', `PGRAFT_PRELOAD_LIBRARIES=${libraries}`];
  const own = ['--add-host', `${place.prefix}-one:127.0.0.1`];
  const settings = "shared_buffers = '32MB'\nmax_worker_processes = 24\ncron.database_name = 'planned'";
  node = new NodeContainer({ place, name: 'one', id: 1, settings, options: [...options, ...own] });
  node.create();
  node.configure();
  node.exec(['pgraft-node', 'initialize']);
  const start = `initdb -D /tmp/source --no-sync -U postgres && pg_ctl start -D /tmp/source -l /tmp/source.log -o "-k /tmp -h ''
    -c fsync=off -c shared_preload_libraries=${libraries} -c cron.database_name=jobs -c max_worker_processes=0 -c max_prepared_transactions=1"`;
  node.exec(['bash', '-c', start.replace('\n', '')]);
  primary = { engine: localEngine(), container: node.hostname, end: noCancellation.end };
  source = { ...primary, socket: '/tmp', restart: async () => Promise.reject(new Error('its locks are enough')) };
  await eventually('the group', () => node.sql('select pgraft_init()'), Boolean, 60_000);
  await eventually('writes', () => node.sql(`${roles}; select 1`), Boolean, 60_000);
  await sql(source, 'postgres', `${roles}; create role gone`);
}, 600_000);
afterAll(() => {
  (node as NodeContainer | undefined)?.dispose();
});

async function make(name: string, script: string, options = ''): Promise<void> {
  await sql(source, 'postgres', `create database ${name} owner shop ${options}`);
  await sql(source, name, script);
}

async function copy(name: string, into: string, { owner = 'shop', change = (dump: Dump) => dump } = {}) {
  const destination = await readDestination(primary, into);
  const dump = change(await dumpDatabase(source, await findFormerDatabase(source, name), destination));
  const warnings = await loadCopy({ dump, source, primary, owner: await findOwner(primary, name, owner), into });
  return { warnings, leftOut: [...dump.contents.ofCron, ...dump.plan.leftOut] };
}

/** The database's path would find the wrong loud(). Each function in "Own" logs who runs it, and some would hide built-in ones. */
const pathlessCode = `
  alter database pathless set search_path = public;
  alter role shop in database pathless set search_path = "Own", pg_catalog, public;
  set role shop;
  create schema "Own";
  set search_path = "Own", public;
  create function public.loud(text) returns text immutable return 'wrong';
  create function loud(text) returns text immutable language plpgsql
    as $$ begin raise log 'loud was run by %', session_user; return upper($1); end $$;
  create function public.shout(text) returns text immutable language sql set search_path from current as 'select loud($1)';
  create function doubled(text) returns text immutable return $1 || $1;
  create function public.twice(text) returns text language sql as 'select doubled($1)';
  create function public.own() returns int set search_path = pg_catalog return 1;
  create table public.words (word text check (shout(word) <> ''), shouted text generated always as (shout(word)) stored,
    repeated text generated always as (twice(word)) stored);
  insert into words values ('a');
  create index on words (shout(word));
  create materialized view public.summary as select shout(word) from words;
  alter function shout reset search_path;
  create view public.sized as select cardinality(array[word]) from words;
  create function cardinality(text[]) returns int language plpgsql
    as $$ begin raise log 'cardinality was run by %', session_user; return 0; end $$;
  create function format(text, oid, text) returns text language plpgsql
    as $$ begin raise log 'format was run by %', session_user; return ''; end $$;
  create function lo_create(oid) returns oid language plpgsql
    as $$ begin raise log 'lo_create was run by %', session_user; return 0; end $$;
  select lo_from_bytea(0, 'large')`;

const databases = async () => sql(primary, 'postgres', 'select datname from pg_database order by 1');

describe('a copy', () => {
  it('has every row of partitions, hypertables and the tables of extensions, and no scheduled job', async () => {
    const job = `insert into _timescaledb_config.bgw_job (application_name, schedule_interval, max_runtime, max_retries, retry_period, proc_schema, proc_name, owner)
      values ('mine', '1s', '0', -1, '1s', 'public', 'work', 'gone')`;
    await make('extended', `${extendedDatabase}; ${job}`);
    const contents = await sql(source, 'extended', extendedContents);
    expect(contents).toMatch(/^0\|80\|.*\n1\|16001\|/);
    expect(await copy('extended', 'extended_before')).toEqual({ warnings: [], leftOut: [] });
    const inCopy = async (text: string) => sql(primary, 'extended_before', text);
    expect(await inCopy(extendedContents)).toBe(contents);
    expect(await inCopy('select bool_or(scheduled) from _timescaledb_config.bgw_job')).toBe('f');
    expect(await inCopy('select owner from _timescaledb_config.bgw_job where id >= 1000')).toBe('shop');
    const lent = `select has_table_privilege('shop', '_timescaledb_config.bgw_job', 'insert'),
      has_table_privilege('shop', 'spatial_ref_sys', 'insert'), has_table_privilege('shop', 'partman.part_config', 'insert')`;
    expect(await inCopy(lent)).toBe('f|f|t');
    const write =
      "set role shop; insert into metrics (at) values ('2001-01-01') returning id; select count(*) from only metrics";
    expect(await inCopy(write)).toBe('16002\n0');
  });

  it('has the hypertables of a TimescaleDB that the owner has created', async () => {
    await make(
      'timed',
      `set role shop; create extension timescaledb; create table beats (at date not null);
       select create_hypertable('beats', 'at'); insert into beats select date '2026-01-01' + n from generate_series(1, 30) n`,
    );
    expect(await copy('timed', 'timed_before')).toEqual({ warnings: [], leftOut: [] });
    const write = `insert into beats values ('2001-01-01'); select count(*) from beats; select count(*) from only beats;
      select extowner::regrole from pg_extension where extname = 'timescaledb'`;
    expect(await sql(primary, 'timed_before', `set role shop; ${write}`)).toBe('31\n0\nshop');
  });

  it("runs the owner's code in no session of a superuser", async () => {
    await make('watched', watchfulCode);
    expect(await copy('watched', 'watched_before')).toEqual({ warnings: [], leftOut: ['EVENT TRIGGER on_ddl'] });
    expect(node.log()).toContain('watch ran as shop');
    expect(await sql(primary, 'watched_before', 'table summary; copy guarded (id) to stdout')).toBe('3\n1\n2');
  });

  it('of the lived-in database is whole, until a row, an owner or a right changes', async () => {
    await sql(source, 'postgres', 'create database shop owner shop');
    await fillLivedIn(async (script) => sql(source, 'shop', script), 'basic');
    expect(await copy('shop', 'shop_before')).toEqual({ warnings: [], leftOut: [] });
    const expected = { part: 'basic', wasLoaded: true, isShared: false } as const;
    await expectWhole(async (script) => sql(primary, 'shop_before', script), expected);

    const harm = `delete from accounts where id = 7; grant delete on ledger to clerk; alter large object 7002 owner to shop`;
    await sql(primary, 'shop_before', harm);
    await expect(expectWhole(async (script) => sql(primary, 'shop_before', script), expected)).rejects.toThrow(
      /from accounts: 199 [^]*7001:shop 7002:shop instead of[^]*delete from ledger returning 1: 1 instead of denied/,
    );
  });

  it("finds what a function names on the owner's path, which no session of a superuser gets", async () => {
    await make('pathless', pathlessCode);
    expect(await copy('pathless', 'pathless_before')).toEqual({
      warnings: [],
      leftOut: ['the settings of role shop for this database'],
    });
    const runs = new Set(node.log().match(/(?<=LOG: +)\w+ was run by \w+$/gm));
    expect(runs).toEqual(new Set(['loud was run by shop']));
    const facts = `
      set role shop; set search_path = "Own", public; table words; table summary; table sized;
      select proname, provolatile, proconfig from pg_proc where proname in ('shout', 'twice', 'own') order by 1`;
    expect((await sql(primary, 'pathless_before', facts)).split('\n')).toEqual([
      'a|A|aa',
      'A',
      '1',
      'own|v|{search_path=pg_catalog}',
      'shout|i|',
      'twice|v|',
    ]);
  });

  it('is open only to the owner, has the grants of roles that exist, and changes no role', async () => {
    await make(
      'shared',
      `create table of_postgres as select 1 as id; create table of_gone (id int); alter table of_gone owner to gone;
       grant select on of_postgres to analyst, gone, pgraft_read_shop;
       alter default privileges for role gone grant select on tables to analyst;
       alter default privileges grant select on tables to analyst;
       alter table of_postgres enable row level security, force row level security;
       create policy both_of_them on of_postgres to analyst, gone using (true);
       create policy readers on of_postgres as restrictive to pgraft_read_shop using (false);
       select lo_from_bytea(7, 'large'); grant connect on database shared to analyst;
       alter database shared set search_path = "My Schema", public`,
      "template template0 locale_provider icu icu_locale 'de'",
    );
    const allRoles = 'table pg_authid; table pg_auth_members';
    const before = await sql(primary, 'postgres', allRoles);
    const into = 'it\'s "a=b"';
    await copy('shared', into, { owner: 'Team' });
    expect(await sql(primary, 'postgres', allRoles)).toBe(before);
    const facts = `
      select string_agg(rolname, ' ' order by rolname) from pg_roles
       where not rolsuper and has_database_privilege(oid, current_database(), 'connect');
      select relowner::regrole, relacl[2:] from pg_class where relname like 'of\\_%' order by relname;
      select policyname, roles from pg_policies order by 1;
      select convert_from(lo_get(7), 'utf8');
      select datlocale, setconfig[1] from pg_database d join pg_db_role_setting on setdatabase = d.oid where datname = current_database()`;
    expect((await sql(primary, into, facts)).split('\n')).toEqual([
      'Team team_login',
      '"Team"|',
      '"Team"|{analyst=r/Team}',
      'both_of_them|{analyst}',
      'readers|{pgraft_read_shop}',
      'large',
      'de|search_path="My Schema", public',
    ]);
  });

  it('lacks what would reach out or act, and says so', async () => {
    await make(
      'jobs',
      `create extension pg_cron; create extension postgres_fdw; grant usage on schema cron to shop;
       select cron.schedule('1 seconds', 'select 1'); create view my_jobs as table cron.job;
       create table kept as select 1 as id; create publication everything for all tables;
       create subscription feed connection 'dbname=none' publication feed with (connect = false);
       create server far foreign data wrapper postgres_fdw; create user mapping for shop server far;
       create foreign table remote (id int) server far; create view over_remote as table remote;
       grant select on over_remote to analyst; comment on view over_remote is 'far away';
       create materialized view fragile as select 1 / (case current_database() when 'jobs' then 1 else 0 end);
       begin; lock kept; insert into kept values (2); prepare transaction 'open'`,
    );
    const { warnings, leftOut } = await copy('jobs', 'jobs_before');
    for (const part of ['pg_cron', 'my_jobs', 'everything', 'feed', 'SERVER far', 'remote', 'over_remote'])
      expect(leftOut.join()).toContain(part);
    expect(warnings).toEqual(['"REFRESH MATERIALIZED VIEW public.fragile;" failed: division by zero']);
    const facts = "table kept; select count(*) from pg_subscription; select to_regnamespace('cron') is null";
    expect(await sql(primary, 'jobs_before', facts)).toBe('1\n0\nt');
  });

  it('lacks the policies of roles that are gone or renamed, and says so', async () => {
    await make(
      'policed',
      `create table notes as select 1 as id; alter table notes enable row level security, force row level security;
       create policy of_gone on notes to gone using (true); create policy of_all on notes using (false);
       create policy of_both on notes to gone, analyst using (true)`,
    );
    expect(await copy('policed', 'policed_before')).toEqual({
      warnings: [],
      leftOut: ['policy of_gone on table public.notes, whose roles are gone or renamed'],
    });
  });

  it('lacks a grant that another role has passed on to one that is gone, and says so', async () => {
    const passOn = `create table orders as select 1 as id; grant select on orders to analyst with grant option;
      set role analyst; grant select on orders to gone, web`;
    await make('passed_on', passOn);
    const { warnings } = await copy('passed_on', 'passed_on_before');
    expect(warnings).toEqual([expect.stringMatching(/GRANT SELECT .* TO gone;" failed: role "gone" does not exist/)]);
    const acl = await sql(primary, 'passed_on_before', "select relacl[2:] from pg_class where relname = 'orders'");
    expect(acl).toBe('{analyst=r*/shop,web=r/analyst}');
  });

  it('lacks a function with a setting that only a superuser can give it, and says so', async () => {
    const functions = Object.entries({
      custom: 'app.tenant = 1',
      quiet: 'log_statement = none',
      zoned: 'timezone = utc',
    });
    await make(
      'tuned',
      functions.map(([name, set]) => `create function ${name}() returns int set ${set} return 1`).join(';'),
    );
    expect((await copy('tuned', 'tuned_before')).leftOut).toEqual([
      'FUNCTION public custom()',
      'FUNCTION public quiet()',
    ]);
  });

  it("belongs to the role of --owner, which has the former owner's grants and policies", async () => {
    await sql(primary, 'postgres', 'create database handed_over owner shop');
    await make(
      'handed_over',
      `create schema extensions; create extension pg_trgm schema extensions; grant usage on schema extensions to shop;
       set role shop; create table orders as select 'tea' as item; grant select on orders to analyst;
       select lo_from_bytea(7, 'large');
       create policy own on orders to shop using (true); alter table orders enable row level security, force row level security`,
    );
    const destination = await readDestination(primary, 'review');
    await expect(findGivenOwner(primary, destination, 'clerk')).rejects.toThrow('none of them can log in');
    const owner = await findGivenOwner(primary, destination, 'web');
    const dump = await dumpDatabase(source, await findFormerDatabase(source, 'handed_over'), destination, 'web');
    // the other cases share this source
    await sql(
      source,
      'postgres',
      'alter role web rename to was; alter role shop rename to web; alter role was rename to shop',
    );
    expect(await loadCopy({ dump, source, primary, owner, into: 'review' })).toEqual([]);
    const asOwner = "set role web; select extensions.similarity(item, 'tea'), lo_get(7) = 'large' from orders";
    expect(await sql(primary, 'review', asOwner)).toBe('1|t');
    const acl =
      "select relowner::regrole, has_table_privilege('analyst', oid, 'select') from pg_class where relname = 'orders'";
    expect(await sql(primary, 'review', acl)).toBe('web|t');
    const owners =
      "select datdba::regrole from pg_database where datname in ('handed_over', 'review') order by datname";
    expect(await sql(primary, 'postgres', owners)).toBe('shop\nweb');
  });

  it('is computed with the settings of the database', async () => {
    await make(
      'zoned',
      `alter database zoned set timezone = 'Asia/Tokyo'; set timezone = 'Asia/Tokyo';
       alter database zoned set default_text_search_config = simple; set default_text_search_config = simple;
       alter database zoned set default_transaction_read_only = on; alter database zoned set role = analyst;
       create table sales as select timestamptz '2026-01-01 20:00 UTC' as at, 'running' as note;
       create materialized view daily as select at::date, to_tsvector(note) from sales`,
    );
    expect(await copy('zoned', 'zoned_before')).toEqual({ warnings: [], leftOut: [] });
    expect(await sql(primary, 'zoned_before', 'table daily')).toBe("2026-01-02|'running':1");
  });

  it.each([
    ['sql_ascii', 'e9'],
    ['win1252', '81'],
    ['euc_jp', 'adf0'],
  ])('in %s has the bytes %s, which do not survive UTF8', async (encoding, bytes) => {
    const table = `create table words as select convert_from('\\x${bytes}', '${encoding}') as word`;
    await make(encoding, table, `template template0 encoding ${encoding} locale 'C'`);
    await copy(encoding, `${encoding}_before`);
    const select = `select encode(convert_to(word, '${encoding}'), 'hex') from words`;
    expect(await sql(primary, `${encoding}_before`, select)).toBe(bytes);
  });

  it('has the rows of a table that is partitioned by the hash of an enum', async () => {
    await make(
      'hashed',
      `create type kind as enum ('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j');
       create table things (kind kind) partition by hash (kind);
       create table even partition of things for values with (modulus 2, remainder 0);
       create table odd partition of things for values with (modulus 2, remainder 1);
       insert into things select kind from unnest(enum_range(null::kind)) with ordinality k (kind, n), generate_series(1, 1 << n::int)`,
    );
    await copy('hashed', 'hashed_before');
    expect(await sql(primary, 'hashed_before', 'select count(*) from things')).toBe('2046');
  });

  it('lacks a table that was added to an extension, and says so', async () => {
    await make('added', 'create extension citext; create table queue (id int); alter extension citext add table queue');
    expect((await copy('added', 'added_before')).warnings.join()).toContain('lacks public.queue and its rows');
  });

  it('has the comment on the schema public', async () => {
    await make('commented', "comment on schema public is 'ours'");
    await copy('commented', 'commented_before');
    expect(await sql(primary, 'commented_before', "select obj_description('public'::regnamespace)")).toBe('ours');
  });
});

describe('no copy is made', () => {
  beforeAll(async () => {
    await make('plain', 'create table orders as select generate_series(1, 3) as id');
  });

  it('under the name of a database in which a worker runs jobs', async () => {
    await expect(copy('plain', 'planned')).rejects.toThrow('cron.database_name names that database');
  });

  it('if rows are missing', async () => {
    const before = await databases();
    const change = (dump: Dump) => ({
      ...dump,
      counts: dump.counts.map((count) => ({ ...count, rows: count.rows * 2 })),
    });
    await expect(copy('plain', 'short', { change })).rejects.toThrow('public.orders has 3 rows instead of 6');
    expect(await dropUnfinishedCopies(primary)).toBe(1);
    expect(await databases()).toBe(before);
  });

  it('over a database, also one that appears during the load', async () => {
    await expect(copy('plain', 'app')).rejects.toThrow('--into app: that database exists');
    const change = (dump: Dump) => {
      node.sql('create database late');
      return dump;
    };
    await expect(copy('plain', 'late', { change })).rejects.toThrow('database "late" already exists');
    expect(await sql(primary, 'late', "select to_regclass('orders') is null")).toBe('t');
    expect(await dropUnfinishedCopies(primary)).toBe(1);
  });

  it('for a superuser, or if a table needs what only a superuser can create', async () => {
    await expect(copy('plain', 'risky', { owner: 'postgres' })).rejects.toThrow('without being a superuser');
    const internal = "create function plus(int, int) returns int immutable language internal as 'int4pl'";
    await make('native', `${internal}; create table sums (id int check (plus(id, 1) > 0))`);
    await expect(copy('native', 'native_before')).rejects.toThrow('TABLE public sums needs FUNCTION public plus');
    expect(await dropUnfinishedCopies(primary)).toBe(0);
  });
});

it('a role other than the superuser logs in without a password only to an unfinished copy', async () => {
  await expect(sql(primary, 'app', 'select 1', 'shop')).rejects.toThrow(/password/);
});

it('on another architecture, the indexes of chunks are to be rebuilt, and not that of their hypertable', async () => {
  const record = `create table pgraft_architecture as select '${otherArchitecture}' as name, null as former, '{}'::text[] as rebuilt`;
  await sql(primary, 'postgres', `${record}; create database moved`);
  await sql(
    primary,
    'moved',
    `create extension timescaledb; create table "Log" (at timestamptz not null, kind "char");
     select create_hypertable('"Log"', 'at'); create index kinds on "Log" using hash (kind);
     insert into "Log" values (now(), 'a')`,
  );
  const query = async (text: string) => readRows<SqlRow>(primary, text);
  const change = await readArchitectureChange({ docker: openDocker(), container: node.hostname, query }, wide);
  const names = change?.indexes.filter(({ database }) => database === 'moved').map(({ name }) => name) ?? [];
  expect(names).toEqual(['_timescaledb_internal._hyper_1_1_chunk_kinds']);
  await sql(primary, 'moved', `reindex index concurrently ${names.join()}`);
});
