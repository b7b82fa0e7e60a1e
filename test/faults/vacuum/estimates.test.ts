/** A crash discards autovacuum's counters, as a change of the primary does. So one server shows how they are estimated. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { openSession, type Login, type Session } from '../../support/primary-connection.js';
import { application, FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { becomesTrue, setOn } from '../standby/own-cluster.js';
import { kill, start } from '../verbs/containers.js';
import {
  countersOf,
  estimatedAll,
  estimatedSome,
  logsSince,
  named,
  restartCleanly,
  runCounted,
  untouched,
  type Counters,
} from './counters.js';

let cluster: FaultCluster;
let server: FaultServer;

beforeAll(async () => {
  cluster = await FaultCluster.form(1);
  server = await cluster.primary(wide);
});
saveLogsOfFailed('vacuum-estimates', () => cluster);
afterAll(() => {
  cluster.remove();
});

const rows = 200_000;
const pages = 885;
const series = (from: number, to: number) => `SELECT id, 0 AS n FROM generate_series(${from}, ${to}) AS id`;
const load = (table: string, count = rows) => `CREATE TABLE ${table} ${untouched} AS ${series(1, count)}`;
const clean = (table: string) => [load(table), `VACUUM ANALYZE ${table}`];
const open = async (login: Login) =>
  openSession(server.endpoint, login, { patience: { connect: wide, statement: wide } });

/** Nothing is estimated while autovacuum is off. That gives a test the time to prepare what the estimate will meet. */
async function crash(): Promise<void> {
  await setOn(server, 'autovacuum', 'off');
  await kill(server).inject();
  await start(server);
  await cluster.primary(wide);
}

/** @returns the time from which to read the log */
async function beginEstimate(): Promise<Date> {
  const since = new Date();
  await setOn(server, 'autovacuum', 'on');
  return since;
}

describe('after a crash', () => {
  const histories: Record<string, string[]> = {
    never_analyzed: [load('never_analyzed')],
    deleted: [...clean('deleted'), `DELETE FROM deleted WHERE id > ${0.7 * rows}`],
    pruned: [...clean('pruned'), 'DELETE FROM pruned WHERE id % 3 = 0', 'SELECT count(*) FROM pruned'],
    // about one row of each page, so that no page is all-visible
    scattered: [...clean('scattered'), 'UPDATE scattered SET n = 1 WHERE id % 200 = 0'],
    appended: [...clean('appended'), `INSERT INTO appended ${series(1, 0.3 * rows)}`],
    only_analyzed: [...clean('only_analyzed'), `INSERT INTO only_analyzed ${series(1, rows)}`, 'ANALYZE only_analyzed'],
    only_vacuumed: [
      ...clean('only_vacuumed'),
      'UPDATE only_vacuumed SET n = 1 WHERE id % 2 = 0',
      'VACUUM only_vacuumed',
    ],
    summary: [`CREATE MATERIALIZED VIEW summary ${untouched} AS ${series(1, rows)}`],
  };
  const toast = "(SELECT reltoastrelid FROM pg_class WHERE relname = 'documents')";
  const counted = new Map<string, Counters>();
  let log: string;

  beforeAll(async () => {
    await runCounted(server, [
      ...Object.values(histories).flat(),
      ...clean('unchanged'),
      ...clean('rolled_back'),
      `BEGIN; INSERT INTO rolled_back ${series(1, 10_000)}; ROLLBACK`,
      `CREATE TABLE documents (id int, body text STORAGE EXTERNAL) ${untouched}`,
      "INSERT INTO documents SELECT id, repeat('x', 10000) FROM generate_series(1, 100) AS id",
      'VACUUM ANALYZE documents',
      'DELETE FROM documents WHERE id > 50',
      load('continued', 1_000),
      load('indexed', 1_000),
      "CREATE FUNCTION twice(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 2 * $1'",
      'CREATE INDEX ON indexed (twice(id))',
      "CREATE OR REPLACE FUNCTION twice(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RAISE 'was called'; END $$",
    ]);
    await runCounted(server, [load('elsewhere', 1_000)], superuser);
    for (const table of Object.keys(histories)) counted.set(table, await countersOf(server, named(table)));
    counted.set(toast, await countersOf(server, toast));
    await crash();
    expect(await countersOf(server, named('deleted'))).toMatchObject({ dead: 0 });
    await runCounted(server, [`INSERT INTO continued ${series(1, 500)}`]);
    const since = await beginEstimate();
    await logsSince(server, since, estimatedAll);
    log = await server.log(since);
  });

  it.each(Object.keys(histories))(
    'the counters of the table %s are about what PostgreSQL had counted',
    async (table) => {
      const estimate = await countersOf(server, named(table));
      for (const name of ['live', 'dead', 'inserted', 'changed'] as const) {
        const exact = counted.get(table)?.[name] ?? NaN;
        expect(Math.abs(estimate[name] - exact), `${name}: ${estimate[name]} for ${exact}`).toBeLessThan(0.03 * rows);
      }
    },
  );

  it('a clean table gets no work, and only a few of its pages are read', async () => {
    expect(await countersOf(server, named('unchanged'))).toMatchObject({ dead: 0, inserted: 0, changed: 0 });
    const reads = "(SELECT heap_blks_read + heap_blks_hit FROM pg_statio_user_tables WHERE relname = 'unchanged')";
    const look = async () =>
      (await server.query<{ n: number }>(`SELECT ${reads}::int AS n`, [], application))[0]?.n ?? 0;
    expect(await eventually('the reads to be counted', look, (n) => n > 0, wide)).toBeLessThan(pages / 10);
  });

  it('rows that were rolled back are dead, and are no changes', async () => {
    expect(await countersOf(server, named('rolled_back'))).toMatchObject({ dead: 10_000, changed: 0 });
  });

  it('TOAST tables, catalogs and other databases are estimated too', async () => {
    expect(await countersOf(server, toast)).toMatchObject({ live: 300, dead: counted.get(toast)?.dead });
    expect((await countersOf(server, named('pg_proc'))).live).toBeGreaterThan(2_000);
    expect(await countersOf(server, named('elsewhere'), superuser)).toMatchObject({ changed: 1_000 });
  });

  it('what was counted since the start is neither lost nor doubled', async () => {
    const all = { live: 1_500, dead: 0, inserted: 1_500, changed: 1_500 };
    expect(await countersOf(server, named('continued'))).toEqual(all);
  });

  it("no function of a table's owner runs", async () => {
    expect(await countersOf(server, named('indexed'))).toMatchObject({ changed: 1_000 });
    expect(log).not.toMatch(/ERROR|FATAL/);
  });

  it('a clean restart keeps the exact counters', async () => {
    await runCounted(server, [
      'VACUUM ANALYZE scattered',
      'DELETE FROM scattered WHERE id % 7 = 0',
      'SELECT count(*) FROM scattered',
      'ANALYZE scattered',
    ]);
    const before = await countersOf(server, named('scattered'));
    const since = new Date();
    await restartCleanly(server);
    await logsSince(server, since, estimatedAll);
    expect(await countersOf(server, named('scattered'))).toEqual(before);
    expect(await server.log(since)).not.toContain('terminating background worker "pgraft way in"');
  });
});

it('a table that a migration has locked is passed over, and estimated afterwards', async () => {
  await runCounted(server, [load('migrated', 1_000), load('behind', 1_000)]);
  await crash();
  const migration = await open(application);
  await migration.client.query('BEGIN; ALTER TABLE migrated ADD COLUMN note text');
  const since = await beginEstimate();
  await logsSince(server, since, estimatedSome);
  expect(await countersOf(server, named('behind'))).toMatchObject({ changed: 1_000 });

  await migration.client.query('COMMIT');
  migration.destroy();
  await logsSince(server, since, estimatedAll);
  expect(await countersOf(server, named('migrated'))).toMatchObject({ changed: 1_000 });
  expect(await server.log(since)).not.toMatch(/ERROR|FATAL/);
});

describe('while the estimate is in a database', () => {
  /** The estimate waits a second for a catalog's lock. This returns during that second, with the session that has the lock. */
  async function holdEstimateIn(database: string): Promise<{ holder: Session; since: Date }> {
    await server.query(`CREATE DATABASE ${database} OWNER app`, [], superuser, wide);
    await runCounted(server, ['GRANT MAINTAIN ON pg_statistic TO app'], { ...superuser, database });
    await runCounted(server, [load('waiting', 1_000)], { ...application, database });
    await crash();
    const holder = await open({ ...application, database });
    await holder.client.query('BEGIN; LOCK pg_statistic');
    const since = await beginEstimate();
    const waits = `backend_type = 'pgraft way in' AND datname = '${database}' AND wait_event_type = 'Lock'`;
    await becomesTrue(server, `EXISTS (SELECT FROM pg_stat_activity WHERE ${waits})`, wide);
    return { holder, since };
  }

  it('it gives way to a copy of that database, and comes back', async () => {
    const { holder, since } = await holdEstimateIn('original');
    const copied = server.query('CREATE DATABASE copied TEMPLATE original', [], superuser, wide);
    await becomesTrue(
      server,
      "EXISTS (SELECT FROM pg_locks WHERE locktype = 'object' AND mode = 'ShareLock' AND granted)",
    );
    holder.destroy();
    await copied;
    await logsSince(server, since, estimatedAll);
    expect(await server.log(since)).toContain(estimatedSome);
    const login = { ...application, database: 'original' };
    expect(await countersOf(server, named('waiting'), login)).toMatchObject({ changed: 1_000 });
  });

  it('its owner can drop the database by force', async () => {
    const { holder, since } = await holdEstimateIn('dropped');
    await server.query('DROP DATABASE dropped WITH (FORCE)', [], application, wide);
    holder.destroy();
    await logsSince(server, since, estimatedAll);
  });

  it('an error ends neither the server nor the estimate', async () => {
    const { holder, since } = await holdEstimateIn('failing');
    await logsSince(server, since, "pgraft was estimating autovacuum's counters, and tries again later");
    await holder.client.query('COMMIT');
    holder.destroy();
    await logsSince(server, since, estimatedAll);
    const login = { ...application, database: 'failing' };
    expect(await countersOf(server, named('waiting'), login)).toMatchObject({ changed: 1_000 });
  });
});
