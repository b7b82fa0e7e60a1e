import { afterAll, beforeAll, expect, it } from 'vitest';
import { FaultCluster } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { acknowledged, rewindUnreplayedWal, sqlIn } from './unreplayed-wal.js';
import { whole } from './verify.js';

let cluster: FaultCluster;

beforeAll(async () => {
  cluster = await FaultCluster.form(5);
  await whole(cluster, 120_000);
});
saveLogsOfFailed('unreplayed-wal', () => cluster);
afterAll(() => {
  cluster.remove();
});

it('R19: a standby that is rewound before it has replayed its WAL has every acknowledged change', async () => {
  const lagging = await rewindUnreplayedWal(cluster.names);
  await whole(cluster, 120_000);
  const answers = await Promise.all(cluster.names.map(async (name) => sqlIn(name, acknowledged.query)));
  expect(answers).toEqual(cluster.names.map(() => acknowledged.expected));
  const log = await cluster.servers.find(({ container }) => container === lagging)?.log();
  expect(log).toContain('pg_rewind: Done!');
  expect(log).not.toContain('clones instead');
});
