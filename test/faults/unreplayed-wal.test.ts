import { expect, it } from 'vitest';
import { shareServers } from '../support/shared-servers.js';
import { readAbandonedCommit, undeleted } from './abandoned-commit.js';
import { FaultCluster } from './fault-cluster.js';
import { acknowledged, rewindUnreplayedWal, sqlIn } from './unreplayed-wal.js';
import { whole } from './verify.js';

let cluster: FaultCluster;

shareServers(async ({ own }) => {
  cluster = own(await FaultCluster.form(5));
  await whole(cluster, 120_000);
});

it('R19: a standby that has read an abandoned commit has every acknowledged row, and the primary is rewound', async () => {
  const old = await cluster.primary();
  await readAbandonedCommit(cluster.names);
  await whole(cluster, 120_000);
  const standbys = cluster.others(await cluster.primary());
  const answers = await Promise.all(standbys.map(async ({ container }) => sqlIn(container, undeleted.query)));
  expect(answers).toEqual(standbys.map(() => undeleted.expected));
  expect(await old.log()).toContain('pg_rewind: Done!');
  expect(await old.log()).not.toContain('clones instead');
});

it('R19: a standby that diverges before it has replayed its WAL is cloned, and has every acknowledged change', async () => {
  const since = new Date();
  const lagging = await rewindUnreplayedWal(cluster.names);
  await whole(cluster, 120_000);
  const answers = await Promise.all(cluster.names.map(async (name) => sqlIn(name, acknowledged.query)));
  expect(answers).toEqual(cluster.names.map(() => acknowledged.expected));
  const log = await cluster.servers.find(({ container }) => container === lagging)?.log(since);
  expect(log).toContain('has finished no checkpoint as the primary');
  expect(log).not.toContain('pg_rewind: ');
});
