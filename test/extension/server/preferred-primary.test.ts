/** R43: the return to a preferred primary, in real time. The tests build on each other. */
import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { readPreference } from '../../../scripts/access/preference.js';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { newPrimary } from './rules/terms.js';
import type { Server } from './server-group.js';
import { SlotConsumer } from './slot-consumer.js';
import { answers, lost, SlotGroup } from './slot-group.js';

vi.setConfig({ testTimeout: 300_000 });

let site: SlotGroup;
let preferred: Server;

const slow = "FROM pg_stat_activity WHERE query LIKE '%''slow''%' AND state = 'active' AND pid <> pg_backend_pid()";

const set = async (key: string, value: string) => site.primary.query('SELECT pgraft_set_config($1, $2)', [key, value]);
const preference = async () => readPreference(await site.primary.value('SHOW pgraft.preference'));
const reaches = async (state: string, deadline = 20_000) =>
  eventually(`the return to be at "${state}"`, preference, (seen) => seen?.state === state, deadline);

async function returns(deadline: number): Promise<void> {
  await newPrimary([preferred], deadline);
  await site.settle();
}

beforeAll(async () => {
  site = await SlotGroup.create(['--env', 'PGRAFT_LOGICAL_REPLICATION=on']);
  await site.form();
  preferred = site.primary;
});
afterAll(() => {
  site.group.remove();
});
beforeEach(() => {
  site.group.showLogsOnFailure();
});

it('the setting is listed only while it is set, and refuses what is no list of ids', async () => {
  const listed = "SELECT max(value) FROM pgraft_get_config() WHERE key = 'preferred_primary'";
  await expect(set('preferred_primary', 'primary')).rejects.toMatchObject({ code: '22023' });
  await set('preferred_primary', '3,1');
  expect(await site.primary.value(listed)).toBe('1,3');
  await set('preferred_primary', '');
  expect([await site.primary.value(listed), await preference()]).toEqual([null, undefined]);
  await set('preferred_primary', '1');
});

it('a switchover by SQL, also on a standby, begins a rest that outlasts a failover', async () => {
  const [second, third] = site.standbys as [Server, Server];
  await third.value('SELECT pgraft_transfer_leadership($1)', [second.id]);
  await site.settle();
  await reaches('rests');
  docker(['restart', '--time', '0', second.hostname]);
  await site.settle();
  expect(await preference()).toMatchObject({ rests: true });
});

it('a switchover to the preferred server ends the rest, and a stop of that server begins none', async () => {
  if (site.primary === preferred) await site.switchOver(site.standbys[0] as Server);
  await site.settle();
  await site.switchOver(preferred);
  await site.settle();
  docker(['stop', preferred.hostname]);
  site.primary = await newPrimary(site.standbys, 10_000);
  await reaches('unsound');
  docker(['start', preferred.hostname]);
  await site.settle();
  expect(await reaches('waits')).toMatchObject({ candidate: 1, returns: 0 });
});

it('the return waits for a slot without failover, one that is being created, a majority, an operation and a pause, and loses no change', async () => {
  await site.createSlot('plain', false);
  await site.createSlot('kept', true);
  const consumer = await SlotConsumer.start(site.primary, 'kept');
  await consumer.gets(await site.insert());
  await site.copied('kept');
  await reaches('lacks_slots', 90_000);

  const other = site.standbys.find((server) => server !== preferred) as Server;
  docker(['stop', other.hostname]);
  await reaches('no_majority');
  await site.primary.query("SELECT pg_drop_replication_slot('plain')");
  // a slot is not complete while an older transaction is open
  const inBackground = (text: string) =>
    docker(['exec', '--detach', site.primary.hostname, 'psql', '-U', 'postgres', '-c', text]);
  inBackground("SELECT pg_current_xact_id(), pg_sleep(100), 'slow'");
  await answers(site.primary, `SELECT count(*) ${slow} AND backend_xid IS NOT NULL`, 1);
  inBackground("SELECT pg_create_logical_replication_slot('slow', 'test_decoding', failover => true)");
  await answers(site.primary, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'slow'", 1);
  docker(['start', other.hostname]);
  await reaches('lacks_slots');
  await set('failover_enabled', 'false');
  await reaches('paused');
  for (const which of ['IS NULL', 'IS NOT NULL'])
    await site.primary.query(`SELECT pg_terminate_backend(pid, 4000) ${slow} AND backend_xid ${which}`);
  await site.settle();
  await consumer.stop();
  const unread = await site.insert();
  site.primary.exec(['touch', '/dev/shm/pgraft-node.operation']);
  await set('failover_enabled', 'true');
  await reaches('operation');

  // the sign of an operation lasts for 45 s, and the lock of a backup for as long as it is held
  const file = '/dev/shm/pgraft-node.operation';
  docker(['exec', '--detach', site.primary.hostname, 'flock', '--shared', file, 'sleep', '8']);
  await eventually(
    'the lock',
    () => site.primary.attempt(['flock', '--nonblock', file, 'true']).status,
    Boolean,
    5_000,
  );
  site.primary.exec(['touch', '--date', '1 hour ago', file]);
  const touched = performance.now();

  await returns(30_000);
  expect(performance.now() - touched).toBeGreaterThan(4_000);
  expect(await site.primary.value(lost)).toBe('');
  await (await SlotConsumer.start(preferred, 'kept')).gets(unread);
  const events = "SELECT count(*) FROM pgraft_get_events() WHERE detail LIKE '%node 1, the preferred primary'";
  expect(await site.primary.value(events)).toBe(1);
});

it('a return that fails doubles the wait, and setting the preference again resets it', async () => {
  docker(['start', (await site.failOver()).hostname]);
  await site.settle();
  const doubled = await reaches('waits');
  expect(doubled?.returns).toBe(1);
  expect(doubled?.seconds).toBeGreaterThan(60);
  await set('preferred_primary', '1');
  await eventually('the usual wait', preference, (seen) => seen?.returns === 0 && seen.seconds <= 60, 5_000);
});
