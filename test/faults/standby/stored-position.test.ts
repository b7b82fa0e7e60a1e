import { expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { kill, start } from '../verbs/containers.js';
import { whole } from '../verify.js';
import { becomesTrue, logs, ownCluster, replaced, setOn, writeSegment } from './own-cluster.js';

const three = ownCluster('stored-position');

it('R3: a standby that is cloned stores the end of the WAL behind a missing segment', async () => {
  const { cluster, primary, one } = three();
  await one.query('SELECT pg_wal_replay_pause()');
  await becomesTrue(one, "pg_get_wal_replay_pause_state() = 'paused'");
  await writeSegment(primary, 1);
  await writeSegment(primary, 2);
  const missing = await writeSegment(primary, 3);
  await writeSegment(primary, 4);
  await primary.query('INSERT INTO note VALUES (5)');
  const [{ confirmed } = { confirmed: '' }] = await primary.query<{ confirmed: string }>(
    'SELECT pg_current_wal_flush_lsn() AS confirmed',
  );
  await becomesTrue(one, `pg_last_wal_receive_lsn() >= '${confirmed}'`);
  await kill(one).inject();
  await one.onVolume(`rm ${missing}`);

  for (const name of ['wal_keep_size', 'max_slot_wal_keep_size']) await setOn(primary, name, '0');
  const isKept = async () => {
    await writeSegment(primary, 6);
    await primary.query('CHECKPOINT');
    return (await primary.query('SELECT FROM pg_ls_waldir() WHERE $1 LIKE $$%$$ || name', [missing])).length > 0;
  };
  await eventually('the primary to recycle that segment', isKept, (kept) => !kept, 30_000);
  await setOn(primary, 'max_slot_wal_keep_size', '1GB');

  await start(one);
  await logs(one, replaced, 40_000);
  await whole(cluster, 30_000);
  const [, stored] = /WAL ends at (\S+) of timeline \d+ \(of data that is gone\)/.exec(await one.log()) ?? [];
  expect(await primary.query('SELECT $1::pg_lsn >= $2 AS enough', [stored, confirmed])).toEqual([{ enough: true }]);
});
