/** The controls of the campaigns' power cuts: they do lose what was not synced. */
import { afterAll, expect, it } from 'vitest';
import { mutantImage } from '../campaign/mutants.js';
import { onPrimary } from '../campaign/on-primary.js';
import { FaultCluster } from '../fault-cluster.js';
import { during } from '../fault.js';
import { filesAfterPowerCut } from '../power.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { powerCut } from '../verbs/power.js';
import { whole } from '../verify.js';

const rows = 100;
const deadline = 120_000;

const formed: FaultCluster[] = [];
saveLogsOfFailed('power-cut', () => formed.at(-1) as FaultCluster);
afterAll(() => {
  for (const cluster of formed) cluster.remove();
});

/** Of the rows that three servers acknowledged just before all lost their power. */
async function rowsLeft(image?: string): Promise<number | undefined> {
  const cluster = await FaultCluster.form(3, { disk: 2_048, image });
  formed.push(cluster);
  await whole(cluster, deadline);
  await onPrimary(cluster, ['CREATE TABLE IF NOT EXISTS t (id int)']);
  // servers that do not sync would lose their whole data otherwise, and not start
  for (const server of cluster.servers) await server.exec('sync', '--file-system', '.');
  await onPrimary(
    cluster,
    Array.from({ length: rows }, (_, id) => `INSERT INTO t VALUES (${id})`),
  );
  await during(powerCut(cluster, cluster.servers), async () => Promise.resolve());
  const [left] = await onPrimary<{ count: number }>(cluster, ['SELECT count(DISTINCT id)::int FROM t']);
  return left?.count;
}

it('a power cut keeps a file that was synced, and empties one that was not', async () => {
  expect(await filesAfterPowerCut()).toEqual({ synced: 'text', unsynced: '' });
});

it('servers that all lose their power keep every acknowledged row', async () => {
  expect(await rowsLeft()).toBe(rows);
});

it('R39: no server is taken for a restored volume after its power was cut', async () => {
  const cluster = await FaultCluster.form(2, { disk: 1_024 });
  formed.push(cluster);
  const incarnations = async () =>
    Promise.all(cluster.servers.map(async (one) => one.exec('cat', 'pgraft/incarnation')));
  await whole(cluster, deadline);
  const before = await incarnations();
  // the other server keeps running, so it recalls the very last mark
  for (const server of cluster.servers) {
    await during(powerCut(cluster, [server]), async () => Promise.resolve());
    await whole(cluster, deadline);
  }
  expect(await incarnations()).toEqual(before);
});

it('servers that do not sync lose acknowledged rows', async () => {
  expect(await rowsLeft(await mutantImage('no-sync'))).toBeLessThan(rows);
});
