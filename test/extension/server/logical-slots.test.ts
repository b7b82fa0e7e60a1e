/** R34, R35: what consumers of logical slots get, and which slots survive. The tests build on each other. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { newPrimary } from './rules/terms.js';
import { ServerGroup, type Server } from './server-group.js';
import { serving } from './serving.js';
import { SlotConsumer } from './slot-consumer.js';
import { StoppedReceivers } from './stopped-receivers.js';

vi.setConfig({ testTimeout: 150_000 });

const directory = mkdtempSync(join(tmpdir(), 'pgraft-slots-'));
/** Read whenever a container is created. */
const environment = join(directory, 'environment');
const settings = "PGRAFT_POSTGRES_SETTINGS=shared_buffers = '32MB'\nwal_level = 'logical'";
const lost =
  "SELECT coalesce(string_agg(slot_name || ' ' || reason, ', ' ORDER BY slot_name), '') FROM pgraft_lost_slots";
const waitsForMajority = "wait_event = 'WaitForStandbyConfirmation'";

let group: ServerGroup;
let primary: Server;
let standbys: readonly Server[];
let cdc: SlotConsumer;
let lastId = 0;

beforeAll(async () => {
  writeFileSync(environment, '');
  const options = () => ['--env-file', environment, '--env', settings];
  group = await ServerGroup.create(['primary', 'replica1', 'replica2'], options);
  await group.form();
  await group.primary.query('CREATE TABLE changes (id int PRIMARY KEY)');
  await settle();
});
afterAll(() => {
  group.remove();
  rmSync(directory, { recursive: true });
});
beforeEach(() => {
  group.showLogsOnFailure();
});

async function settle(): Promise<void> {
  ({ primary, standbys } = await serving(group, 60_000));
}

async function answers(server: Server, query: string, wanted: unknown, deadline = 10_000): Promise<void> {
  const look = () => server.value(query);
  await eventually(`${server.name} to answer ${String(wanted)} to ${query}`, look, (seen) => seen === wanted, deadline);
}

async function createSlot(name: string, failover: boolean): Promise<void> {
  await primary.query("SELECT pg_create_logical_replication_slot($1, 'test_decoding', failover => $2)", [
    name,
    failover,
  ]);
}

async function insert(commit: 'on' | 'local' = 'on'): Promise<number> {
  lastId += 1;
  await primary.query(`SET synchronous_commit = ${commit}; INSERT INTO changes VALUES (${lastId})`);
  return lastId;
}

async function copied(slot: string): Promise<void> {
  const copies = `SELECT count(*) FROM pg_replication_slots
    WHERE slot_name = '${slot}' AND synced AND NOT temporary AND invalidation_reason IS NULL`;
  for (const standby of standbys) await answers(standby, copies, 1, 40_000);
}

/** Suspends the members' WAL senders. A suspended receiver would still find the WAL in its socket. */
async function withholdWal(): Promise<() => void> {
  const senders = "SELECT array_agg(pid::text) FROM pg_stat_replication WHERE sync_state = 'quorum'";
  const pids = (await primary.value(senders)) as string[];
  primary.exec(['kill', '-STOP', ...pids]);
  return () => primary.exec(['kill', '-CONT', ...pids]);
}

/** Kills the primary, and returns it without starting it. */
async function failOver(): Promise<Server> {
  const former = primary;
  docker(['kill', former.hostname]);
  primary = await newPrimary(standbys, 10_000);
  return former;
}

async function switchOver(to: Server): Promise<void> {
  // the answer may be lost when the former primary stops
  await primary.value('SELECT pgraft_transfer_leadership($1)', [to.id]).catch(() => undefined);
  primary = await newPrimary([to], 5_000);
}

async function alterSystem(server: Server, change: string): Promise<void> {
  await server.query(`ALTER SYSTEM ${change}`);
  await server.query('SELECT pg_reload_conf()');
}

async function stopSynchronizing(standby: Server): Promise<void> {
  await alterSystem(standby, 'SET sync_replication_slots = off');
  await answers(standby, "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'slotsync worker'", 0);
}

describe('with only wal_level = logical', () => {
  it('nothing is synchronized or recorded', async () => {
    const changed = `SELECT concat_ws('|', current_setting('sync_replication_slots'), current_setting('hot_standby_feedback'),
      current_setting('primary_conninfo') LIKE '%dbname%', to_regclass('pgraft_known_slots'))`;
    for (const server of group.servers) expect(await server.value(changed)).toBe('off|off|f');
  });

  it('the list is empty, and the consumer of a failover slot gets a change that the failover takes back', async () => {
    expect(await primary.value('SHOW synchronized_standby_slots')).toBe('');
    await createSlot('unguarded', true);
    const consumer = await SlotConsumer.start(primary, 'unguarded');
    await withholdWal();
    const abandoned = await insert('local');
    await consumer.gets(abandoned);
    const former = await failOver();
    expect(await primary.value('SELECT count(*) FROM changes WHERE id = $1', [abandoned])).toBe(0);
    docker(['start', former.hostname]);
    await settle();
  });
});

describe('with pgraft.logical_replication, turned on one server after the other', () => {
  beforeAll(async () => {
    writeFileSync(environment, 'PGRAFT_LOGICAL_REPLICATION=on\n');
    for (const server of [...standbys, primary]) {
      docker(['stop', server.hostname]);
      server.removeContainer();
      server.create();
      await settle();
    }
  }, 150_000);

  it('a failover slot is copied to both standbys', async () => {
    await createSlot('cdc', true);
    cdc = await SlotConsumer.start(primary, 'cdc');
    await cdc.gets(await insert());
    await copied('cdc');
  });

  it('R34: a standby refuses to decode', async () => {
    const [standby] = standbys as [Server];
    const refusal = 'logical decoding is not allowed on a standby';
    const login = ['psql', '-U', 'postgres', '-d', 'dbname=postgres replication=database', '-c', 'IDENTIFY_SYSTEM'];
    expect(standby.attempt(login).stderr).toContain(refusal);
    await expect(standby.query("SELECT * FROM pg_logical_slot_peek_changes('cdc', NULL, NULL)")).rejects.toThrow(
      refusal,
    );
    await expect(standby.query("SELECT pg_create_logical_replication_slot('own', 'pgoutput')")).rejects.toThrow(
      refusal,
    );
  });

  it('R34: the consumer goes on while either standby is stopped', async () => {
    for (const standby of standbys) {
      const receivers = StoppedReceivers.at([standby]);
      await cdc.gets(await insert());
      receivers.resume();
    }
  });

  it('R34: it gets no change that the failover takes back, whatever ALTER SYSTEM says and although the worker restarts', async () => {
    await alterSystem(primary, "SET synchronized_standby_slots = ''");
    await createSlot('plain', false);
    // under a standby's name, which must not make it count as one
    const plain = await SlotConsumer.start(primary, 'plain', standbys[0]?.applicationName());
    await answers(primary, 'SELECT count(*) FROM pgraft_known_slots', 2);
    const acknowledged = await insert();
    await withholdWal();
    const abandoned = await insert('local');
    const end = String(await primary.value('SELECT pg_current_wal_flush_lsn()'));
    await plain.senderShows(`flush_lsn >= '${end}' AND sync_state = 'async'`);
    expect(plain.rows()).toContain(abandoned);
    const worker = await primary.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'pgraft slots'");
    await primary.query('SELECT pg_terminate_backend($1)', [worker]);
    const renewed = `SELECT active_pid <> ${String(worker)} FROM pg_replication_slots WHERE slot_name = 'pgraft_majority'`;
    await answers(primary, renewed, true);
    await cdc.senderShows(waitsForMajority);

    docker(['start', (await failOver()).hostname]);
    const before = cdc;
    cdc = await SlotConsumer.start(primary, 'cdc');
    await cdc.gets(await insert());
    expect(await primary.value('SELECT count(*) FROM changes WHERE id = $1', [abandoned])).toBe(0);
    expect([...before.rows(), ...cdc.rows()]).toContain(acknowledged);
    expect([...before.rows(), ...cdc.rows()]).not.toContain(abandoned);
  });

  it('R35: the slot without failover is lost, and the rewound server gets a copy of the other', async () => {
    expect(await primary.value(lost)).toBe('plain no_failover');
    await settle();
    await copied('cdc');
    await primary.query('DELETE FROM pgraft_lost_slots');
  });

  it('a consumer that pauses for longer than the standbys may is not cut off, and delays no switchover', async () => {
    await createSlot('own', true);
    const own = await SlotConsumer.start(primary, 'own');
    await copied('own');
    await own.stop();
    cdc.signal('STOP');
    const waiting = await insert();
    await cdc.senderShows("now() - reply_time > '12s'", 20_000);
    const [paused, former] = [cdc, primary];
    const logged = former.log().length;
    await switchOver(standbys[0] as Server);
    paused.signal('KILL');
    cdc = await SlotConsumer.start(primary, 'cdc');
    await cdc.gets(waiting);
    await former.logs('dropped logical slot "own"', logged);
  });

  it("R35: the former primary's own slot is replaced by a copy; a slot that is dropped on purpose is not lost", async () => {
    const own = await SlotConsumer.start(primary, 'own');
    await settle();
    await copied('own');
    await copied('cdc');
    await own.stop();
    await primary.query("SELECT pg_drop_replication_slot('own')");
    for (const server of group.servers) {
      await answers(server, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'own'", 0);
      await answers(server, "SELECT string_agg(slot_name, ',') FROM pgraft_known_slots", 'cdc');
    }
    expect(await primary.value(lost)).toBe('');
  });

  it('R35: a slot without a copy is lost, although it is made again; a copy that is ahead holds up no other', async () => {
    const [behind, ahead] = standbys as [Server, Server];
    await stopSynchronizing(behind);
    await createSlot('young', true);
    await answers(primary, 'SELECT count(*) FROM pgraft_known_slots', 2);
    await insert();
    const end = String(await primary.value('SELECT pg_current_wal_flush_lsn()'));
    await answers(
      ahead,
      `SELECT confirmed_flush_lsn >= '${end}' FROM pg_replication_slots WHERE slot_name = 'cdc'`,
      true,
    );
    await cdc.stop();
    const logged = ahead.log().length;
    await switchOver(behind);
    await createSlot('young', true);
    expect(await primary.value(lost)).toBe('young not_synchronized');
    await alterSystem(behind, 'RESET sync_replication_slots');
    await ahead.logs('dropped logical slot "cdc"', logged, 40_000);
    const young = await SlotConsumer.start(primary, 'young');
    await settle();
    await insert();
    await copied('young');
    await young.stop();
  });

  it('R35: it stays lost through the next failover, until its row is deleted', async () => {
    await SlotConsumer.start(primary, 'cdc');
    await insert();
    await copied('cdc');
    docker(['start', (await failOver()).hostname]);
    cdc = await SlotConsumer.start(primary, 'cdc');
    expect(await primary.value(lost)).toBe('young not_synchronized');
    await primary.query("DELETE FROM pgraft_lost_slots WHERE slot_name = 'young'");
    await settle();
  });

  it('R34: a server that is removed and cloned releases nothing, and gets a copy once it is back', async () => {
    const [leaving] = standbys as [Server];
    await primary.query('SELECT pgraft_remove_node($1)', [leaving.id]);
    await answers(primary, "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'", 1);
    await cdc.gets(await insert());

    const resume = await withholdWal();
    const unconfirmed = await insert('local');
    // as a clone does, which is no confirmation
    const [end, slot] = ['pg_current_wal_flush_lsn()', `'pgraft_node_${leaving.id}_clone'`];
    await primary.query(`SELECT pg_create_physical_replication_slot(${slot}, true)`);
    await primary.query(`SELECT pg_replication_slot_advance(${slot}, ${end})`);
    await cdc.senderShows(waitsForMajority);
    expect(cdc.rows()).not.toContain(unconfirmed);
    resume();
    await cdc.gets(unconfirmed);

    const logged = leaving.log().length;
    leaving.exec(['pgraft-node', 'reinit']);
    await leaving.logs('entering standby mode', logged, 60_000);
    await leaving.reaches({ phase: 'running' });
    const add = 'SELECT pgraft_add_node($1, $2, $3)';
    await primary.query(add, [leaving.id, leaving.address, leaving.raftPort], undefined, 30_000);
    await settle();
    await cdc.gets(await insert());
    await copied('cdc');
  });

  it('R35: a dead consumer retains no more than max_slot_wal_keep_size, and its slot is lost', async () => {
    await alterSystem(primary, "SET max_slot_wal_keep_size = '48MB'");
    for (let segment = 0; segment < 5; segment += 1) {
      await primary.query('SELECT pg_switch_wal()');
      await cdc.gets(await insert());
      await primary.query('SELECT pg_log_standby_snapshot()');
      await cdc.senderShows('pg_current_wal_flush_lsn() - restart_lsn < 8 * 1024 * 1024');
    }
    await alterSystem(primary, 'SET wal_keep_size = 0');
    await primary.query('CHECKPOINT');
    await answers(primary, lost, 'young invalidated');
    await cdc.gets(await insert());
  });
});
