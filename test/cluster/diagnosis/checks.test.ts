/** The checks of `diagnose` on one PostgreSQL without a cluster, with the cases that only its catalogs and locks can show. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { diagnosisOf, type Diagnosis } from '../../../scripts/diagnose/diagnosis.js';
import { limits, type Finding } from '../../../scripts/diagnose/finding.js';
import { diagnosisPage } from '../../../scripts/diagnose/page.js';
import { sessionsAt } from '../../../scripts/diagnose/read-cluster.js';
import { readServers } from '../../../scripts/diagnose/read-servers.js';
import { plain } from '../../../scripts/status/format.js';
import { byHand, useCatalogServer } from '../../support/catalog-server.js';
import { eventually, wide } from '../../support/eventually.js';
import { holdSession, type HeldSession } from '../../support/held-session.js';
import { mustRun } from '../../support/shell.js';

vi.setConfig({ testTimeout: 3 * 60_000, hookTimeout: 3 * 60_000 });

const settings = ['shared_preload_libraries=pg_stat_statements', 'max_prepared_transactions=5', 'autovacuum=off'];
const server = useCatalogServer('diagnose', { settings: [...settings, 'deadlock_timeout=1h'] });
const usualLimits = { ...limits };
const held: HeldSession[] = [];
let [database, count] = ['', 0];

beforeEach(async () => {
  database = `the shop's "${(count += 1)}"`;
  await server.query('create extension if not exists pg_stat_statements schema public');
  await server.query(`create database "${database.replaceAll('"', '""')}" owner app`);
  // the cluster's test waits for the real limits
  Object.assign(limits, { wait: 0, unusedFor: 0, unusedBytes: 0 });
});
afterEach(async () => {
  Object.assign(limits, usualLimits);
  await server.query("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app'");
  await Promise.allSettled(held.splice(0).map(async (session) => session.close()));
});

/** Runs each statement as the database's owner, and keeps the session open. */
async function session(...statements: string[]) {
  const opened = await holdSession({ ...server.endpoint, user: 'app', password: byHand, database });
  held.push(opened);
  const pid = Number(await opened.ask('select pg_backend_pid()'));
  for (const text of statements) expect(await opened.ask(`${text}; select 'done'`), text).toBe('done');
  return { ...opened, pid };
}

/** A session whose last statement waits for a lock. */
async function waiter(text: string, opened?: Awaited<ReturnType<typeof session>>) {
  const waiting = opened ?? (await session());
  const answer = waiting.ask(text);
  const waits = async () => server.query(`select from pg_locks where pid = ${waiting.pid} and not granted`);
  await eventually('the wait', waits, (rows) => rows.length > 0, wide);
  return { ...waiting, answer };
}

async function diagnose(): Promise<Diagnosis> {
  const inSession = sessionsAt(server.endpoint, server.open);
  const read = await readServers(
    [{ id: 1, name: 'primary', isPrimary: true, isReportReplica: false, inSession }],
    database,
  );
  return diagnosisOf({ ...read, pools: [], database, takenAt: new Date().toISOString() });
}

/** Pastes the command into a shell in which npm leads to this server's psql. */
async function paste(finding: Finding | undefined): Promise<void> {
  const psql = `docker exec -e PGPASSWORD=${server.superuserPassword} ${server.container} psql -h 127.0.0.1 -U postgres`;
  const npm = `npm() { while [ "$1" != -d ]; do shift; done; ${psql} "$@"; }`;
  await mustRun('sh', ['-c', `${npm}; ${finding?.command ?? 'false'}`]);
}

async function expectEnded({ findings }: Diagnosis): Promise<void> {
  for (const finding of findings) await paste(finding);
  await eventually('no findings', diagnose, ({ outcome }) => outcome === 'clear', wide);
}

const problemsOf = ({ findings }: Diagnosis) => findings.map(({ problem }) => problem.replace(/ in ".*"/, ''));

describe('locks', () => {
  it('names the prepared transaction that blocks, and not another one that has locked the same table', async () => {
    await session('create table t (id int)');
    await (await session('begin', 'table t')).ask("prepare transaction 'reads'");
    await (await session('begin', 'insert into t values (1)')).ask("prepare transaction 'it''s\nmine'");
    await waiter('create index on t (id)');
    const diagnosis = await diagnose();
    expect(diagnosis.findings).toMatchObject([
      { kind: 'lock', cause: expect.stringContaining(`"it's\\nmine"`) as string },
    ]);
    await paste(diagnosis.findings[0]);
    expect(await server.query('select gid from pg_prepared_xacts')).toEqual([{ gid: 'reads' }]);
    await server.query("rollback prepared 'reads'", { database });
  });

  it('breaks a cycle at one of its members', async () => {
    const [one, other] = [await session('select pg_advisory_lock(1)'), await session('select pg_advisory_lock(2)')];
    await waiter('select pg_advisory_lock(2)', one);
    await waiter('select pg_advisory_lock(1)', other);
    const diagnosis = await diagnose();
    expect(diagnosis.findings).toMatchObject([{ cause: expect.stringContaining('wait for each other') as string }]);
    await expectEnded(diagnosis);
  });

  it('ends a session that keeps a lock outside of any transaction', async () => {
    const holder = await session('select pg_advisory_lock(1)');
    await waiter('select pg_advisory_lock(1)');
    const diagnosis = await diagnose();
    expect(diagnosis.findings).toMatchObject([{ tree: { pid: holder.pid } }]);
    await expectEnded(diagnosis);
  });

  it('prints a command that spares the session once it is in another transaction', async () => {
    const holder = await session('create table t ()', 'begin', 'lock t');
    await waiter('table t');
    const { findings } = await diagnose();
    await holder.ask('commit');
    await holder.ask('begin');
    await paste(findings[0]);
    expect(await holder.ask('select 1')).toBe('1');
  });

  it('checks a locked table and all others, and names only a locked sequence as unchecked', async () => {
    await session(
      'create table locked (id serial primary key, v int); create index on locked (v); create sequence busy',
      "insert into locked (v) select generate_series(1, 1000); select setval('locked_id_seq', 2e9::int)",
    );
    const [{ bytes } = { bytes: '' }] = await server.query<{ bytes: string }>(
      "select pg_relation_size('public.locked') + pg_indexes_size('public.locked') as bytes",
      { database },
    );
    await session('begin', 'lock locked', 'alter sequence busy restart');
    const diagnosis = await diagnose();
    expect(diagnosis.findings.map(({ kind }) => kind)).toEqual(['key', 'unused-index']);
    expect(diagnosis.tables).toMatchObject([{ name: 'public.locked', bytes: Number(bytes) }]);
    expect(diagnosis.unchecked).toEqual([
      { check: 'keys', database, problem: 'a transaction has locked the sequence public.busy' },
    ]);
  });

  it('does not log in to a database whose catalog is locked', async () => {
    const superuser = server.open({ database });
    try {
      await superuser.query(server.endpoint, 'begin; lock pg_class', { deadline: wide });
      const { outcome, unchecked } = await diagnose();
      expect([outcome, unchecked[0]?.problem]).toEqual([
        'incomplete',
        'a statement has locked the database or its catalogs',
      ]);
    } finally {
      superuser.close();
    }
  });
});

describe('keys', () => {
  it('finds each that is near its end, and its command ends that', async () => {
    await session(
      `create table "Odd\n""name" (id serial primary key); create table child (parent int references "Odd\n""name");
       select setval(pg_get_serial_sequence('"Odd\n""name"', 'id'), 2100000000)`,
      "create sequence wide; create table fed (id int default nextval('wide')); select setval('wide', 2147483647)",
      "create sequence down as int increment -1; select setval('down', -2000000000)",
      "create sequence round cycle; create table narrow (id smallint default nextval('round')); select setval('round', 30000)",
      `create table big (id bigint generated always as identity primary key); create table refers (id int references big);
       select setval('big_id_seq', 1900000000)`,
      `create table parts (id int generated by default as identity, day int) partition by list (day);
       create table part partition of parts default; select setval('parts_id_seq', 1800000000)`,
      "create sequence short maxvalue 100; select setval('short', 81)",
      'create table own (id int primary key); insert into own select generate_series(1700000000, 1700000999); analyze own',
    );
    const diagnosis = await diagnose();
    expect(problemsOf(diagnosis)).toEqual([
      'The column public.fed.id has run out of values, so inserts fail',
      ...[
        ['column public."Odd\n""name".id', 97],
        ['sequence public.down', 93],
        ['column public.narrow.id', 91],
        ['column public.refers.id', 88],
        ['column public.parts.id', 83],
        ['sequence public.short', 80],
        ['column public.own.id', 79],
      ].map(([what, share]) => `The ${what} has used ${share}% of its values, so inserts will fail`),
    ]);
    await expectEnded(diagnosis);
    await session(
      `select setval(pg_get_serial_sequence('"Odd\n""name"', 'id'), 3e9::bigint)`,
      `insert into "Odd\n""name" default values`,
      'insert into child values (3000000001)',
    );
  });

  it('passes over those that cannot run out, and reads more sequences than one statement takes', async () => {
    await session(
      "create sequence round as int cycle; create table a (id int default nextval('round')); select setval('round', 2147483000)",
      "create sequence folded; create table b (id smallint default nextval('folded') % 100); select setval('folded', 1e6::int)",
      "create sequence low as int minvalue -2147483648 start -2147483648; select nextval('low')",
      'create table hashed (id int primary key); insert into hashed select distinct hashint4(n) from generate_series(1, 1000) n',
      'create table marked (id int primary key); insert into marked select generate_series(1, 1000) union all select 2147483647',
      'analyze hashed, marked',
      "do $$ begin for n in 1..450 loop execute format('create sequence s%s as smallint', n); end loop; end $$",
      "select setval('s450', 32000)",
    );
    expect(problemsOf(await diagnose())).toEqual([expect.stringContaining('sequence public.s450')]);
  });

  it.each([
    'alter table t add check (id > 0)',
    "create function f(int) returns int immutable language sql as 'select 1'; create index on t (f(id))",
  ])('leaves the widening to the owner after: %s', async (code) => {
    await session("create table t (id serial); select setval('t_id_seq', 2e9::int)", code);
    const finding = (await diagnose()).findings.find(({ kind }) => kind === 'key');
    expect(finding?.command).toBeNull();
    expect(finding?.remedy).toContain('alter table public.t alter column id type bigint');
  });

  it('names the view that keeps a column from being widened', async () => {
    await session("create table t (id serial); create view v as table t; select setval('t_id_seq', 2e9::int)");
    expect((await diagnose()).findings[0]?.remedy).toContain('view public.v');
  });
});

describe('indexes', () => {
  it('advises dropping only those without another purpose', async () => {
    const owner = await session(
      `create table t (id int primary key, u int unique, v int not null, used int, idle int, parent int references t, r int4range,
                       exclude using gist (r with &&));
       create unique index identity on t (v); alter table t replica identity using index identity;
       create index on t (used); create index on t (idle); create index on t (parent)`,
      `create table p (day int, a int, b int) partition by list (day); create index on p (a); create index on p (b);
       create table p1 partition of p for values in (1); create table p2 partition of p for values in (2)`,
      'set enable_seqscan = off; select from t where used = 1; select from p2 where b = 1; select pg_stat_force_next_flush()',
    );
    await owner.ask('select');
    const diagnosis = await diagnose();
    expect(diagnosis.unusedIndexes.map(({ name }) => name).sort()).toEqual(['public.p_a_idx', 'public.t_idle_idx']);
    await expectEnded(diagnosis);
  });

  it('counts from the last reset of the statistics', async () => {
    await session('create table t (v int); create index on t (v)');
    const since = async () => Date.parse((await diagnose()).unusedIndexes[0]?.since ?? '');
    const [{ began } = { began: new Date(0) }] = await server.query<{ began: Date }>(
      'select stats_reset as began from pg_stat_archiver',
    );
    expect(Math.abs((await since()) - began.getTime())).toBeLessThan(2_000);
    const before = Date.now();
    await server.query('select pg_stat_reset()', { database });
    expect(await since()).toBeGreaterThanOrEqual(before);
  });

  it('rebuilds an invalid unique index, drops what REINDEX has left, and spares one that is being built', async () => {
    Object.assign(limits, { wait: usualLimits.wait * 100, unusedFor: usualLimits.unusedFor });
    const owner = await session('create table t (id int primary key, v int); insert into t values (1, 0), (2, 0)');
    expect(await owner.ask('create unique index concurrently twice on t (v)')).toContain('could not create');
    expect(await owner.ask('create index concurrently divides on t ((1 / v))')).toContain('division by zero');
    const writer = await session('delete from t where id = 2', 'begin', 'update t set v = 1');
    const rebuild = await waiter('reindex index concurrently t_pkey');
    expect((await diagnose()).findings).toEqual([]);
    await server.query(`select pg_cancel_backend(${rebuild.pid})`);
    await rebuild.answer;
    await writer.ask('commit');
    const diagnosis = await diagnose();
    expect(
      diagnosis.findings
        .map(({ command }) =>
          /(\w+) index concurrently public.(\w+)/
            .exec(command ?? '')
            ?.slice(1)
            .join(' '),
        )
        .sort(),
    ).toEqual(['drop divides', 'drop t_pkey_ccnew', 'reindex twice']);
    await expectEnded(diagnosis);
  });
});

it("runs no function of the database's owner, and shows no secret and no control character", async () => {
  await session(
    `create function trap() returns int immutable language plpgsql as $$ begin
       if session_user <> 'app' then raise 'ran as %', session_user; end if; return 1; end $$`,
    `create function public.quote_ident(name) returns text language sql as 'select trap()::text';
     create function public.pg_stat_get_dead_tuples(oid) returns bigint language sql as 'select trap()'`,
    `create table "t\x1b[2J" (id int primary key check (id <> trap())); create index on "t\x1b[2J" ((id + trap()))`,
    `alter database "${database.replaceAll('"', '""')}" set search_path = public, pg_catalog`,
    'begin',
    "alter role app password 'hunter2'",
  );
  const diagnosis = await diagnose();
  const page = diagnosisPage(diagnosis, plain, 200);
  expect(diagnosis.unchecked).toEqual([]);
  expect(page).toContain("alter role app password '…'");
  expect(page).toContain(String.raw`t\u001b[2J`);
  expect(page + JSON.stringify(diagnosis)).not.toContain('hunter2');
  expect(page).not.toContain('\x1b');
});
