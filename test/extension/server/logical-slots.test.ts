/** R34, R35: logical slots through a cluster's life; consumers.test.ts has the failover. The tests build on each other. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { docker } from '../../support/node-container.js';
import type { Server } from './server-group.js';
import { SlotConsumer } from './slot-consumer.js';
import { alterSystem, answers, lost, SlotGroup, stopSynchronizing, waitsForMajority } from './slot-group.js';

vi.setConfig({ testTimeout: 150_000 });

const directory = mkdtempSync(join(tmpdir(), 'pgraft-slots-'));
/** Read whenever a container is created. */
const environment = join(directory, 'environment');
const settings = "PGRAFT_POSTGRES_SETTINGS=shared_buffers = '32MB'\nwal_level = 'logical'";

let site: SlotGroup;
let cdc: SlotConsumer;

beforeAll(async () => {
  writeFileSync(environment, '');
  site = await SlotGroup.create(['--env-file', environment, '--env', settings]);
  await site.form();
});
afterAll(() => {
  site.group.remove();
  rmSync(directory, { recursive: true });
});
beforeEach(() => {
  site.group.showLogsOnFailure();
});

describe('with only wal_level = logical', () => {
  it('nothing is synchronized or recorded', async () => {
    const changed = `SELECT concat_ws('|', current_setting('sync_replication_slots'), current_setting('hot_standby_feedback'),
      current_setting('primary_conninfo') LIKE '%dbname%', to_regclass('pgraft_known_slots'))`;
    for (const server of site.group.servers) expect(await server.value(changed)).toBe('off|off|f');
  });

  it('the list is empty, and the consumer of a failover slot gets a change that the failover takes back', async () => {
    expect(await site.primary.value('SHOW synchronized_standby_slots')).toBe('');
    await site.createSlot('unguarded', true);
    const consumer = await SlotConsumer.start(site.primary, 'unguarded');
    await site.withholdWal();
    const abandoned = await site.insert('local');
    await consumer.gets(abandoned);
    const former = await site.failOver();
    expect(await site.primary.value('SELECT count(*) FROM changes WHERE id = $1', [abandoned])).toBe(0);
    docker(['start', former.hostname]);
    await site.settle();
  });
});

describe('with pgraft.logical_replication, turned on one server after the other', () => {
  beforeAll(async () => {
    writeFileSync(environment, 'PGRAFT_LOGICAL_REPLICATION=on\n');
    for (const server of [...site.standbys, site.primary]) {
      docker(['stop', server.hostname]);
      server.removeContainer();
      server.create();
      await site.settle();
    }
  }, 150_000);

  it('a failover slot is copied to both standbys', async () => {
    await site.createSlot('cdc', true);
    cdc = await SlotConsumer.start(site.primary, 'cdc');
    await cdc.gets(await site.insert());
    await site.copied('cdc');
  });

  it('a frozen primary, for which the synchronizing workers wait, holds up no promotion', async () => {
    const former = site.primary;
    await site.failOver('pause').finally(() => docker(['unpause', former.hostname]));
    cdc = await SlotConsumer.start(site.primary, 'cdc');
    await cdc.gets(await site.insert());
    await site.settle();
    await site.copied('cdc');
  });

  it('a consumer that pauses for longer than the standbys may is not cut off, and delays no switchover', async () => {
    await site.createSlot('own', true);
    const own = await SlotConsumer.start(site.primary, 'own');
    await site.copied('own');
    await own.stop();
    cdc.signal('STOP');
    const waiting = await site.insert();
    await cdc.senderShows("now() - reply_time > '12s'", 20_000);
    const [paused, former] = [cdc, site.primary];
    const logged = former.log().length;
    await site.switchOver(site.standbys[0] as Server);
    paused.signal('KILL');
    cdc = await SlotConsumer.start(site.primary, 'cdc');
    await cdc.gets(waiting);
    await former.logs('dropped logical slot "own"', logged);
  });

  it("R35: the former primary's own slot is replaced by a copy; a slot that is dropped on purpose is not lost", async () => {
    const own = await SlotConsumer.start(site.primary, 'own');
    await site.settle();
    await site.copied('own');
    await site.copied('cdc');
    await own.stop();
    await site.primary.query("SELECT pg_drop_replication_slot('own')");
    for (const server of site.group.servers) {
      await answers(server, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'own'", 0);
      await answers(server, "SELECT string_agg(slot_name, ',') FROM pgraft_known_slots", 'cdc');
    }
    expect(await site.primary.value(lost)).toBe('');
  });

  it('R35: a slot without a copy is lost, although it is made again; a copy that is ahead holds up no other', async () => {
    const [behind, ahead] = site.standbys as [Server, Server];
    await stopSynchronizing(behind);
    await site.createSlot('young', true);
    await answers(site.primary, 'SELECT count(*) FROM pgraft_known_slots', 2);
    await site.insert();
    const end = String(await site.primary.value('SELECT pg_current_wal_flush_lsn()'));
    await answers(
      ahead,
      `SELECT confirmed_flush_lsn >= '${end}' FROM pg_replication_slots WHERE slot_name = 'cdc'`,
      true,
    );
    await cdc.stop();
    const logged = ahead.log().length;
    await site.switchOver(behind);
    await site.createSlot('young', true);
    expect(await site.primary.value(lost)).toBe('young not_synchronized');
    await alterSystem(behind, 'RESET sync_replication_slots');
    await ahead.logs('dropped logical slot "cdc"', logged, 40_000);
    const young = await SlotConsumer.start(site.primary, 'young');
    await site.settle();
    await site.insert();
    await site.copied('young');
    await young.stop();
  });

  it('R35: it stays lost through the next failover, until its row is deleted', async () => {
    await SlotConsumer.start(site.primary, 'cdc');
    await site.insert();
    await site.copied('cdc');
    docker(['start', (await site.failOver()).hostname]);
    cdc = await SlotConsumer.start(site.primary, 'cdc');
    expect(await site.primary.value(lost)).toBe('young not_synchronized');
    await site.primary.query("DELETE FROM pgraft_lost_slots WHERE slot_name = 'young'");
    await site.settle();
  });

  it('R34: a server that is removed and cloned releases nothing, and gets a copy once it is back', async () => {
    const [leaving] = site.standbys as [Server];
    await site.primary.query('SELECT pgraft_remove_node($1)', [leaving.id]);
    await answers(site.primary, "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'", 1);
    await cdc.gets(await site.insert());

    const resume = await site.withholdWal();
    const unconfirmed = await site.insert('local');
    // as a clone does, which is no confirmation
    const [end, slot] = ['pg_current_wal_flush_lsn()', `'pgraft_node_${leaving.id}_clone'`];
    await site.primary.query(`SELECT pg_create_physical_replication_slot(${slot}, true)`);
    await site.primary.query(`SELECT pg_replication_slot_advance(${slot}, ${end})`);
    await cdc.senderShows(waitsForMajority);
    expect(cdc.rows()).not.toContain(unconfirmed);
    resume();
    await cdc.gets(unconfirmed);

    const logged = leaving.log().length;
    leaving.exec(['pgraft-node', 'reinit']);
    await leaving.logs('entering standby mode', logged, 60_000);
    await leaving.reaches({ phase: 'running' });
    const add = 'SELECT pgraft_add_node($1, $2, $3)';
    await site.primary.query(add, [leaving.id, leaving.address, leaving.raftPort], undefined, 30_000);
    await site.settle();
    await cdc.gets(await site.insert());
    await site.copied('cdc');
  });

  it('R35: a dead consumer retains no more than max_slot_wal_keep_size, and its slot is lost', async () => {
    // segments have 4 MB
    await alterSystem(site.primary, "SET max_slot_wal_keep_size = '16MB'");
    for (let segment = 0; segment < 6; segment += 1) {
      await site.primary.query('SELECT pg_switch_wal()');
      await cdc.gets(await site.insert());
      await site.primary.query('SELECT pg_log_standby_snapshot()');
      await cdc.senderShows('pg_current_wal_flush_lsn() - restart_lsn < 8 * 1024 * 1024');
    }
    await alterSystem(site.primary, 'SET wal_keep_size = 0');
    await site.primary.query('CHECKPOINT');
    await answers(site.primary, lost, 'young invalidated');
    await cdc.gets(await site.insert());
  });
});
