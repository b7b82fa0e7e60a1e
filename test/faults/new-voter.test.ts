import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { says } from './says.js';
import { kill, start } from './verbs/containers.js';
import { blockStreaming } from './verbs/network.js';
import { whole } from './verify.js';

const deadline = 30_000;
let cluster: FaultCluster;

beforeAll(async () => {
  cluster = await FaultCluster.form(2);
  await whole(cluster, 2 * deadline);
});
saveLogsOfFailed('new-voter', () => cluster);
afterAll(() => {
  cluster.remove();
});

async function commitIndex(server: FaultServer): Promise<number | undefined> {
  const [row] = await server.query<{ index: number }>('SELECT commit_index::int AS index FROM pgraft_log_get_stats()');
  return row?.index;
}

it('a leader is elected after a server has died just as it became a voter', async () => {
  const leader = await cluster.primary();
  const [newcomer] = cluster.others(leader) as [FaultServer];
  // it gets its vote only once it has the leader's WAL (R13)
  const withoutWal = blockStreaming(newcomer);
  await withoutWal.inject();
  await leader.query('SELECT pgraft_remove_node($1)', [newcomer.id], undefined, deadline);
  const streams = async () => leader.query('SELECT FROM pg_stat_replication');
  await eventually('its stream to end', streams, (rows) => rows.length === 0, deadline);
  await leader.query('CREATE TABLE kept AS SELECT 1 AS id', [], application);

  const since = new Date();
  const address = [newcomer.id, newcomer.container, newcomer.node.raftPort];
  const adding = leader.query('SELECT pgraft_add_node($1, $2, $3)', address, undefined, 2 * deadline).catch(String);
  await says(leader, 'gets the Raft log', since);
  const indexes = async () => Promise.all([leader, newcomer].map(commitIndex));
  await eventually('it to have that log', indexes, ([one, other]) => one === other, deadline);
  await newcomer.exec('pkill', '-STOP', '-f', 'postgres: .*pgraft consensus');
  await withoutWal.heal();
  await says(leader, 'is no longer the primary', since);
  await adding;
  await kill(newcomer).inject();
  await start(newcomer);

  const primary = await cluster.primary(deadline);
  expect(await primary.query('INSERT INTO kept VALUES (2) RETURNING id', [], application)).toEqual([{ id: 2 }]);
  await whole(cluster, deadline);
});
