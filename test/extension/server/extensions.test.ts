/** The update of the extensions, against the image's PostgreSQL with data as earlier versions made it. */
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { extensionVersion } from '../../../cluster/extension.js';
import { openDocker } from '../../../scripts/access/docker.js';
import { surveyExtensions } from '../../../scripts/access/outdated-extensions.js';
import { openSql } from '../../../scripts/access/sql.js';
import type { ClusterView } from '../../../scripts/access/view.js';
import { queryAt, type Query } from '../../../scripts/catalog/session.js';
import { systemClock } from '../../../scripts/lib/clock.js';
import { updateExtensionsOf } from '../../../scripts/operations/extensions/update-extensions.js';
import { extensionRemarks } from '../../../scripts/status/extensions.js';
import { eventually } from '../../support/eventually.js';
import { ensureImage } from '../../support/image.js';
import { docker, run } from '../../support/shell.js';
import { healthyView, withNode } from '../../unit/scripts/fakes.js';

const password = 'the-superusers';
const container = `pgtest-${process.pid}-extensions`;
const endpoint = { host: '127.0.0.1', port: 0 };
const query = queryAt(endpoint, (options) => openSql(password, options));
const survey = async () => surveyExtensions(openDocker(), container, { deadline: 60_000 });

beforeAll(async () => {
  // database old is the template of each test, and allows no connections
  const script = `echo ${password} >/tmp/password && initdb -D /tmp/data --no-sync -U postgres --pwfile /tmp/password -E UTF8 &&
    echo 'host all all all scram-sha-256' >>/tmp/data/pg_hba.conf &&
    printf '%s\\n' "create extension pgraft schema pg_catalog version '1.0'" 'create extension pg_stat_statements' \\
      "comment on extension pgraft is 'Raft consensus inside PostgreSQL: the leader is the primary'" \\
      'create database old allow_connections false' | postgres --single -F -D /tmp/data -c exit_on_error=on template1 &&
    exec postgres -D /tmp/data -c listen_addresses='*' -c fsync=off -c shared_preload_libraries=pg_stat_statements`;
  const options = ['--detach', '--rm', '--name', container, '--publish', '127.0.0.1::5432', '--entrypoint', 'sh'];
  await docker('run', ...options, ensureImage(), '-c', script);
  endpoint.port = Number((await docker('port', container, '5432')).split(':').at(-1));
  await eventually('PostgreSQL', async () => query('select 1'), Boolean, 60_000);
  await query('create role ann; create role "Bob\'s"; create role carl; create role leak');
});
afterAll(async () => {
  await run('docker', ['rm', '--force', '--volumes', container]);
});

/** Every server of `view` is the one in the container, unless `others` answers for it. @returns what is reported */
async function update(view: ClusterView = healthyView(2), others: Query = query): Promise<string> {
  const lines: string[] = [];
  await updateExtensionsOf(view, {
    survey,
    queryOf: ({ port }) => (port === view.nodes[0]?.endpoint?.port ? query : others),
    clock: systemClock,
    report: { note: (line) => lines.push(line) },
  });
  return lines.join('\n');
}

async function remarks(): Promise<string[]> {
  const answer = await survey();
  return extensionRemarks({ ...healthyView(2), extensions: answer.ok ? answer.value.outdated : expect.unreachable() });
}

async function createOld(database: string, statements = ''): Promise<void> {
  await query(`create database ${pg.escapeIdentifier(database)} template old`);
  await query(`set local search_path = public; ${statements}`, { database });
}

async function extensionsOf(database: string): Promise<string[]> {
  const text = `select concat_ws(' ', extname, extversion, case when oid < 16384 then 'system' else 'ordinary' end) as line
    from pg_extension where extname in ('pgraft', 'pg_stat_statements') order by extname collate "C" desc`;
  return (await query<{ line: string }>(text, { database })).map(({ line }) => line);
}

const untouched = ['pgraft 1.0 system', 'pg_stat_statements 1.11 system'];
const current = [`pgraft ${extensionVersion} ordinary`, 'pg_stat_statements 1.11 ordinary'];

describe('an update', () => {
  it('waits for a member that is down, silent, unknown to Docker or has the old library', async () => {
    const down = withNode(healthyView(2), 2, { postgres: { accepting: false, problem: 'stopped' } });
    const unknown = { ...healthyView(2), nodes: healthyView(2).nodes.slice(0, 1) };
    const waits = `waits until every server has the new library: pgraft-primary has ${extensionVersion}, pgraft-replica1`;
    expect(await update(down)).toContain(`${waits} does not answer`);
    expect(await update(unknown)).toContain(`${waits} does not answer`);
    expect(await update(healthyView(2), async () => Promise.reject(new Error('timed out')))).toContain(waits);
    const old = async <Row>() => Promise.resolve([{ version: '1.0' }] as Row[]);
    expect(await update(healthyView(2), old)).toContain(`${waits} has 1.0`);
    expect(await extensionsOf('template1')).toEqual(untouched);
    expect(await remarks()).toEqual([
      expect.stringContaining('must be updated (pgraft in template1) and created again'),
    ]);
  });

  it('reaches template1 and its copies, names a closed database, and then has nothing to do', async () => {
    const copy = 'a "copy"=\'s';
    await query(`create database ${pg.escapeIdentifier(copy)}`);
    expect(await update()).toContain('database old keeps its extensions as they are until it allows connections');
    expect([await extensionsOf('template1'), await extensionsOf(copy)]).toEqual([current, current]);
    expect(
      await query("select obj_description(oid) from pg_extension where extname = 'pgraft'", { database: copy }),
    ).toEqual([{ obj_description: null }]);
    expect(await update()).toBe('');
    expect(await remarks()).toEqual([]);
    await query(`drop database ${pg.escapeIdentifier(copy)}`);
  });

  it('keeps all that users have changed, whatever their defaults and triggers', async () => {
    const database = 'changed';
    await createOld(
      database,
      `comment on extension pgraft is 'ours';
      create schema "Stats"; grant usage on schema "Stats" to public;
      alter extension pg_stat_statements set schema "Stats";
      set local search_path = "Stats";
      revoke execute on function pgraft_get_nodes() from public;
      grant execute on function pgraft_get_nodes() to ann, "Bob's" with grant option;
      set local role ann; grant execute on function pgraft_get_nodes() to carl;
      set local role "Bob's"; grant execute on function pgraft_get_nodes() to ann with grant option;
      reset role; revoke execute on function pgraft_get_nodes() from ann;
      revoke all on function pgraft_init() from public, postgres;
      alter function pgraft_get_term() owner to ann;
      alter function pgraft_get_events() security definer cost 7 rows 3 set search_path = 'a b', public;
      comment on function pgraft_is_leader() is $c$it's $$ \\ ours$c$;
      comment on function pgraft_get_leader() is null;
      grant execute on function pg_stat_statements_reset to carl;
      revoke select on pg_stat_statements from public;
      revoke truncate on pg_stat_statements from postgres;
      grant select (query, calls) on pg_stat_statements to ann with grant option;
      set local role ann; grant select (calls) on pg_stat_statements to carl; reset role;
      comment on column pg_stat_statements.calls is 'how often';
      alter view pg_stat_statements_info owner to "Bob's";
      alter view pg_stat_statements_info set (security_barrier);
      revoke usage on type pg_stat_statements_info from public;
      alter default privileges grant all on tables to leak;
      alter default privileges grant all on functions to leak;
      alter default privileges revoke execute on functions from public;
      create function public.refuse() returns event_trigger language plpgsql as 'begin raise ''no DDL''; end';
      alter database changed set default_transaction_read_only = on;
      alter database changed set search_path = '';
      create event trigger refuse on ddl_command_start execute function public.refuse();`,
    );
    const facts = `
      select concat_ws(' ', oid::regprocedure, proowner::regrole, array(select unnest(proacl)::text order by 1), proacl is null,
          prosecdef, procost, prorows, proconfig, obj_description(oid, 'pg_proc')) as fact
        from pg_proc where probin ~ 'pgraft|pg_stat_statements' and proname <> 'pgraft_get_cluster_version'
      union all
      select concat_ws(' ', c.oid::regclass, relowner::regrole, relacl, reloptions, typacl, attname, attacl, col_description(c.oid, attnum))
        from pg_class c join pg_attribute on attrelid = c.oid join pg_type t on t.oid = reltype where relname ~ '^pg_stat_statements'
      union all
      select concat_ws(' ', extname, extowner::regrole, extnamespace::regnamespace, obj_description(oid, 'pg_extension')) from pg_extension
      union all
      select concat_ws(' ', pg_describe_object(classoid, objoid, objsubid), initprivs) from pg_init_privs where privtype = 'e'
      union all select rolname::text from pg_roles
      union all select stats_reset::text from "Stats".pg_stat_statements_info
      union all select calls::text from "Stats".pg_stat_statements where query like 'create schema%'
      order by 1`;
    const before = await query(facts, { database });
    expect(await update()).toContain(`database changed: extension pg_stat_statements created again, extension pgraft`);
    expect(await extensionsOf(database)).toEqual(current);
    expect(await query(facts, { database })).toEqual(before);
    const added = "select proacl, proowner::regrole::text from pg_proc where proname = 'pgraft_get_cluster_version'";
    expect(await query(added, { database })).toEqual([{ proacl: null, proowner: 'postgres' }]);
    await query('drop database changed');
  });

  it('leaves an extension on which objects depend, and names them until they are gone', async () => {
    const database = 'used';
    await createOld(
      database,
      `create view leader as select pgraft_get_leader();
      create function term() returns bigint return pgraft_get_term();
      create table history (row pg_stat_statements);
      create policy led on history using (pgraft_is_leader());
      create function tied() returns int return 1; alter function tied depends on extension pgraft;
      create table added (); alter extension pgraft add table added;
      create rule quiet as on delete to pg_stat_statements do instead nothing;`,
    );
    const oids =
      "select oid from pg_class where relnamespace = 'public'::regnamespace union select oid from pg_extension order by 1";
    const before = await query(oids, { database });
    const said = await update();
    expect(await query(oids, { database })).toEqual(before);
    expect(await extensionsOf(database)).toEqual([`pgraft ${extensionVersion} system`, untouched[1]]);
    const warnings = await remarks();
    expect(warnings).toEqual([
      expect.stringContaining(
        'which column row of table public.history, rule quiet on view public.pg_stat_statements prevent.',
      ),
      expect.stringMatching(
        /which function public.term\(\), function public.tied\(\), policy led on table public.history, table public.added, (type public.added, )?view public.leader prevent\./,
      ),
    ]);
    for (const warning of warnings) expect(said).toContain(warning);
    await query(
      `set local search_path = public; drop view leader; drop function term, tied; drop table history;
      alter extension pgraft drop table added; drop rule quiet on pg_stat_statements`,
      { database },
    );
    await update();
    expect(await extensionsOf(database)).toEqual(current);
    await query('drop database used');
  });

  it('rolls back what it cannot reproduce, and still updates', async () => {
    const database = 'edited';
    await createOld(database, 'create or replace view pg_stat_statements as select * from pg_stat_statements(false)');
    expect(await update()).toContain('view public.pg_stat_statements would not be the same afterwards');
    expect(await extensionsOf(database)).toEqual([`pgraft ${extensionVersion} system`, untouched[1]]);
    await query('drop database edited');
  });

  it('lets readers pass while a transaction holds a view, and succeeds after it', async () => {
    const database = 'busy';
    await createOld(database);
    const [holder, reader] = [0, 1].map(() => new pg.Client({ ...endpoint, user: 'postgres', password, database })) as [
      pg.Client,
      pg.Client,
    ];
    try {
      await Promise.all([holder.connect(), reader.connect()]);
      await holder.query('begin; select from pg_stat_statements');
      await reader.query("set lock_timeout = '2s'");
      const state = { isDone: false };
      const updating = update().finally(() => (state.isDone = true));
      while (!state.isDone)
        await reader.query('select from pg_stat_statements_info, pg_stat_statements limit 1; select pg_sleep(0.05)');
      expect(await updating).toContain('another transaction uses one of their objects');
    } finally {
      await Promise.all([holder.end(), reader.end()]);
    }
    await update();
    expect(await extensionsOf(database)).toEqual(current);
  });

  it.each([
    ['alter extension pgraft add table kept', 'select id = 1 as kept from public.kept'],
    ['alter function tied depends on extension pgraft', 'select public.tied() = 1 as kept'],
    [
      "comment on function pgraft_get_term is 'ours'",
      "select obj_description('pgraft_get_term'::regproc) = 'ours' as kept",
    ],
    [
      "comment on column pg_stat_statements.calls is 'ours'",
      "select count(*) = 1 as kept from pg_description where description = 'ours'",
    ],
  ])('keeps what is committed while it waits for a lock: %s', async (statement, check) => {
    const database = 'raced';
    await createOld(database, 'create table kept as select 1 as id; create function tied() returns int return 1');
    const writer = new pg.Client({ ...endpoint, user: 'postgres', password, database });
    try {
      await writer.connect();
      await writer.query(`begin; ${statement}`);
      const commit = `set local statement_timeout = '20s';
        do 'begin while not exists (select from pg_locks where not granted) loop perform pg_sleep(0.005); end loop; end'; commit`;
      await Promise.all([writer.query(commit), update()]);
      expect(await query(check, { database })).toEqual([{ kept: true }]);
    } finally {
      await writer.end();
      await query('drop database raced');
    }
  });

  it('reaches a database whose name is not in its own encoding', async () => {
    const database = 'büro\\1';
    await query(`create database "${database}" template template0 encoding LATIN1 locale 'C'`);
    await query("create extension pgraft schema public version '1.0'", { database });
    try {
      expect(await update()).toContain(`database ${database}: extension pgraft updated to ${extensionVersion}`);
    } finally {
      await query(`drop database "${database}"`);
    }
  });

  it('is found due in the youngest of 50 databases, within the time that the status gives it', async () => {
    // file_copy writes no WAL for the pages
    for (let n = 1; n < 48; n += 1) await query(`create database d${n} strategy file_copy`);
    await createOld('youngest');
    const started = performance.now();
    const answer = await surveyExtensions(openDocker(), container, { deadline: 10_000 });
    console.info(`survey of 50 databases: ${Math.round(performance.now() - started)} ms`);
    expect(answer).toMatchObject({ value: { outdated: [{ database: 'youngest' }, { database: 'youngest' }] } });
  });
});
