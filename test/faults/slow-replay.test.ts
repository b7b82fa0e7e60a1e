import { afterAll, beforeAll, expect, it } from 'vitest';
import { BulkLoad } from '../support/bulk-load.js';
import { eventually } from '../support/eventually.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { whole } from './verify.js';

const formDeadline = 60_000;
const writesDeadline = 120_000;
const megabyte = 1024 ** 2;
/** Megabytes of WAL: the first ones show how fast the standbys are; what is written then; what a standby may have left to replay meanwhile. */
const first = 100;
const written = 300;
const allowance = 60;

const progress = `
  SELECT (pg_current_wal_lsn() - '0/0')::float8 AS written, max(flush_lsn - replay_lsn)::float8 AS left
  FROM pg_stat_replication`;

/** It replays a quarter of the time. */
async function slowDown(standby: FaultServer): Promise<void> {
  const pid = await standby.exec('pgrep', '-f', 'postgres: .* startup recovering');
  const loop = `while kill -STOP ${pid}; do sleep 0.03; kill -CONT ${pid}; sleep 0.01; done`;
  await standby.exec('bash', '-c', `setsid bash -c '${loop}' >/dev/null 2>&1 &`);
}

let cluster: FaultCluster;
beforeAll(async () => {
  // WAL is recycled several times while clients are held back
  const settings = "shared_buffers = '32MB'\nmax_wal_size = '96MB'\nwal_keep_size = '32MB'";
  cluster = await FaultCluster.form(3, { settings });
  await whole(cluster, formDeadline);
});
saveLogsOfFailed('slow-replay', () => cluster);
afterAll(() => {
  (cluster as FaultCluster | undefined)?.remove();
});

it('clients write no faster than slow standbys replay, so that a failover would not have to wait for them', async () => {
  const primary = await cluster.primary();
  await Promise.all(cluster.servers.filter((server) => server !== primary).map(slowDown));
  const look = async () => {
    const [row] = await primary.query<{ written: number; left: number | null }>(progress);
    if (typeof row?.left !== 'number') throw new Error('nobody follows the primary');
    return { written: row.written, left: row.left };
  };
  const before = (await look()).written;
  const left: number[] = [];
  const bulk = new BulkLoad({ endpoints: cluster.endpoints, login: application });
  try {
    await eventually(
      `${written} MB of WAL`,
      async () => {
        const seen = await look();
        const megabytes = (seen.written - before) / megabyte;
        if (megabytes >= first) left.push(seen.left / megabyte);
        return megabytes;
      },
      (megabytes) => megabytes >= written,
      writesDeadline,
    );
    const told = async () => (await primary.log()).includes('since the standbys replay no faster');
    await eventually('the log to tell of clients that are held back', told, (is) => is, writesDeadline);
  } finally {
    await bulk.end();
  }
  expect(Math.max(...left)).toBeLessThan(allowance);
});
