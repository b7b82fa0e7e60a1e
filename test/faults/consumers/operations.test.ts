/** The operator's side of `logicalReplication` on one cluster with TLS, from turning it on to turning it off. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { dockerLines } from '../../support/shell.js';
import { expectComplete, Recvlogical } from './consumers.js';
import { common, deadline, Site } from './site.js';

// a test may replace every server, and then switch over
vi.setConfig({ testTimeout: 600_000 });

const off = { ...common, exporter: true, tls: true };
const on = { ...off, logicalReplication: true };
const rolled = { ...on, postgresSettings: { max_files_per_process: 900 } };

let site: Site;
let consumer: Recvlogical;
let first: number;

const sql = async (text: string) => site.cluster.project.sqlAtPrimary(text, 'app');
const npm = async (script: string, ...args: string[]) => site.cluster.project.npm(script, ...args);
const servers = async () =>
  dockerLines('ps', '--quiet', '--filter', `name=^${site.cluster.project.prefix}-(primary|replica)`);

async function metric(server: string, name: string): Promise<number> {
  const { project } = site.cluster;
  const [published = ''] = await dockerLines('port', project.container('exporter'), '9187');
  const text = await (await fetch(`http://${published}/probe?target=${project.container(server)}`)).text();
  return Number(new RegExp(`^pgraft_logical_slots_${name}\\S* (.*)`, 'm').exec(text)?.[1]);
}

async function expectRefused(context: Record<string, unknown>, cause: string): Promise<void> {
  const before = await servers();
  site.cluster.project.configure(context);
  const { status, output } = await site.cluster.project.start();
  expect(output).toContain(cause);
  expect(status).toBe(1);
  expect(await servers()).toEqual(before);
}

beforeAll(async () => {
  site = await Site.open(off);
  consumer = new Recvlogical(site.cluster.project.container('recvlogical'), site.url);
});
showLogsOfFailed(() => site.cluster.project);
afterAll(async () => {
  await consumer.remove();
  await site.cluster.close();
});

describe('logicalReplication', () => {
  it('is turned on by a deploy', async () => {
    expect(await site.status()).not.toHaveProperty('logicalSlots');
    expect(await metric('primary', 'lost')).toBe(0);
    await site.cluster.change(on);
    await consumer.start();
    await site.untilSurviving(['audit']);
    first = site.cluster.load.writes.length + 1;
    expect((await npm('status')).stdout).toMatch(/^audit \(app\): connected, lag .*B, survives a failover now: yes$/m);
    expect((await site.status()).remarks).toEqual([]);
    for (const name of site.cluster.names) expect(await metric(name, 'valid')).toBe(1);
    const verified = await npm('verify');
    expect(verified.status, verified.output).toBe(0);
  });

  it('is not turned off while a slot exists', async () => {
    await expectRefused(off, 'has logical replication slots (audit), which need logicalReplication');
  });

  it('refuses a switchover and a roll that would lose a slot without failover', async () => {
    await sql("select pg_create_logical_replication_slot('plain', 'pgoutput')");
    const cause = 'would lose the slot plain: it was made without failover';
    const { status, output } = await npm('switchover', '--force');
    expect(output).toContain(cause);
    expect(status).toBe(1);
    await expectRefused(rolled, cause);
    await sql("select pg_drop_replication_slot('plain')");
  });

  it('keeps a slot through a roll, and through maintenance right after it', async () => {
    await site.cluster.change(rolled);
    const maintained = await npm('maintain', await site.cluster.project.primary());
    expect(maintained.status, maintained.output).toBe(0);
    await expectComplete(consumer, site, first);
    await site.untilSurviving(['audit']);
  });

  it('refuses a switchover to a server that lacks the slot of a stopped consumer', async () => {
    await consumer.stop();
    const former = await site.failOver(async (primary) => site.strandCommits(primary));
    const container = site.cluster.project.container(former);
    expect((await npm('status')).stdout).toContain(`survives a failover now: no, there is no copy yet on ${container}`);
    expect(await metric(former, 'valid')).toBe(0);
    const { status, output } = await npm('switchover', former);
    expect(output).toMatch(/no copy of the slot audit: .* none is connected; start it, or drop the slot/);
    expect(status).toBe(1);
    await sql(`select pgraft_transfer_leadership(${site.cluster.names.indexOf(former) + 1})`).catch(() => undefined);
    const primary = async () => site.cluster.project.primary();
    await eventually(`${former} to take over all the same`, primary, (name) => name === former, deadline);
  });

  it('is unhealthy with a lost slot, also when there is a new one, until that is acknowledged', async () => {
    await sql("select pg_create_logical_replication_slot('audit', 'test_decoding', failover => true)");
    await consumer.start();
    const look = async () => site.status();
    const { problems } = await eventually('one problem', look, (status) => status.problems.length === 1, deadline);
    expect(problems[0]).toMatch(/^the logical slot audit of database app was lost at .*: the next primary had no copy/);
    expect((await npm('status')).status).toBe(1);
    expect(await metric(await site.cluster.project.primary(), 'lost')).toBe(1);
    const command = /acknowledge that: (.*)$/.exec(problems[0] ?? '')?.[1] ?? 'false';
    expect(await site.cluster.project.run('sh', ['-c', command])).toMatchObject({ status: 0 });
    await site.untilSurviving(['audit']);
  });

  it('is turned off by a deploy once the slots are dropped', async () => {
    const { project, names } = site.cluster;
    await consumer.stop();
    await eventually(
      'the slot to be dropped',
      async () => sql("select 1 from pg_drop_replication_slot('audit')"),
      Boolean,
      deadline,
    );
    const copies = "select count(*) from pg_replication_slots where slot_type = 'logical'";
    for (const name of names)
      await eventually(
        `${name} to drop its copy`,
        async () => project.sql(name, copies),
        (count) => count === '0',
        deadline,
      );
    await site.cluster.change(off);
    for (const name of names) expect(await project.sql(name, 'show wal_level')).toBe('replica');
    expect(await site.status()).toMatchObject({ healthy: true });
    expect(await site.cluster.missing()).toEqual([]);
  });
});
