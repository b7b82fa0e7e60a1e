/** Consumers' slots through deploys and a repair of three servers, and through restores of one. The tests build on each other. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ClusterProject, type Context } from '../support/cluster-project.js';
import { removeObjectsWith } from '../support/docker-objects.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ReplicationConnections } from '../support/replication-connections.js';
import { docker, dockerLines, type Ended } from '../support/shell.js';

vi.setConfig({ testTimeout: 600_000 });

const logical = { nodes: 3, postgresSettings: { wal_level: 'logical' } };
const on = { nodes: 1, logicalReplication: true, backup: { schedule: 'never' } };
const patient = { deadline: 500_000 };
const names = ['primary', 'replica1', 'replica2'];
const theirs = "from pg_replication_slots where slot_name !~ '^pgraft_'";
const again = 'a restore brings back no logical slot, so make these again for their consumers: audit (app)';

let project: ClusterProject;
const connections = new ReplicationConnections();

const sql = async (text: string) => project.sqlAtPrimary(text, 'app');
const createSlots = async (count: number) =>
  sql(`select count(pg_create_physical_replication_slot('s' || i)) from generate_series(1, ${count}) i`);
const dropSlots = async () => sql(`select pg_drop_replication_slot(slot_name) ${theirs}`);
const servers = async () => dockerLines('ps', '--quiet', '--filter', `name=^${project.prefix}-(primary|replica)`);
const senders = async () => Promise.all(names.map(async (name) => project.sql(name, 'show max_wal_senders')));

function succeeded({ status, output }: Ended): string {
  expect(status, output).toBe(0);
  return output;
}

async function deploy(context: Context): Promise<string> {
  project.configure(context);
  return succeeded(await project.start({}, patient));
}

/** One cluster for the tests of a describe(). */
function useCluster(context: Context): void {
  beforeAll(async () => {
    project = await ClusterProject.open(context);
    await project.mustStart({}, patient);
  }, 600_000);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await connections.close();
    await removeObjectsWith(`name=${project.prefix}-copy`);
    await project.close();
  });
}

describe('a deploy', () => {
  useCluster(logical);

  it('names the slots that turning logicalReplication on can lose, and is not Safe', async () => {
    await sql(
      "select pg_create_logical_replication_slot('early', 'pgoutput'), pg_create_physical_replication_slot('wal')",
    );
    project.configure({ nodes: 3, logicalReplication: true });
    const review = JSON.parse((await project.npm('plan', '--json')).stdout) as { level: string; cares: string[] };
    expect(review).toMatchObject({ level: 'careful', outcome: 'succeeds' });
    expect(review.cares).toEqual([
      expect.stringContaining('can lose the logical slot early'),
      expect.stringContaining('can lose the physical slot wal'),
    ]);
  });

  it("replaces a standby's volume while consumers have all slots and all senders", async () => {
    await dropSlots();
    await createSlots(20);
    await sql("create role cdc login replication password 'cdc' in role app");
    const primary = await project.primary();
    const port = project.ports.postgres + names.indexOf(primary);
    await connections.fill(`postgres://cdc:cdc@127.0.0.1:${port}/app`);
    expect(connections.count).toBe(18);
    const standby = project.container(names.findLast((name) => name !== primary) ?? '');
    const volume = await docker(
      'inspect',
      '--format',
      '{{range .Mounts}}{{if eq .Destination "/var/lib/postgresql"}}{{.Name}}{{end}}{{end}}',
      standby,
    );
    await docker('rm', '--force', standby);
    await docker('volume', 'rm', volume);
    await deploy(logical);
    succeeded(await project.npm('status'));
    expect(await sql(`select count(*) ${theirs}`)).toBe('20');
    await connections.close();
  });

  it('refuses a maxConsumers below the slots in use, and changes no server', async () => {
    const before = await servers();
    project.configure({ ...logical, maxConsumers: 19 });
    const { status, output } = await project.start({}, patient);
    expect(output).toContain('cannot lower maxConsumers from 20 to 19 while it has 20 replication slots');
    expect(status).toBe(1);
    expect(await servers()).toEqual(before);
  });

  it('raises maxConsumers, and lowers it', async () => {
    expect.soft(await deploy({ ...logical, maxConsumers: 50 })).toContain('can lose the physical slots s1, s10,');
    await Promise.all(
      names.map(async (name) => project.sql(name, `select pg_drop_replication_slot(slot_name) ${theirs}`)),
    );
    expect(await senders()).toEqual(['74', '74', '74']);
    expect(await createSlots(50)).toBe('50');
    await dropSlots();
    await deploy({ ...logical, maxConsumers: 3 });
    expect(await senders()).toEqual(['27', '27', '27']);
    await createSlots(3);
    await expect(createSlots(1)).rejects.toThrow('all 3 slots for consumers are in use');
  });
});

describe('a restore', () => {
  useCluster({ ...on, maxConsumers: 30 });
  const restore = async (as: string) =>
    succeeded(await project.run('node', ['scripts/run.mjs', 'restore', '--to', 'latest', '--as', as], patient));

  it('names the slots in a restore beside the cluster, and that copy is healthy', async () => {
    await sql("select pg_create_logical_replication_slot('audit', 'pgoutput', twophase => true, failover => true)");
    expect(JSON.parse((await project.npm('status', '--json')).stdout)).toMatchObject({
      logicalSlots: { slots: [{ name: 'audit', twoPhase: true }] },
    });
    succeeded(await project.npm('backup'));
    const copy = `${project.prefix}-copy`;
    const output = await restore(copy);
    expect(output).toContain(again);
    expect(output).not.toContain('was lost');
    await removeObjectsWith(`name=${copy}`);
  });

  it('exits with 0 from a restore of the lost cluster, with fewer senders, and names it as the cause', async () => {
    await removeObjectsWith(`label=pgraft.cluster=${project.prefix}`);
    project.configure(on);
    expect(await restore(project.prefix)).toContain(again);
    expect(await sql('show max_wal_senders')).toBe('20');
    const { status, output } = await project.npm('status');
    expect(output.replace(/\s+/g, ' ')).toMatch(
      /audit of database app was lost at .*: the cluster was restored from a backup/,
    );
    expect(status).toBe(1);
    await project.sqlAtPrimary("delete from pgraft_lost_slots where slot_name = 'audit'");
    succeeded(await project.npm('status'));
  });
});
