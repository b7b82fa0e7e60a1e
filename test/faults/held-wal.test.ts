/** While a switchover holds WAL, every process that writes stands still, with whatever locks it has. */
import pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../support/eventually.js';
import { superuser, type FaultServer } from './fault-cluster.js';
import { ownCluster } from './standby/own-cluster.js';
import { stopProcess } from './verbs/processes.js';
import { whole } from './verify.js';

const servers = ownCluster('held-wal');
const writesBackWithin = 15_000;
const write = 'INSERT INTO note VALUES (1) RETURNING id';

/** Opened beforehand, because WAL is held for two seconds only. */
async function sessionOn({ endpoint }: FaultServer): Promise<pg.Client> {
  const client = new pg.Client({ ...endpoint, ...superuser });
  client.on('error', () => undefined);
  onTestFinished(() => void client.end());
  await client.connect();
  return client;
}

async function becomesTrueIn(session: pg.Client, condition: string): Promise<void> {
  const look = async () => (await session.query<{ is: boolean }>(`SELECT ${condition} AS is`)).rows[0]?.is;
  await eventually(condition, look, (is) => is === true, 2_000, 5);
}

/** A switchover to a standby that receives nothing. Resolves once the other stream has ended, as it does just before WAL is held. */
async function holdWal(observer: pg.Client) {
  const { primary, one } = servers();
  const deaf = stopProcess(one, 'WAL receiver or sender');
  await deaf.inject();
  const transfer = primary.query('SELECT pgraft_transfer_leadership($1)', [one.id], superuser, 30_000);
  const outcome = transfer.then(() => 'transferred', String);
  await becomesTrueIn(observer, '(SELECT count(*) = 1 FROM pg_stat_replication)');
  return { outcome, heal: async () => deaf.heal() };
}

it('a switchover is given up although a login waits behind a process that waits for WAL', async () => {
  const { cluster, primary, other } = servers();
  const open = async () => sessionOn(primary);
  const [observer, bulk, snapshot] = await Promise.all([open(), open(), open()]);
  const waiting = (count: number) =>
    `(SELECT count(*) = ${count} FROM pg_stat_activity
      WHERE backend_type = 'client backend' AND wait_event_type = 'LWLock' AND wait_event LIKE 'WAL%')`;
  // it would log in again for its stream, and that login would hold up the observer's queries too
  const idle = stopProcess(other, 'startup process or checkpointer');
  await idle.inject();
  const { outcome, heal } = await holdWal(observer);
  const overflows = bulk.query("SELECT pg_logical_emit_message(false, 'test', repeat('x', 20 << 20))");
  await becomesTrueIn(observer, waiting(1));
  // as every checkpoint does: it keeps XidGenLock meanwhile, for which the login waits with ProcArrayLock
  const logged = snapshot.query('SELECT pg_log_standby_snapshot()');
  await becomesTrueIn(observer, waiting(2));
  const blocked = Promise.allSettled([overflows, logged, open()]);

  expect(await outcome).toContain('it did not get the newest WAL in time');
  expect((await blocked).map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'fulfilled']);
  await Promise.all([heal(), idle.heal()]);
  expect(await primary.query(write, [], superuser, writesBackWithin)).toHaveLength(1);
  expect(await cluster.primary()).toBe(primary);
});

it('R36: writes are back within 15 s when the role worker hangs in a switchover', async () => {
  const { cluster, primary } = servers();
  const observer = await sessionOn(primary);
  const { heal } = await holdWal(observer);
  await observer.query("COPY (SELECT WHERE false) TO PROGRAM 'pkill -STOP -f ''^postgres: .*pgraft role'''");
  const elsewhere = async () => Promise.any(cluster.others(primary).map(async (server) => server.query(write)));
  await Promise.all([heal(), eventually('a write elsewhere', elsewhere, Boolean, writesBackWithin)]);
  expect(await primary.log()).toContain('its role worker hangs in a switchover');
  await whole(cluster, 60_000);
});
