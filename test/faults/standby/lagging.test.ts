import { expect, it } from 'vitest';
import { major } from '../../support/postgres-version.js';
import { checkpointAll, writeWal } from '../diverge.js';
import type { FaultServer } from '../fault-cluster.js';
import { kill, start } from '../verbs/containers.js';
import { unhurried, whole } from '../verify.js';
import { patient } from './held-copy.js';
import { becomesTrue, ownCluster, replaced, setOn } from './own-cluster.js';

// Only the slots retain WAL here.
const three = ownCluster('lagging', {
  settings: [patient, 'wal_keep_size = 0', "max_slot_wal_keep_size = '1GB'", 'hot_standby_feedback = on'].join('\n'),
});

const slotOf = ({ id }: FaultServer, condition: string) =>
  `(SELECT ${condition} FROM pg_replication_slots WHERE slot_name = 'pgraft_node_${id}')`;

it('a standby that is behind streams on after the others have restarted and the primary has changed', async () => {
  const { cluster, primary, one, other: away } = three();
  await becomesTrue(primary, slotOf(away, 'xmin IS NOT NULL'));
  await kill(away).inject();
  await writeWal(primary, 40);
  await checkpointAll(primary, [one]);

  await kill(primary, one).inject();
  await Promise.all([start(primary), start(one)]);
  const restarted = await cluster.primary(60_000);
  const standby = restarted === primary ? one : primary;
  await checkpointAll(restarted, [standby]);
  await becomesTrue(primary, slotOf(away, 'xmin IS NULL'));

  await kill(restarted).inject();
  await start(away);
  expect(await cluster.primary(60_000)).toBe(standby);
  await standby.query('CHECKPOINT', [], undefined, 60_000);
  await start(restarted);
  await whole(cluster, 90_000, unhurried);
  expect(await away.log()).not.toContain(replaced);

  const [end] = await standby.query<{ lsn: string }>('SELECT pg_switch_wal() AS lsn');
  await writeWal(standby, 20);
  await checkpointAll(standby, [away, restarted]);
  await checkpointAll(standby, [away, restarted]);
  for (const server of cluster.servers) {
    await becomesTrue(server, `(SELECT min(restart_lsn) >= '${end?.lsn ?? ''}' FROM pg_replication_slots)`);
  }
});

it('a slot that was invalidated while its WAL stayed retains WAL again once its standby streams', async () => {
  const { cluster, primary, other } = three();
  const receiver = await other.exec('pgrep', '--full', '^postgres: .*walreceiver');
  const worker = await primary.exec('pgrep', '--full', '^postgres: .*pgraft role');
  const archiver = await primary.exec('pgrep', '--full', '^postgres: .*archiver');
  // This timeline's first segment has the number of the former timeline's last. Once a checkpoint has removed the former's
  // file, PostgreSQL sends no segment of that number. So the standby has to be past that segment before it is stopped.
  await primary.query('SELECT pg_switch_wal()');
  await checkpointAll(primary, [other]);
  await setOn(primary, 'max_slot_wal_keep_size', '8MB');
  await other.exec('kill', '-STOP', receiver);
  // WAL that waits for the archive outlasts the slot
  await primary.exec('kill', '-STOP', archiver);
  await writeWal(primary, 20);

  // The standby is to be faster than the role worker, which would recreate the slot.
  await primary.exec('kill', '-STOP', worker);
  await primary.query('CHECKPOINT', [], undefined, 60_000);
  await becomesTrue(primary, slotOf(other, "invalidation_reason = 'wal_removed'"));
  await other.exec('kill', '-CONT', receiver);
  // PostgreSQL 18 refuses a stream on such a slot
  if (major === 17) await becomesTrue(primary, slotOf(other, 'active'));
  await primary.exec('kill', '-CONT', worker, archiver);

  await becomesTrue(primary, slotOf(other, "active AND wal_status = 'reserved' AND invalidation_reason IS NULL"));
  const kept = `SELECT wal_status FROM pg_replication_slots WHERE slot_name = 'pgraft_node_${other.id}_kept'`;
  await becomesTrue(primary, `(${kept}) = 'reserved'`);
  await whole(cluster, 60_000, unhurried);
  expect(await other.log()).not.toContain(replaced);
});
