/** A real pg_upgrade, from 17 to 17, of a copy of a stopped server. */
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { extensionVersion } from '../../../cluster/extension.js';
import { openDocker } from '../../../scripts/access/docker.js';
import { surveyExtensions } from '../../../scripts/access/outdated-extensions.js';
import { openSql } from '../../../scripts/access/sql.js';
import { queryAt, type Query } from '../../../scripts/catalog/session.js';
import { systemClock } from '../../../scripts/lib/clock.js';
import { updateExtensionsOf } from '../../../scripts/operations/extensions/update-extensions.js';
import { measureHistory } from '../../../scripts/operations/upgrade/history.js';
import { findIndexRefusals } from '../../../scripts/operations/upgrade/search-path.js';
import { followGuide, oldIndexSql } from '../../cluster/major-upgrade/guide.js';
import { fillLivedIn } from '../../support/lived-in/contents.js';
import { ensureImage } from '../../support/image.js';
import { docker, NodeContainer, secrets } from '../../support/node-container.js';
import { releasedImage } from '../../support/released-image.js';
import { run } from '../../support/shell.js';
import { healthyView, silentReport } from '../../unit/scripts/fakes.js';
import { awaitWritable, formAlone } from './one-server.js';

const image = ensureImage();

function serverOf(itsImage: string, logical: boolean): NodeContainer {
  const options = [
    ...['--no-healthcheck', '--publish', '127.0.0.1::5432', '--env', 'PGRAFT_PRELOAD_LIBRARIES=pg_stat_statements'],
    ...(logical ? ['--env', 'PGRAFT_LOGICAL_REPLICATION=on'] : []),
  ];
  const place = { prefix: `pgtest-${process.pid}-upgrade`, network: 'bridge', image: itsImage };
  return new NodeContainer({ place, name: 'primary', id: 1, options });
}

afterEach(() => {
  serverOf(image, false).dispose();
});

function queryOf(server: NodeContainer): Query {
  const endpoint = { host: '127.0.0.1', port: Number(docker(['port', server.hostname, '5432']).split(':').at(-1)) };
  return queryAt(endpoint, (options) => openSql(secrets.superuser_password, options));
}

async function fill(server: NodeContainer, logical: boolean): Promise<void> {
  await formAlone(server);
  server.sql('create table kept as select generate_series(1, 100) as id', 'app');
  server.sql('revoke execute on function pgraft_get_events() from public', 'app');
  server.sql('grant execute on function pg_stat_statements_reset to app');
  if (!logical) return;
  server.sql("select pg_create_logical_replication_slot('cdc', 'test_decoding', failover => true)", 'app');
  await server.answers('select count(*) = 1 from pgraft_known_slots', 't');
  server.sql('revoke select on pgraft_lost_slots from public; grant select (slot_name) on pgraft_lost_slots to app');
}

/** The server records the grants on the slot tables within ten seconds, and leaves them as they are. */
async function expectSlotTablesReady(server: NodeContainer): Promise<void> {
  await server.answers("select count(*) = 2 from pg_init_privs where objoid = 'pgraft_lost_slots'::regclass", 't');
  const rights = `select has_table_privilege('app', 'pgraft_known_slots', 'select'),
    has_table_privilege('app', 'pgraft_lost_slots', 'select'), has_column_privilege('app', 'pgraft_lost_slots', 'slot_name', 'select')`;
  expect(server.sql(rights)).toBe('t|f|t');
}

/** The copy runs once without pgraft, because pg_upgrade takes only slots that are drained. */
const script = String.raw`
  set -e
  cd /tmp
  cp -a /source/17/main old
  rm -f old/standby.signal old/postgresql.auto.conf
  initdb --pgdata new --no-sync --data-checksums --wal-segsize 4 --encoding UTF8 --username postgres --auth trust >/dev/null
  printf '%s\n' 'wal_level = logical' 'fsync = off' >>new/postgresql.conf
  cp new/postgresql.conf new/pg_hba.conf new/pg_ident.conf old
  pg_ctl start --silent --pgdata old --log old.log
  psql -Xq app -c 'select count(*) from pg_replication_slots, pg_logical_slot_get_changes(slot_name, null, null) where plugin is not null' >/dev/null
  pg_ctl stop --silent --pgdata old
  pg_upgrade --no-sync --old-bindir /usr/lib/postgresql/17/bin --old-datadir old --new-datadir new >&2 ||
    { grep -rh ERROR new/pg_upgrade_output.d/*/log >&2; exit 1; }
  pg_ctl start --silent --pgdata new --log new.log
  extensions="select string_agg(extname || ' ' || extversion, ', ' order by extname) from pg_extension where extname <> 'plpgsql'"
  psql -XAt postgres -c "$extensions" -c "select has_function_privilege('app', 'pg_stat_statements_reset'::regproc, 'execute')"
  psql -XAt app -c "$extensions" -c "select count(*), has_function_privilege('app', 'pgraft_get_events()', 'execute') from kept" \
    -c 'select count(*) from pg_replication_slots'`;

async function upgradeCopy(server: NodeContainer) {
  docker(['stop', server.hostname]);
  const options = ['--rm', '--network', 'none', '--volume', `${server.volume}:/source:ro`, '--entrypoint', 'bash'];
  return run('docker', ['run', ...options, image, '-c', script]);
}

async function expectUpgrade(server: NodeContainer, logical: boolean): Promise<void> {
  if (logical) await expectSlotTablesReady(server);
  const { status, stdout, output } = await upgradeCopy(server);
  expect(status, output).toBe(0);
  const pgraft = `pgraft ${extensionVersion}`;
  expect(stdout.trim().split('\n')).toEqual([
    `pg_stat_statements 1.11, ${pgraft}`,
    't',
    pgraft,
    '100|f',
    logical ? '1' : '0',
  ]);
}

describe('a new cluster', () => {
  it.each([false, true])('passes pg_upgrade; logicalReplication: %s', async (logical) => {
    const server = serverOf(image, logical);
    await fill(server, logical);
    await expectUpgrade(server, logical);
  });

  it('lets the owner of app restore its dump there, and in another database', async () => {
    const server = serverOf(image, false);
    await fill(server, false);
    server.sql('drop table kept; grant execute on function pgraft_get_events() to public', 'app');
    server.sql('create database copy owner app');
    const restore = 'pg_dump app | psql -Xq -v ON_ERROR_STOP=1 "$0" -c "set role app" -f -';
    for (const database of ['app', 'copy'])
      expect(server.attempt(['bash', '-o', 'pipefail', '-c', restore, database])).toMatchObject({ status: 0 });
  });
});

describe('the lived-in database', () => {
  async function livedIn(): Promise<NodeContainer> {
    const server = serverOf(image, false);
    await fill(server, false);
    server.sql('create role shop; create role web; create role clerk');
    server.sql('create database shop owner shop');
    await fillLivedIn(async (text) => Promise.resolve(server.sql(text, 'shop')), 'basic');
    return server;
  }

  it('passes pg_upgrade once its functions have a search_path, as the guide says', async () => {
    const server = await livedIn();
    server.sql(oldIndexSql, 'shop');
    await expect(findIndexRefusals(queryOf(server), silentReport())).resolves.toEqual([
      expect.stringContaining('on public.products in database shop (function unaccent(text) does not exist)'),
    ]);
    await followGuide(server.hostname, 'Functions that name no schema', 'shop');
    await expect(findIndexRefusals(queryOf(server), silentReport())).resolves.toEqual([]);
    await expectUpgrade(server, false);
  });

  it('may have such a function in an index that is not rebuilt, once that has statistics', async () => {
    const server = await livedIn();
    const inShop = (text: string) => server.sql(text, 'shop');
    inShop(`create function util.size(int) returns int immutable language plpgsql set search_path = util
              as $$ begin return $1 + length(unaccent('a')); end $$`);
    inShop('create table sized with (autovacuum_enabled = off) as select 1 as n; create index on sized (util.size(n))');
    const refusals = async () => findIndexRefusals(queryOf(server), silentReport());
    inShop('alter function util.size reset search_path');
    await expect(refusals()).resolves.toEqual([expect.stringContaining('on public.sized in database shop')]);
    inShop('alter function util.size set search_path = util; analyze sized');
    inShop('alter function util.size reset search_path');
    await expect(refusals()).resolves.toEqual([]);
  });

  it("has a history that counts in the pause, until the guide's freezing removes it", async () => {
    const server = await livedIn();
    const subtransaction = 'begin update busy set n = n where n = i; exception when division_by_zero then null; end';
    server.sql('create table busy (n int primary key); insert into busy select generate_series(1, 50000)');
    server.sql(
      `do $$ begin perform from busy for key share; for i in 1..50000 loop ${subtransaction}; end loop; end $$`,
    );
    server.sql('checkpoint');
    // it stands for its standby too
    const node = { container: server.hostname };
    const tools = { docker: openDocker(), clock: systemClock };
    const measure = async () => measureHistory({ nodes: [node, node] }, queryOf(server), tools);
    const { bytes, seconds } = await measure();
    expect(bytes).toBeGreaterThan(1e6);
    expect(seconds).toBeGreaterThan(0);
    await followGuide(server.hostname, 'A long history', 'postgres');
    expect((await measure()).seconds).toBe(0);
    expect(server.sql("select datallowconn from pg_database where datname = 'template0'")).toBe('f');
  });
});

describe('a cluster of 7b03924', () => {
  let released: string;
  beforeAll(async () => {
    released = await releasedImage('7b03924');
  }, 900_000);

  it.each([false, true])('passes pg_upgrade only after the update; logicalReplication: %s', async (logical) => {
    const old = serverOf(released, logical);
    await fill(old, logical);
    expect((await upgradeCopy(old)).output).toMatch(/ERROR: +(function|relation) .* does not exist/);
    old.removeContainer();
    const server = serverOf(image, logical);
    server.create();
    await awaitWritable(server);
    const notes: string[] = [];
    await updateExtensionsOf(healthyView(1), {
      survey: async () => surveyExtensions(openDocker(), server.hostname, { deadline: 60_000 }),
      queryOf: () => queryOf(server),
      clock: systemClock,
      report: { note: (line) => notes.push(line) },
    });
    expect(notes.join('\n')).not.toContain('warning');
    await expectUpgrade(server, logical);
  });
});
