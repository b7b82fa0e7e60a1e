/** Five servers, of which the most advanced reaches only one other. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { kill } from './verbs/containers.js';
import { blockStreaming, partition } from './verbs/network.js';
import { whole } from './verify.js';

type Four = [FaultServer, FaultServer, FaultServer, FaultServer];

const deadline = 60_000;
let cluster: FaultCluster;

beforeAll(async () => {
  cluster = await FaultCluster.form(5);
  await whole(cluster, 2 * deadline);
  await (await cluster.primary()).query('CREATE TABLE kept (id int)', [], application);
});
saveLogsOfFailed('partial-majority', () => cluster);
afterAll(() => {
  cluster.remove();
});

/** They keep voting. */
async function stopStreams(...servers: FaultServer[]): Promise<void> {
  await blockStreaming(...servers).inject();
  const primary = await cluster.primary();
  const end = 'SELECT pg_terminate_backend(pid, 5000) AS ended FROM pg_stat_replication WHERE application_name ^@ $1';
  for (const { name } of servers)
    expect(await primary.query(end, [name], undefined, deadline)).toEqual([{ ended: true }]);
}

const rowsOn = async (server: FaultServer, id: number) =>
  server.query('SELECT id FROM kept WHERE id = $1', [id], application);

it('R6: none is promoted while the only copy of a write is on a server that cannot be elected', async () => {
  const primary = await cluster.primary();
  const [middle, ahead, far, other] = cluster.others(primary) as Four;
  await stopStreams(middle, far);
  await primary.query('INSERT INTO kept VALUES (1)', [], application);
  const cut = partition(cluster, ahead, 'to and from', far);
  await cut.inject();
  const { promotion_term: promotion } = await middle.status();
  const down = kill(primary, other);
  await down.inject();
  await blockStreaming(middle, far).heal();

  // Elections end once the picture shows that a transfer would fail.
  const firstSeen = new Map<number, number>();
  const status = async () => {
    const now = await middle.status();
    const since = firstSeen.get(now.current_term) ?? performance.now();
    firstSeen.set(now.current_term, since);
    return { ...now, lasted: performance.now() - since };
  };
  const seen = await eventually('a lasting term', status, ({ lasted }) => lasted > 8_000, deadline);
  expect(seen).toMatchObject({ state: 'leader', promotion_term: promotion, writable: false });

  await cut.heal();
  expect(await rowsOn(await cluster.primary(deadline), 1)).toEqual([{ id: 1 }]);
  await down.heal();
  await whole(cluster, deadline);
});

it('writes come back if a majority reach each other, although a server outside it is ahead', async () => {
  const primary = await cluster.primary();
  const [middle, ahead, ...far] = cluster.others(primary) as Four;
  await stopStreams(middle);
  await primary.query('INSERT INTO kept VALUES (2)', [], application);
  for (const server of far) {
    const look = async () => rowsOn(server, 2);
    await eventually('the row', look, (rows) => rows.length === 1, deadline);
  }
  await stopStreams(...far);
  await primary.query('SET synchronous_commit = local; INSERT INTO kept VALUES (3)', [], application);
  const unconfirmed = async () => rowsOn(ahead, 3);
  await eventually('the unconfirmed row', unconfirmed, (rows) => rows.length === 1, deadline);
  for (const server of far) await partition(cluster, ahead, 'to and from', server).inject();
  await kill(primary).inject();
  await blockStreaming(middle, ...far).heal();

  const next = await cluster.primary(deadline);
  expect(far.map(({ name }) => name)).toContain(next.name);
  await next.query('INSERT INTO kept VALUES (4)', [], application, deadline);
  expect(await rowsOn(next, 2)).toEqual([{ id: 2 }]);
});
