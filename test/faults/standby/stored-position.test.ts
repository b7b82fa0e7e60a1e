import { expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { major } from '../../support/postgres-version.js';
import { says } from '../says.js';
import { blockStreaming } from '../verbs/network.js';
import { whole } from '../verify.js';
import { becomesTrue, logs, ownCluster, replaced, setOn, writeSegment } from './own-cluster.js';

const three = ownCluster('stored-position');

it('R3: a standby that is cloned stores the end of the WAL behind a missing segment', async () => {
  const { cluster, primary, one } = three();
  await one.query('SELECT pg_wal_replay_pause()');
  await becomesTrue(one, "pg_get_wal_replay_pause_state() = 'paused'");
  await writeSegment(primary, 1);
  await writeSegment(primary, 2);
  // Replay ends inside the segment before the missing one, at a record that crosses into it.
  const [{ missing } = { missing: '' }] = await primary.query<{ missing: string }>(
    `SELECT '${major}/main/pg_wal/' || pg_walfile_name(pg_logical_emit_message(true, 'test', repeat('x', 5 << 20))) AS missing`,
  );
  await writeSegment(primary, 3);
  await writeSegment(primary, 4);
  await primary.query('INSERT INTO note VALUES (5)');
  const [{ confirmed } = { confirmed: '' }] = await primary.query<{ confirmed: string }>(
    'SELECT pg_current_wal_flush_lsn() AS confirmed',
  );
  await becomesTrue(one, `pg_last_wal_receive_lsn() >= '${confirmed}'`);
  const since = new Date();
  const blocked = blockStreaming(one);
  await blocked.inject();
  await one.onVolume(`rm ${missing}`);
  await one.exec('pkill', '-KILL', '-o', 'postgres');
  // From here on it searches for the end of its WAL quickly, since no election depends on that.
  await says(one, 'this server follows node', since);

  for (const name of ['wal_keep_size', 'max_slot_wal_keep_size']) await setOn(primary, name, '0');
  const isKept = async () => {
    await writeSegment(primary, 6);
    await primary.query('CHECKPOINT');
    return (await primary.query('SELECT FROM pg_ls_waldir() WHERE $1 LIKE $$%$$ || name', [missing])).length > 0;
  };
  await eventually('the primary to recycle that segment', isKept, (kept) => !kept, 30_000);
  await setOn(primary, 'max_slot_wal_keep_size', '1GB');

  await blocked.heal();
  await logs(one, replaced, 40_000);
  await whole(cluster, 30_000);
  const [, stored] = /WAL ends at (\S+) of timeline \d+ \(of data that is gone\)/.exec(await one.log()) ?? [];
  expect(await primary.query('SELECT $1::pg_lsn >= $2 AS enough', [stored, confirmed])).toEqual([{ enough: true }]);
});
