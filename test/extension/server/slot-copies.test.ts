/** R35: copies of logical slots whose database is dropped, or whose WAL is missing. The tests build on each other. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { slotHasItsWal } from '../../../scripts/access/slot-wal.js';
import { docker } from '../../support/node-container.js';
import { newPrimary } from './rules/terms.js';
import { data, type Server } from './server-group.js';
import { SlotConsumer } from './slot-consumer.js';
import { answers, copyOf, lost, SlotGroup, suspendSynchronizing } from './slot-group.js';

vi.setConfig({ testTimeout: 150_000 });

let site: SlotGroup;

beforeAll(async () => {
  site = await SlotGroup.create(['--env', 'PGRAFT_LOGICAL_REPLICATION=on']);
  await site.form();
});
afterAll(() => {
  site.group.remove();
});
beforeEach(() => {
  site.group.showLogsOnFailure();
});

describe('a database with a failover slot', () => {
  const asRole = (role: string, statement: string) =>
    site.primary.attempt(['psql', '-U', 'postgres', '-c', `SET ROLE ${role}`, '-c', statement]).stderr;

  beforeAll(async () => {
    await site.primary.query('CREATE ROLE keeper; CREATE ROLE other');
    await site.createWithTemporaryCopies('shop', 'keeper');
  });

  it('keeps the slot and its copies when a drop is refused', async () => {
    const { primary } = site;
    const connect = (...command: string[]) => docker(['exec', '--detach', primary.hostname, ...command]);
    const sessions =
      "FROM pg_stat_activity WHERE datname = 'shop' AND usename = 'postgres' AND backend_type <> 'pgraft way in'";
    expect(asRole('other', 'DROP DATABASE shop')).toContain('must be owner');

    connect('psql', '-U', 'postgres', '-d', 'shop', '-c', 'SELECT pg_sleep(100)');
    await answers(primary, `SELECT count(*) ${sessions}`, 1);
    expect(asRole('keeper', 'DROP DATABASE shop')).toContain('is being accessed by other users');

    // a consumer that confirms nothing, so that the copies stay temporary
    const silent = ['--status-interval=0', '--fsync-interval=0', '--file=/tmp/shop.changes'];
    connect('pg_recvlogical', '-U', 'postgres', '-d', 'shop', '--slot=shop', '--start', '--no-loop', ...silent);
    await answers(primary, "SELECT active FROM pg_replication_slots WHERE slot_name = 'shop'", true);
    expect(asRole('keeper', 'DROP DATABASE shop WITH (FORCE)')).toContain('active logical replication slot');

    await primary.query(`SELECT pg_terminate_backend(pid, 4000) ${sessions}`);
    await site.settle();
    expect(await primary.value(copyOf('shop'))).toBe('persistent');
    for (const standby of site.standbys) expect(await standby.value(copyOf('shop'))).toBe('temporary');
  });

  it('is dropped by its owner while one standby lags and the other is down, and no slot counts as lost', async () => {
    const [lagging, down] = site.standbys as [Server, Server];
    docker(['stop', down.hostname]);
    await lagging.query('SELECT pg_wal_replay_pause()');
    const resume = await suspendSynchronizing(lagging);
    expect(asRole('keeper', 'DROP DATABASE shop WITH (FORCE)')).toBe('');
    await lagging.query('SELECT pg_wal_replay_resume()');
    await resume();
    docker(['start', down.hostname]);
    await site.settle();
    for (const server of site.group.servers) {
      expect(await server.value(copyOf('shop'))).toBe('none');
      expect(server.log()).not.toContain('is active for PID');
    }
    await answers(site.primary, 'SELECT count(*) FROM pgraft_known_slots', 0);
    expect(await site.primary.value(lost)).toBe('');
  });
});

describe('a copy without its WAL', () => {
  /** Consumes a slot until it has copies and has passed every transaction, and stops its consumer. */
  async function consume(slot: string): Promise<void> {
    const consumer = await SlotConsumer.start(site.primary, slot);
    await consumer.gets(await site.insert());
    await site.copied(slot);
    await consumer.senderShows('catalog_xmin = pg_snapshot_xmax(pg_current_snapshot())::xid', 20_000);
    await consumer.stop();
  }

  /** Lets only slots need the server's present segments, and returns a function that removes them. */
  async function outdateWal(server: Server): Promise<() => void> {
    const last = await site.primary.value('SELECT pg_walfile_name(pg_switch_wal() - 1)');
    await site.insert();
    await site.primary.query('CHECKPOINT', [], undefined, 30_000);
    await site.settle();
    await server.query('CHECKPOINT', [], undefined, 30_000);
    const older = `SELECT array_agg('${data}/pg_wal/' || name) FROM pg_ls_waldir()
      WHERE length(name) = 24 AND substr(name, 9) <= substr($1, 9)`;
    const files = (await server.value(older, [last])) as string[];
    return () => server.exec(['rm', ...files]);
  }

  it('is not made by a clone of a quiet cluster, so the slot is recorded as lost when the clone is promoted', async () => {
    const [clone] = site.standbys as [Server];
    await site.createSlot('quiet', true);
    await consume('quiet');
    await site.primary.query('SELECT pgraft_remove_node($1)', [clone.id]);
    const logged = clone.log().length;
    clone.exec(['pgraft-node', 'reinit']);
    await clone.logs('entering standby mode', logged, 60_000);
    await clone.reaches({ phase: 'running' });
    const add = 'SELECT pgraft_add_node($1, $2, $3)';
    await site.primary.query(add, [clone.id, clone.address, clone.raftPort], undefined, 30_000);
    await site.settle();
    await answers(clone, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'quiet'", 1, 40_000);
    expect(await clone.value(`SELECT bool_and(${slotHasItsWal}) FROM pg_replication_slots`)).toBe(true);
    expect(await clone.value(copyOf('quiet'))).toBe('temporary');
    expect(clone.log().slice(logged)).not.toContain('dropped logical slot');

    await site.switchOver(clone);
    await answers(site.primary, lost, 'quiet not_synchronized');
    await site.primary.query('DELETE FROM pgraft_lost_slots');
  });

  it('is dropped by a standby, which gets a sound one when the consumer moves on', async () => {
    await site.settle();
    const [standby] = site.standbys as [Server];
    await site.createSlot('cdc', true);
    await consume('cdc');
    const logged = standby.log().length;
    (await outdateWal(standby))();
    await standby.logs('dropped logical slot "cdc": it is a copy that needs WAL', logged, 10_000);
    await answers(standby, copyOf('cdc'), 'temporary', 40_000);
    await consume('cdc');
  });

  it('is not counted by the status, and is recorded as lost by a server that is promoted with it', async () => {
    // a standby would drop the copy first, unless it was the last primary and so has none to follow
    const [candidate] = site.standbys as [Server];
    await site.switchOver(candidate);
    await site.settle();
    const removeWal = await outdateWal(candidate);
    const [behind, other] = site.standbys as [Server, Server];
    docker(['stop', behind.hostname]);
    await site.insert();
    const counted = `SELECT synced AND ${slotHasItsWal} FROM pg_replication_slots WHERE slot_name = 'cdc'`;
    expect(await candidate.value(counted)).toBe(true);
    removeWal();
    expect(await candidate.value(counted)).toBe(false);
    docker(['kill', candidate.hostname, other.hostname]);
    docker(['start', candidate.hostname, behind.hostname]);
    await newPrimary([candidate], 60_000);
    await answers(candidate, lost, 'cdc not_synchronized');
    expect(await candidate.value(copyOf('cdc'))).toBe('none');
  });
});
