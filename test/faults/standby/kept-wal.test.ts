/** A standby may need WAL from before the position that PostgreSQL has noted in its slot (R30). */
import { expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { checkpointAll } from '../diverge.js';
import type { FaultCluster, FaultServer } from '../fault-cluster.js';
import { kill, start } from '../verbs/containers.js';
import { unhurried, whole } from '../verify.js';
import { patient } from './held-copy.js';
import { becomesTrue, ownCluster, replaced, writeSegment } from './own-cluster.js';

const segment = 4 * 2 ** 20;

// Only the slots retain WAL here. With so few buffers, a long record is flushed up to the last segment that it begins.
const three = ownCluster('kept-wal', {
  settings: [
    patient,
    'wal_keep_size = 0',
    "max_slot_wal_keep_size = '1GB'",
    "wal_buffers = '64kB'",
    'autovacuum = off',
  ].join('\n'),
});

const slotOf = ({ id }: FaultServer) => `pg_replication_slots WHERE slot_name = 'pgraft_node_${id}'`;

async function valueOn(server: FaultServer, expression: string): Promise<string> {
  const [row] = await server.query<{ value: string }>(`SELECT (${expression})::text AS value`);
  return row?.value ?? '';
}

/** Kills the standby when it has confirmed the first part of a record, which runs into so many more segments. */
async function killInsideRecord(primary: FaultServer, standby: FaultServer, segments: number): Promise<void> {
  // each of them would flush the rest
  const flushers = ['--full', '^postgres: .*(walwriter|background writer|checkpointer)'];
  await primary.exec('pkill', '-STOP', ...flushers);
  const begin = await valueOn(primary, `pg_switch_wal() - '0/0'`);
  const first = Math.ceil(Number(begin) / segment) * segment;
  await primary.query('INSERT INTO note VALUES (1)');
  await primary.query(`SELECT pg_logical_emit_message(false, 'long', repeat('x', ${(segments + 0.5) * segment}))`);
  // This wakes the WAL senders.
  await primary.query('SELECT pg_reload_conf()');
  const isInside = `(SELECT restart_lsn - '0/0' = ${first + segments * segment} FROM ${slotOf(standby)})`;
  await becomesTrue(primary, isInside);
  // No more is kept than the standby needs.
  await becomesTrue(primary, `(SELECT min(restart_lsn) - '0/0' >= ${first} FROM pg_replication_slots)`);
  await kill(standby).inject();
  expect(await valueOn(primary, isInside)).toBe('true');
  await primary.exec('pkill', '-CONT', ...flushers);
}

/** Goes on until neither server has a segment left that the primary's slots do not retain. */
async function removeOtherWal(primary: FaultServer, standby: FaultServer): Promise<void> {
  const oldest = "SELECT min(substr(name, 9)) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$'";
  const retained = 'SELECT substr(pg_walfile_name(min(restart_lsn) + 1), 9) FROM pg_replication_slots';
  const look = async () => {
    await writeSegment(primary, 2);
    await checkpointAll(primary, [standby]);
    return Promise.all([primary, standby].map(async (server) => valueOn(server, oldest)));
  };
  await look();
  const first = await valueOn(primary, retained);
  await eventually('the removal of older WAL', look, (names) => names.every((name) => name >= first), 60_000, 1_000);
}

async function expectCatchesUp(cluster: FaultCluster, standby: FaultServer): Promise<void> {
  await becomesTrue(standby, 'EXISTS (SELECT FROM note WHERE id = 2)', 90_000);
  await whole(cluster, 60_000, unhurried);
  expect(await standby.log()).not.toContain(replaced);
}

it('a standby that stopped in a record which crosses into the next segment streams on after the primary has restarted', async () => {
  const { cluster, primary, one, other: away } = three();
  await killInsideRecord(primary, away, 1);
  await removeOtherWal(primary, one);

  await kill(primary, one).inject();
  await Promise.all([start(primary), start(away)]);
  expect(await cluster.primary(90_000)).toBe(primary);
  await start(one);
  await expectCatchesUp(cluster, away);
});

it('a standby that stopped in a record which spans several segments streams on from the next primary', async () => {
  const { cluster, primary, one, other: away } = three();
  await killInsideRecord(primary, away, 3);
  await removeOtherWal(primary, one);

  await kill(primary).inject();
  await start(away);
  expect(await cluster.primary(90_000)).toBe(one);
  await start(primary);
  await expectCatchesUp(cluster, away);
});

it('a standby whose slot has lost its position streams on, and its WAL is released afterwards', async () => {
  const { cluster, primary, one, other: away } = three();
  // The slot of its first copy would retain the WAL too.
  await becomesTrue(primary, "NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name ~ '_clone$')");
  await kill(away).inject();
  await becomesTrue(primary, `(SELECT NOT active FROM ${slotOf(away)})`);
  // The same is left of a slot that a new stream has moved back to its replay, and a checkpoint has then invalidated.
  await primary.query(`SELECT pg_drop_replication_slot(slot_name) FROM ${slotOf(away)}`);
  await removeOtherWal(primary, one);

  await start(away);
  await expectCatchesUp(cluster, away);
  const end = await valueOn(primary, 'pg_switch_wal()');
  await primary.query('INSERT INTO note VALUES (3)');
  await becomesTrue(primary, `(SELECT bool_and(restart_lsn >= '${end}') FROM pg_replication_slots)`);
});
