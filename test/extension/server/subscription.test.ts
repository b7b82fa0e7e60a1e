/** A database of the cluster subscribes to a publisher, which must resend anything that a failover could lose. */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { ServerGroup, type Server } from './server-group.js';
import { serving } from './serving.js';
import { StoppedReceivers } from './stopped-receivers.js';

const port = 5499;
const options = `-p ${port} -c wal_level=logical -c listen_addresses=127.0.0.1 -c unix_socket_directories=/tmp`;
const start = `
  initdb --pgdata /tmp/publisher --username postgres --auth trust >/tmp/publisher.log &&
  pg_ctl --pgdata /tmp/publisher --log /tmp/publisher.log --wait --options '${options}' start`;

let group: ServerGroup;

beforeAll(async () => {
  group = await ServerGroup.create(['primary', 'replica1', 'replica2']);
  await group.form();
});
afterAll(() => {
  group.remove();
});
beforeEach(() => {
  group.showLogsOnFailure();
});

/** On a server of its own beside the primary's. */
function publisher(primary: Server, query: string): string {
  const psql = ['psql', '-XAtq', '-h', '/tmp', '-p', String(port), '-U', 'postgres', '-c', query];
  return primary.exec(psql).trim();
}

it('the publisher is notified of a row only when a standby has it, although subscriptions commit asynchronously', async () => {
  const { primary, standbys } = await serving(group, 20_000);
  primary.exec(['bash', '-c', start]);
  publisher(primary, 'CREATE TABLE fed (id int)');
  publisher(primary, 'CREATE PUBLICATION fed FOR TABLE fed');
  await primary.query('CREATE TABLE fed (id int)');
  await primary.query(
    `CREATE SUBSCRIPTION fed CONNECTION 'host=127.0.0.1 port=${port} user=postgres dbname=postgres' PUBLICATION fed`,
  );
  const rows = () => primary.value('SELECT count(*) FROM fed');
  publisher(primary, 'INSERT INTO fed VALUES (1)');
  await eventually('the first row', rows, (count) => count === 1, 20_000);

  const receivers = StoppedReceivers.at(standbys);
  try {
    publisher(primary, 'INSERT INTO fed VALUES (2)');
    const end = publisher(primary, 'SELECT pg_current_wal_flush_lsn()');
    const confirmed = `SELECT confirmed_flush_lsn >= '${end}' FROM pg_replication_slots WHERE slot_name = 'fed'`;
    const waits = "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'logical replication apply worker'";
    await eventually(
      'the subscription to wait for a standby',
      () => primary.value(waits),
      (event) => event === 'SyncRep',
      5_000,
    );
    expect(publisher(primary, confirmed)).toBe('f');
    receivers.resume();
    await eventually(
      'the publisher to be notified',
      () => publisher(primary, confirmed),
      (seen) => seen === 't',
      30_000,
    );
    expect(await rows()).toBe(2);
  } finally {
    receivers.resume();
  }
});

it('nor when the wait for the standby is cancelled, or the worker is terminated and another one takes over', async () => {
  const { primary, standbys } = await serving(group, 20_000);
  const receivers = StoppedReceivers.at(standbys);
  try {
    publisher(primary, 'INSERT INTO fed VALUES (3)');
    const end = publisher(primary, 'SELECT pg_current_wal_flush_lsn()');
    const reported = () =>
      publisher(primary, `SELECT confirmed_flush_lsn >= '${end}' FROM pg_replication_slots WHERE slot_name = 'fed'`);
    const waiting = `SELECT pid FROM pg_stat_activity
      WHERE backend_type = 'logical replication apply worker' AND wait_event = 'SyncRep'`;
    const first = await eventually(
      'a worker to wait',
      () => primary.value(waiting),
      (pid) => pid !== undefined,
      5_000,
    );
    await primary.signalSessions('cancel', [first]);
    await primary.signalSessions('terminate', [first]);
    expect(await primary.value(waiting)).toBe(first);
    expect(reported()).toBe('f');
    receivers.resume();
    await eventually('the publisher to be notified', reported, (seen) => seen === 't', 30_000);
  } finally {
    receivers.resume();
  }
});

it('nor of a streamed transaction, which no parallel worker applies', async () => {
  const { primary, standbys } = await serving(group, 20_000);
  const worker = () => primary.value("SELECT min(pid) FROM pg_stat_subscription WHERE subname = 'fed'");
  publisher(primary, 'ALTER SYSTEM SET debug_logical_replication_streaming = immediate');
  publisher(primary, 'SELECT pg_reload_conf()');
  const before = await worker();
  // `binary` restarts the worker also where `parallel` is the default
  await primary.query('ALTER SUBSCRIPTION fed SET (streaming = parallel, binary = true)');
  await eventually('a new worker', worker, (pid) => typeof pid === 'number' && pid !== before, 20_000);
  // a reload must not bring the parallel workers back
  await primary.query('SELECT pg_reload_conf()');
  publisher(primary, 'INSERT INTO fed VALUES (4)');
  const rows = () => primary.value('SELECT count(*) FROM fed');
  await eventually('the streamed row', rows, (count) => count === 4, 20_000);
  const receivers = StoppedReceivers.at(standbys);
  try {
    publisher(primary, 'INSERT INTO fed VALUES (5)');
    const end = publisher(primary, 'SELECT pg_current_wal_flush_lsn()');
    const waiting = () => primary.value("SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
    const first = await eventually('a worker to wait', waiting, Boolean, 5_000);
    const type = await primary.value('SELECT backend_type FROM pg_stat_activity WHERE pid = $1', [first]);
    await primary.signalSessions('terminate', [first]);
    expect(await waiting()).toBe(first);
    const reported = `SELECT confirmed_flush_lsn >= '${end}' FROM pg_replication_slots WHERE slot_name = 'fed'`;
    expect([type, publisher(primary, reported)]).toEqual(['logical replication apply worker', 'f']);
  } finally {
    receivers.resume();
  }
  // the terminated worker ends behind its commit, so this row comes from the next one
  publisher(primary, 'INSERT INTO fed VALUES (6)');
  await eventually('the last rows', rows, (count) => count === 6, 20_000);
});

it('a publisher that is busy for long is not taken for dead', async () => {
  const { primary } = await serving(group, 20_000);
  const sender = "'^postgres: walsender .* START_REPLICATION'";
  const worker = await primary.value("SELECT pid FROM pg_stat_subscription WHERE subname = 'fed'");
  const silent = "SELECT now() - last_msg_receipt_time > '12s' FROM pg_stat_subscription WHERE pid = $1";
  primary.exec(['sh', '-c', `pkill -STOP -f ${sender}`]);
  try {
    // longer than wal_receiver_timeout, by the same worker
    await eventually(
      'a silence of twelve seconds',
      () => primary.value(silent, [worker]),
      (is) => is === true,
      20_000,
    );
  } finally {
    primary.exec(['sh', '-c', `pkill -CONT -f ${sender}`]);
  }
});
