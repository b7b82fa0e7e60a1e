/** A cluster of PostgreSQL 18 with every feature on, and what is new in that version. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureImageFor } from '../support/image.js';
import { docker, mustRun } from '../support/shell.js';

const context = {
  postgresVersion: 18,
  ...{ backup: true, tls: true, pooler: true, exporter: true, logicalReplication: true },
  roles: { shop: { memberOf: ['pg_signal_autovacuum_worker'] } },
  databases: { shop: { owner: 'shop', extensions: ['pg_trgm'] } },
  postgresSettings: { autovacuum_worker_slots: 8, io_workers: 2 },
};
const servers = ['primary', 'replica1', 'replica2'];

let project: ClusterProject;

async function must(script: string, ...args: string[]): Promise<string> {
  const { status, stdout, output } = await project.npm(script, ...args);
  expect(status, output).toBe(0);
  return stdout;
}

/** In a server's container, which has the client programs of 18 and is on the cluster's network. */
async function through(host: string, options = ''): Promise<string> {
  const password = /app:([^@]+)@/.exec(await must('url'))?.[1] ?? '';
  const url = `postgres://app:${password}@${host}/app?sslmode=require${options}`;
  const psql = ['psql', '-XAtc', 'select pg_is_in_recovery()', url];
  return (await mustRun('docker', ['exec', project.container('primary'), ...psql])).stdout.trim();
}

beforeAll(async () => {
  ensureImageFor({ postgresVersion: 18 });
  project = await ClusterProject.open(context);
  await project.mustStart();
}, 20 * 60_000);
showLogsOfFailed(() => project);
afterAll(async () => {
  await project.close();
});

it('is healthy, and has nothing left to do', async () => {
  const status = await must('status');
  expect(status).toMatch(/Last backup: .* ago/);
  expect(status).not.toMatch(/warning|differ/i);
  expect(await project.sqlAtPrimary('show server_version')).toMatch(/^18\./);
  await must('plan');
});

it("lets clients in at the pool, and with 18's protocol at the session address", async () => {
  expect(await through(project.container('rw'))).toBe('f');
  expect(await through(`${project.container('rw')}:5433`, '&min_protocol_version=3.2')).toBe('f');
});

it("has the exporter's metrics, with no collector failing", async () => {
  const url = `http://${project.container('exporter')}:9187/probe?target=${project.container('primary')}`;
  const metrics = await docker('exec', project.container('rw'), 'curl', '--silent', '--fail', url);
  expect(metrics).toMatch(/^pg_up 1$/m);
  expect(metrics).not.toMatch(/^pg_scrape_collector_success\S* 0$|^pg_exporter_last_scrape_error 1$/m);
});

it('keeps its rows, its slot and more than ten replication origins through a failover', async () => {
  await project.sqlAtPrimary("select pg_create_logical_replication_slot('cdc', 'pgoutput', failover => true)", 'shop');
  await project.sqlAtPrimary(`select pg_replication_origin_create('o' || n), pg_replication_origin_advance('o' || n, '0/1')
                                from generate_series(1, 12) n`);
  // the virtual column overflows when it is read
  await project.sqlAtPrimary('create table orders (id int, twice int generated always as (id * 2) virtual)', 'shop');
  await project.sqlAtPrimary('insert into orders (id) values (1), (2000000000)', 'shop');
  const first = await project.primary();
  const copies = async () => {
    await project.sql(first, "select pg_replication_slot_advance('cdc', pg_log_standby_snapshot())", 'shop');
    const copied = 'select count(*) from pg_replication_slots where synced and not temporary';
    return Promise.all(servers.filter((name) => name !== first).map(async (name) => project.sql(name, copied)));
  };
  await eventually('the copies of the slot', copies, (counts) => counts.join() === '1,1', 120_000);
  await docker('kill', project.container(first));
  const primary = async () => project.primary().catch(() => first);
  await eventually('another primary', primary, (name) => name !== first, 30_000);
  await docker('start', project.container(first));
  const kept = `select (select count(*) from orders), (select count(*) from pg_replication_origin_status),
                       (select count(*) from pg_replication_slots where slot_name = 'cdc' and invalidation_reason is null)`;
  expect(await project.sqlAtPrimary(kept, 'shop')).toBe('2|12|1');
  const status = async () => project.npm('status');
  await eventually('a healthy cluster', status, (ended) => ended.status === 0, 120_000);
});

it('passes verify with a virtual column that cannot be computed', async () => {
  await must('verify');
});

it('restores one database from its archive', async () => {
  await must('restore', '--database', 'shop', '--to', 'latest', '--into', 'shop_before');
  expect(await project.sqlAtPrimary('select max(id) from orders', 'shop_before')).toBe('2000000000');
});

it('is not taken back by a checkout that declares 17, which rehearses a restore with 18', async () => {
  project.configure({ ...context, postgresVersion: 17, roles: { shop: {} }, postgresSettings: {} });
  const { status, stdout } = await project.npm('plan');
  expect(stdout).toContain('the servers have PostgreSQL 18, whose data PostgreSQL 17 cannot read');
  expect(status).toBe(2);
  expect((await project.npm('update-postgres')).stderr).toContain('set postgresVersion to 18');
  expect(await must('backup', '--rehearse')).toContain('can be restored');
});
