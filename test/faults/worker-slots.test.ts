import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { secrets } from '../support/node-container.js';
import { openSession } from '../support/primary-connection.js';
import { FaultCluster, superuser } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';

const deadline = 30_000;
const peer = { user: 'pgraft_replication', password: secrets.replication_password, database: 'postgres' };
let cluster: FaultCluster;

beforeAll(async () => {
  cluster = await FaultCluster.form(1);
});
saveLogsOfFailed('worker-slots', () => cluster);
afterAll(() => {
  cluster.remove();
});

it('users get five worker slots, and the password of the replication role is repaired while none is free', async () => {
  const primary = await cluster.primary();
  const busy = await openSession(primary.endpoint, superuser, { patience: { connect: 5_000, statement: 90_000 } });
  await busy.client.query('CREATE TABLE wide WITH (parallel_workers = 8) AS SELECT generate_series(1, 10000) AS id');
  await busy.client.query('SET max_parallel_workers_per_gather = 8; SET parallel_setup_cost = 0');
  await busy.client.query('SET parallel_tuple_cost = 0');
  busy.client.query('SELECT count(*) FROM wide WHERE pg_sleep(80 + id - id) IS NULL').catch(() => undefined);
  const workers = async () => primary.query("SELECT FROM pg_stat_activity WHERE backend_type = 'parallel worker'");
  // of nine slots, pgraft has three and PostgreSQL's logical replication launcher one
  await eventually('the free slots to be taken', workers, (rows) => rows.length >= 5, deadline);

  await primary.query("ALTER ROLE pgraft_replication PASSWORD 'other'");
  const logsIn = async () => primary.query('SELECT 1', [], peer).then(Boolean, () => false);
  await eventually('its password to be back', logsIn, Boolean, deadline);
  expect(await workers()).toHaveLength(5);
  busy.destroy();
  expect(await primary.log()).toContain("restoring the cluster's password");
  expect(await primary.log()).not.toMatch(/way in.* exited/);
});

it('a check that cannot be made says why', async () => {
  const primary = await cluster.primary();
  await primary.exec('rm', 'cluster/replication.pgpass');
  const says = (log: string) => log.includes('the password of role pgraft_replication cannot be checked');
  await eventually('a warning', async () => primary.log(), says, deadline);
});
