import { afterAll, beforeAll, expect, it } from 'vitest';
import { wide } from '../../support/eventually.js';
import { FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import { switchOver } from '../newer-pages.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { becomesTrue } from '../standby/own-cluster.js';
import { kill, start, stop } from '../verbs/containers.js';
import { stopProcess } from '../verbs/processes.js';
import { whole } from '../verify.js';
import { countersOf, estimatedAll, logsSince, named, restartCleanly, runCounted, untouched } from './counters.js';

let cluster: FaultCluster;

beforeAll(async () => {
  cluster = await FaultCluster.form(3, { settings: "shared_buffers = '32MB'\nautovacuum_naptime = '2s'" });
  await whole(cluster, wide);
});
saveLogsOfFailed('vacuum-new-primary', () => cluster);
afterAll(() => {
  cluster.remove();
});

const run = async (server: FaultServer, ...statements: string[]) => runCounted(server, statements, superuser);
const load = (table: string) => `CREATE TABLE ${table} ${untouched} AS SELECT generate_series(1, 20000) AS id`;
const thinOut = (table: string) => `DELETE FROM ${table} WHERE id > 2000`;

/** Lets autovacuum come to the table, which is done once it has statistics and has shrunk from 89 pages to 9. */
async function isTakenCareOf(primary: FaultServer, table: string): Promise<void> {
  await run(primary, `ALTER TABLE ${table} RESET (autovacuum_enabled)`);
  const hasStatistics = `EXISTS (SELECT FROM pg_stats WHERE tablename = '${table}')`;
  await becomesTrue(primary, `${hasStatistics} AND pg_relation_size('${table}') = 9 * 8192`, wide);
}

/**
 * A primary keeps its statistics only if the others elect its successor after they have got its shutdown checkpoint. It is
 * rewound otherwise, and a switchover ends it with an immediate shutdown.
 */
async function replaceAfterCleanShutdown(primary: FaultServer): Promise<void> {
  const since = new Date();
  const elections = cluster.others(primary).map((standby) => stopProcess(standby, 'consensus worker'));
  await stopProcess(primary, 'role worker').inject();
  await Promise.all(elections.map(async (held) => held.inject()));
  await restartCleanly(primary);
  await logsSince(primary, since, 'ready to accept read-only connections');
  await stop(primary).inject();
  await Promise.all(elections.map(async (held) => held.heal()));
  await cluster.primary(wide);
  await start(primary);
  await whole(cluster, wide);
}

it('autovacuum comes to a table that was due when the primary was killed', async () => {
  const first = await cluster.primary();
  await run(first, load('due'), thinOut('due'));
  await kill(first).inject();
  await isTakenCareOf(await cluster.primary(wide), 'due');
  await start(first);
  await whole(cluster, wide);
});

it('a server that is the primary again goes by the tables, and not by what it counted before', async () => {
  const first = await cluster.primary();
  await run(first, load('cleaned'), thinOut('cleaned'), load('dirtied'), 'VACUUM ANALYZE dirtied');
  await run(first, load('carried'), thinOut('carried'));
  await replaceAfterCleanShutdown(first);
  await becomesTrue(first, "pg_stat_get_tuples_deleted('cleaned'::regclass) = 18000");
  const second = await cluster.primary();
  await run(second, 'VACUUM ANALYZE cleaned', thinOut('dirtied'));
  const since = new Date();
  await switchOver(cluster, first);

  await logsSince(first, since, estimatedAll);
  expect(await countersOf(first, named('cleaned'), superuser)).toMatchObject({ dead: 0, inserted: 0, changed: 0 });
  expect(await countersOf(first, named('dirtied'), superuser)).toMatchObject({ dead: 18_000, changed: 18_000 });
  await isTakenCareOf(first, 'carried');
});
