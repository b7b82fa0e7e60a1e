/** What a deploy refuses to upgrade, before it touches a server. The tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ClusterProject, type Context } from '../../support/cluster-project.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { docker } from '../../support/shell.js';
import { addLayer, imageOf } from './layer.js';
import { deployDeadline } from './rolled-cluster.js';

vi.setConfig({ testTimeout: deployDeadline, hookTimeout: 4 * deployDeadline });

const context = { nodes: 1, logicalReplication: true, postgresSettings: { max_prepared_transactions: 2 } };
const upgrade = { postgresVersion: 18, upgradeWithoutBackup: true };

let project: ClusterProject;

const started = async () => docker('inspect', '--format', '{{.Id}} {{.State.StartedAt}}', project.container('primary'));

/** @returns the error of a deploy with `more` */
async function refused(more: Context): Promise<string> {
  const before = await started();
  project.configure({ ...context, ...more });
  imageOf(project, { postgresVersion: 18 });
  const { status, stderr, output } = await project.start();
  expect(status, output).toBe(1);
  expect(await started()).toBe(before);
  return stderr;
}

beforeAll(async () => {
  project = await ClusterProject.open({ ...context, postgresVersion: 17 });
  await project.mustStart();
  await project.sqlAtPrimary(
    'create table kept (id int); alter table kept add note text; insert into kept values (1)',
    'app',
  );
});
showLogsOfFailed(() => project);
afterAll(async () => {
  await project.close();
});

it('refuses a cluster without backups, and another change in the same deploy', async () => {
  const error = await refused({ postgresVersion: 18, maxCopyRate: 50 });
  expect(error).toContain('the cluster has no backups');
  expect(error).toContain('it changes more than postgresVersion');
});

it('refuses an 18 that is older than its 17, and so does the review', async () => {
  const refusal = /PostgreSQL 18\.\d+ is older than 17\.\d+/;
  expect(await refused(upgrade)).toMatch(refusal);
  expect((await project.npm('plan')).stdout).toMatch(refusal);
});

it('refuses that pair in the rehearsal too', async () => {
  addLayer(project, { keepsOption: true });
  expect(await refused(upgrade)).toMatch(/its rehearsal on a copy of the schema has failed: .*pg_attver/);
});

it('names everything in the data that pg_upgrade would lose, or fail on', async () => {
  project.checkOutThis();
  addLayer(project);
  const each = async (...statements: string[]) => {
    for (const statement of statements) await project.sqlAtPrimary(statement, 'app');
  };
  await each(
    "select pg_create_logical_replication_slot('idle', 'pgoutput', failover => true)",
    'create database closed allow_connections false',
    "alter system set work_mem = '9MB'",
    "begin; insert into kept values (2); prepare transaction 'open'",
  );
  const error = await refused(upgrade);
  for (const cause of [
    'idle is not drained',
    'database closed allows no',
    'work_mem from ALTER SYSTEM',
    "transactions ('open'",
  ])
    expect(error).toContain(cause);
  await each(
    "rollback prepared 'open'",
    'alter system reset all',
    'drop database closed',
    "select pg_drop_replication_slot('idle')",
  );
});

it("names what pg_upgrade's own checks find", async () => {
  await project.sqlAtPrimary('create table calls (callee regproc)', 'app');
  expect(await refused(upgrade)).toMatch(/reg\* data types.*public\.calls\.callee/);
  await project.sqlAtPrimary('drop table calls', 'app');
});

it('refuses a pause that is longer than allowed', async () => {
  expect(await refused({ ...upgrade, maxUpgradePause: 2 })).toMatch(/for about \d+ s, and maxUpgradePause is 2/);
});

it('goes back to the image of 17 after an upgrade that has failed after the roll, and then upgrades', async () => {
  // PostgreSQL 18 cannot make its data there
  await docker('exec', project.container('primary'), 'touch', '/var/lib/postgresql/18');
  project.configure({ ...context, ...upgrade });
  expect((await project.start()).stderr).toContain('step prepare');
  project.configure({ ...context, postgresVersion: 17 });
  await project.mustStart();
  expect(await docker('inspect', '--format', '{{.Config.Image}}', project.container('primary'))).toContain(':17-');
  await docker('exec', project.container('primary'), 'rm', '/var/lib/postgresql/18');
  project.configure({ ...context, ...upgrade });
  await project.mustStart({}, { deadline: deployDeadline });
  expect(
    await project.sqlAtPrimary("select current_setting('server_version') ^@ '18', count(*) from kept", 'app'),
  ).toBe('t|1');
});
