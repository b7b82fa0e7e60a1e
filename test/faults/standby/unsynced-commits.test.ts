import { expect, it } from 'vitest';
import { major } from '../../support/postgres-version.js';
import { during } from '../fault.js';
import { powerCut } from '../verbs/power.js';
import { whole } from '../verify.js';
import { becomesTrue, ownCluster } from './own-cluster.js';

const servers = ownCluster('unsynced-commits', { disk: 2_048 });
/** Of transactions in a page of pg_xact. */
const page = 32_768;

it('a standby starts after a power cut, although pg_control counts transactions that pg_xact does not have yet', async () => {
  const { cluster, primary, one } = servers();
  const each = 'BEGIN INSERT INTO note VALUES (id); EXCEPTION WHEN division_by_zero THEN END';
  await primary.query(`DO $$ BEGIN FOR id IN 1..${page} LOOP ${each}; END LOOP; END $$`, [], undefined, 60_000);
  await primary.query('CREATE TABLE dropped ()');
  await primary.query('CHECKPOINT', [], undefined, 60_000);
  // replaying this writes pg_control
  await primary.query('DROP TABLE dropped');
  await becomesTrue(one, `(SELECT split_part(next_xid, ':', 2)::int > ${page} FROM pg_control_checkpoint())`);
  // as PostgreSQL prepares them: no program can take the segment size from these
  const prepare = 'for n in $(seq 10 99); do truncate -s 4M 0000000100000000000001$n; done; sync .';
  await one.exec('sh', '-ec', `cd /var/lib/postgresql/${major}/main/pg_wal; ${prepare}`);
  await during(powerCut(cluster, [one]), async () => Promise.resolve());

  await whole(cluster, 60_000);
  expect(await one.query('SELECT count(*)::int FROM note')).toEqual([{ count: page }]);
});
