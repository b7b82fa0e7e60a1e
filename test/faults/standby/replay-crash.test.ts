import { expect, it } from 'vitest';
import { major } from '../../support/postgres-version.js';
import type { FaultServer } from '../fault-cluster.js';
import { kill, start } from '../verbs/containers.js';
import { blockStreaming } from '../verbs/network.js';
import { whole } from '../verify.js';
import { becomesTrue, logs, ownCluster, replaced, setOn } from './own-cluster.js';

const three = ownCluster('replay-crash');

/** Replay needs the file of a table, and finds a directory. */
async function breakReplay(primary: FaultServer, standby: FaultServer, id: number): Promise<void> {
  await kill(standby).inject();
  const [row] = await primary.query<{ path: string }>(
    `SELECT '${major}/main/' || pg_relation_filepath('note') AS path`,
  );
  await primary.query(`SET synchronous_commit = local; INSERT INTO note VALUES (${id})`);
  await standby.onVolume(`rm ${row?.path ?? ''}; install -d -o postgres ${row?.path ?? ''}`);
  await start(standby);
}

it('R23: a standby that crashes in replay at every start is cloned when it is its turn, but not without end', async () => {
  const { cluster, primary, one, other } = three();
  // no decision depends on the log's format
  await setOn(one, 'log_line_prefix', '%t [%p]: user=%u,db=%d,app=%a,client=%h ');
  await setOn(one, 'log_error_verbosity', 'verbose');
  // the other one is being cloned, and cannot go on
  await blockStreaming(other).inject();
  await other.query('SELECT pg_promote(false)');
  await other.node.reaches({ phase: 'rejoining', reason: 'searching' });
  await breakReplay(primary, one, 1);
  await logs(one, 'replay crashes at every start', 40_000, 2);
  await one.node.reaches({ reason: 'crashing', message: /^replay crashes at every start.*could not create file/ });
  expect(await one.log()).not.toContain(replaced);

  await blockStreaming(other).heal();
  await logs(one, replaced, 40_000);
  await whole(cluster, 30_000);
  await becomesTrue(one, 'EXISTS (SELECT FROM note WHERE id = 1)');

  await breakReplay(primary, one, 2);
  await logs(one, replaced, 40_000, 2);
  await whole(cluster, 30_000);
  expect(await one.log()).toContain('clone 3 in a row');

  await breakReplay(primary, one, 3);
  await one.node.reaches({ message: /3 clones in a row have not helped.*npm run reinit -- / }, 40_000);
  await one.exec('pgraft-node', 'reinit');
  await whole(cluster, 60_000);
  await becomesTrue(one, '(SELECT count(*) = 3 FROM note)');
}, 240_000);
