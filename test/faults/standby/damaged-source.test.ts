import { describe, expect, it } from 'vitest';
import { major } from '../../support/postgres-version.js';
import type { FaultServer } from '../fault-cluster.js';
import { start, stop } from '../verbs/containers.js';
import { replace } from '../verification/tamper.js';
import { whole } from '../verify.js';
import { asSuperuser } from '../write-alone.js';
import { becomesTrue, logs, ownCluster } from './own-cluster.js';

const three = ownCluster('damaged-source');

/** Changes a row of the table `cold` on disk. @returns its file */
async function damage(primary: FaultServer): Promise<string> {
  await asSuperuser(primary, "CREATE TABLE cold AS SELECT 'right' AS word", 'VACUUM FREEZE cold', 'CHECKPOINT');
  const file = await asSuperuser(primary, "SELECT pg_relation_filepath('cold')");
  const evict = `SELECT pg_buffercache_evict(bufferid) FROM pg_buffercache WHERE relfilenode = pg_relation_filenode('cold')`;
  await asSuperuser(primary, 'CREATE EXTENSION pg_buffercache', evict);
  await primary.onVolume(replace('right', 'wrong')(`${major}/main/${file}`));
  return file;
}

describe('a clone from a primary with a damaged page', () => {
  it('is not repeated, names the file, and follows a switchover', async () => {
    const { cluster, primary, one, other } = three();
    const file = await damage(primary);
    await one.exec('pgraft-node', 'reinit');
    await logs(one, `a page of ${file} has a wrong checksum`, 40_000, 4);
    expect((await one.log()).match(/pg_basebackup: error: checksum/g)).toHaveLength(1);
    await one.node.reaches({ message: /run npm run switchover/ });

    await primary.query('SELECT pgraft_transfer_leadership($1)', [other.id], undefined, 30_000);
    await whole(cluster, 60_000);
    await becomesTrue(one, "(TABLE cold) = 'right'");
  });

  it('works after the repair in the guide, if no other server is complete', async () => {
    const { cluster, primary, one, other } = three();
    const file = await damage(primary);
    for (const standby of [one, other]) {
      await standby.query('SELECT pg_promote(false)');
      await logs(standby, `a page of ${file} has a wrong checksum`, 60_000);
    }
    expect(await asSuperuser(primary, `SELECT pg_filenode_relation(0, ${file.replace(/.*\//, '')})`)).toBe('cold');
    const repair = ['SET synchronous_commit = local', 'SET ignore_checksum_failure = on', 'VACUUM FULL cold'];
    await asSuperuser(primary, ...repair);
    await stop(one).inject();
    await start(one);
    await becomesTrue(primary, "EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'quorum')", 60_000);
    await whole(cluster, 120_000); // the other one waits for the end of its pause
    await becomesTrue(other, '(SELECT count(*) = 1 FROM cold)');
  });
});
