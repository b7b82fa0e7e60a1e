/** R47: no answer of the primary rests on a commit that a failover can take back. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { shareServers } from '../../support/shared-servers.js';
import { docker } from '../../support/shell.js';
import { application, FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import type { Fault } from '../fault.js';
import { breakLinks } from '../verbs/links.js';
import { whole } from '../verify.js';
import { Client, ended } from './client.js';

const deadline = 120_000;
const maxConnections = 100;
const settings = "shared_buffers = '32MB'\nmax_prepared_transactions = '5'\nlog_min_duration_statement = '50ms'";
const postmaster = '$(head -n1 /var/lib/postgresql/*/main/postmaster.pid)';

let cluster: FaultCluster;
let primary: FaultServer;
/** Raft goes on, so the primary keeps its lease. */
let noStreams: Fault;
let key = 0;

const insert = () => `INSERT INTO keys VALUES (${key})`;
const retry = () => `${insert()} ON CONFLICT DO NOTHING`;
const read = () => `SELECT FROM keys WHERE id = ${key}`;
/** It never sleeps, so it does not notice the end of the postmaster. */
const readOnceThere = () => `DO $$ BEGIN WHILE NOT EXISTS (${read()}) LOOP END LOOP; END $$`;
const open = async () => Client.open(primary);
const signalPostmaster = async (signal: string) => primary.exec('sh', '-c', `kill -${signal} ${postmaster}`);
const setFailover = async (enabled: boolean) =>
  primary.query("SELECT pgraft_set_config('failover_enabled', $1)", [String(enabled)]);

shareServers(async ({ own }) => {
  cluster = own(await FaultCluster.form(3, { settings }));
  noStreams = breakLinks(cluster, 'ABC>ABC:postgres', cluster.servers);
  await whole(cluster, deadline);
  primary = await cluster.primary();
  await primary.query('CREATE TABLE keys (id int PRIMARY KEY)', [], application);
});
beforeEach(async () => {
  key += 1;
  await whole(cluster, deadline);
  primary = await cluster.primary();
  // otherwise a primary without confirmations gives up after 10 s (R28)
  await setFailover(false);
});
afterEach(async () => {
  await noStreams.heal();
});

async function nextPrimary(change: () => Promise<unknown>): Promise<FaultServer> {
  const before = (await primary.status()).current_term;
  await change();
  const look = async () => (await cluster.statuses()).some((now) => now?.writable && now.current_term > before);
  await eventually('the next promotion', look, Boolean, deadline);
  return cluster.primary();
}

describe('a commit that no majority has', () => {
  it.each(['cancel', 'terminate'] as const)('stays hidden from all after pg_%s_backend()', async (how) => {
    const [writer, reader, retrier, rival] = await Promise.all([open(), open(), open(), open()]);
    await reader.must(`INSERT INTO keys VALUES (-${key}); LISTEN news`);
    await writer.must(`BEGIN; ${insert()}; DELETE FROM keys WHERE id = -${key}; NOTIFY news, 'written'`);
    await noStreams.inject();
    const commit = await writer.waitsIn('COMMIT', 'SyncRep');
    await writer.signal(how);

    const retried = await retrier.waitsIn(retry(), 'transactionid');
    const violation = await rival.waitsIn(insert(), 'transactionid');
    expect(await reader.outcome(read())).toBe('SELECT 0');
    const update = await reader.waitsIn(`UPDATE keys SET id = id WHERE id = -${key}`, 'transactionid');
    expect(reader.notifications).toEqual([]);

    await noStreams.heal();
    const outcomes = await Promise.all([retried, violation, update].map(async ({ outcome }) => outcome));
    expect(outcomes).toEqual(['INSERT 0', '23505', 'UPDATE 0']);
    expect(await reader.outcome(read())).toBe('SELECT 1');
    await eventually('the notification', () => reader.notifications.includes('written'), Boolean, deadline);
    // logging the slow statement checks for interrupts
    if (how === 'cancel') expect(await commit.outcome).toBe('COMMIT');
    else await eventually('its session to end', async () => (await writer.activity()) === undefined, Boolean, deadline);
  });

  it('stays hidden after a timeout, which ends a procedure only behind that commit', async () => {
    const [procedure, finisher, reader] = await Promise.all([open(), open(), open()]);
    await finisher.must(`BEGIN; INSERT INTO keys VALUES (-${key}); PREPARE TRANSACTION 'timed'`);
    await noStreams.inject();
    for (const client of [procedure, finisher]) await client.must("SET statement_timeout = '1s'");
    const call = await procedure.waitsIn(`DO $$ BEGIN ${insert()}; COMMIT; PERFORM pg_sleep(600); END $$`, 'SyncRep');
    const finish = await finisher.waitsIn("COMMIT PREPARED 'timed'", 'SyncRep');
    // this timeout begins later, so the others have passed
    await reader.must("SET statement_timeout = '1200ms'");
    expect(await reader.outcome(retry())).toBe('57014');
    const both = `SELECT FROM keys WHERE abs(id) = ${key}`;
    expect(await reader.outcome(both)).toBe('SELECT 0');
    await noStreams.heal();
    expect([await call.outcome, await finish.outcome]).toEqual(['57014', 'COMMIT']);
    expect(await reader.outcome(both)).toBe('SELECT 2');
  });

  it('is not shown by a session that outlives its postmaster, nor by that server as the next primary', async () => {
    const [writer, reader] = await Promise.all([open(), open()]);
    await noStreams.inject();
    const commit = await writer.waitsIn(insert(), 'SyncRep');
    const seen = await reader.waitsIn(readOnceThere(), 'active');
    // the entry point would race the reader, by killing it
    const entryPoint = await primary.exec('sh', '-c', `ps -o ppid= -p ${postmaster}`);
    const next = await nextPrimary(async () => {
      await primary.exec('kill', '-STOP', entryPoint);
      await signalPostmaster('KILL');
      await Promise.all([commit.outcome, seen.outcome]);
      await primary.exec('kill', '-CONT', entryPoint);
    });
    expect.soft([await commit.outcome, await seen.outcome]).toEqual([ended, ended]);
    expect(next.name).toBe(primary.name);

    const retried = open().then(async (client) => client.outcome(retry()));
    const waits = async () => primary.query("SELECT FROM pg_stat_activity WHERE wait_event = 'PgraftMajority'");
    await eventually('the login to wait', waits, ({ length }) => length === 1, wide);
    await noStreams.heal();
    expect(await retried).toBe('INSERT 0');
  });

  it('ends with a shutdown, and no other session tells of it', async () => {
    const [writer, finisher, reader] = await Promise.all([open(), open(), open()]);
    const administrator = await Client.open(primary, superuser);
    await finisher.must(`BEGIN; INSERT INTO keys VALUES (-${key}); PREPARE TRANSACTION 'stopped'`);
    await noStreams.inject();
    const commit = await writer.waitsIn(insert(), 'SyncRep');
    const finish = await finisher.waitsIn("COMMIT PREPARED 'stopped'", 'SyncRep');
    const retried = await reader.waitsIn(retry(), 'transactionid');
    await nextPrimary(async () => {
      // A fast shutdown signals one session after the other. A smart one lets the test choose that order.
      await signalPostmaster('TERM');
      await administrator.outcome(`SELECT pg_terminate_backend(${String(writer.pid)})`);
      await Promise.all([commit.outcome, retried.outcome]);
      await signalPostmaster('INT');
      await finish.outcome;
      await noStreams.heal();
    });
    expect([await commit.outcome, await finish.outcome, await retried.outcome]).toEqual([ended, ended, ended]);
  });
});

it('a session with a temporary table ends without a majority, so it holds up no shutdown', async () => {
  const leaver = await open();
  await leaver.must('CREATE TEMPORARY TABLE scratch (id int)');
  await noStreams.inject();
  leaver.disconnect();
  await eventually('its session to end', async () => (await leaver.activity()) === undefined, Boolean, wide);
});

it('a new primary without a majority admits the exporter, and administrators after a flood of logins', async () => {
  const exporter = { user: 'pgraft_exporter', password: 'of-the-exporter', database: 'postgres' };
  await primary.query(`CREATE ROLE ${exporter.user} LOGIN PASSWORD '${exporter.password}'`);
  await noStreams.inject();
  primary = await nextPrimary(async () => signalPostmaster('QUIT'));
  await Client.open(primary, exporter);

  const refusals: unknown[] = [];
  const logins = Array.from({ length: maxConnections + 5 }, async () =>
    open().catch((error: unknown) => refusals.push((error as { code?: string }).code)),
  );
  const waiting = async () => primary.query("SELECT FROM pg_stat_activity WHERE wait_event = 'PgraftMajority'");
  const isAll = ({ length }: unknown[]) => length > 0 && length + refusals.length === logins.length;
  await eventually('each login to wait or be refused', waiting, isAll, 50_000);
  await Client.open(primary, superuser);
  await noStreams.heal();
  await Promise.all(logins);
  expect(new Set(refusals)).toEqual(new Set(['53300']));
});

describe('a cancel still ends', () => {
  it('a commit that waits for a lock, and a statement after a refused COMMIT PREPARED', async () => {
    const [first, second] = await Promise.all([open(), open()]);
    await first.must(`BEGIN; ${insert()}; NOTIFY news`);
    await second.must(`BEGIN; INSERT INTO keys VALUES (-${key}); NOTIFY news`);
    await noStreams.inject();
    await first.waitsIn('COMMIT', 'SyncRep');
    const queued = await second.waitsIn('COMMIT', 'object');
    await second.signal('cancel');
    expect(await queued.outcome).toBe('57014');

    await second.must('BEGIN; SAVEPOINT here');
    expect(await second.outcome("COMMIT PREPARED 'none'")).toBe('25001');
    await second.must('ROLLBACK TO here');
    const sleep = await second.waitsIn('SELECT pg_sleep(600)', 'PgSleep');
    await second.signal('cancel');
    expect(await sleep.outcome).toBe('57014');
  });

  it('the wait of remote_apply, once a majority has the commit', async () => {
    const writer = await open();
    const onStandbys = async (text: string) => Promise.all(cluster.others(primary).map(async (one) => one.query(text)));
    await writer.must('SET synchronous_commit = remote_apply');
    await onStandbys('SELECT pg_wal_replay_pause()');
    try {
      const commit = await writer.waitsIn(insert(), 'SyncRep');
      await writer.signal('cancel');
      expect(await commit.outcome).toBe('INSERT 1');
    } finally {
      await onStandbys('SELECT pg_wal_replay_resume()');
    }
  });
});

it('a promoted standby answers its open sessions only once a majority has WAL of its promotion', async () => {
  await primary.query(insert(), [], application);
  await setFailover(true);
  const three = async (server: FaultServer) =>
    Promise.all([Client.open(server), Client.open(server), Client.open(server)]);
  const sessions = await Promise.all(cluster.others(primary).map(three));
  await noStreams.inject();
  const former = primary;
  primary = await nextPrimary(async () => docker('kill', former.container));
  try {
    await setFailover(false);
    const own = sessions.find(([{ server }]) => server === primary);
    if (own === undefined) throw new Error(`${primary.name} was no standby`);
    const [retrier, reader, leaver] = own;
    const retried = await retrier.waitsIn(retry(), 'PgraftMajority');

    const cancelled = await reader.waitsIn(read(), 'PgraftMajority');
    await reader.signal('cancel');
    expect(await cancelled.outcome).toBe('57014');
    await leaver.waitsIn(read(), 'PgraftMajority');
    leaver.disconnect();
    await eventually('its session to end', async () => (await leaver.activity()) === undefined, Boolean, deadline);

    await noStreams.heal();
    expect(await retried.outcome).toBe('INSERT 0');
  } finally {
    await docker('start', former.container);
  }
});
