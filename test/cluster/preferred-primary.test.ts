/** `preferredPrimary` in a user's own stack, with commands that know nothing of it. The tests follow each other. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { readPreference } from '../../scripts/access/preference.js';
import { emptyVolumeOf } from '../support/docker-objects.js';
import { eventually } from '../support/eventually.js';
import { OwnApp } from '../support/own-app.js';
import { docker } from '../support/shell.js';

vi.setConfig({ testTimeout: 10 * 60_000 });

let app: OwnApp;
let props: object;

const server = (name: string) => `${app.prefix}-${name}`;
const preference = async () => readPreference(await app.sql('show pgraft.preference'));
const leader = async () => app.primary().catch(() => undefined);

function declare(more: object): void {
  app.declare(app.prefix, { ...props, ...more });
}

async function must(...args: string[]): Promise<string> {
  const { status, output } = await app.command(args);
  expect(status, output).toBe(0);
  return output;
}

beforeAll(async () => {
  app = await OwnApp.open();
  const port = await app.takePorts();
  props = { ...(await app.clusterPorts()), backup: true, pooler: { port, sessionPort: port + 2 } };
});
afterAll(async () => {
  await app.close();
});

it('a first deploy ends with it leading and a backup, and the next plan is empty', async () => {
  declare({ preferredPrimary: 2 });
  await app.mustDeploy();
  expect(await app.primary()).toBe(server('replica1'));
  expect(await must('backups')).toContain('full');
  expect(await must('status')).toContain(`Preferred primary: ${server('replica1')}; ${server('replica1')} leads`);
  expect((await app.review()).output).toContain('**No change**');
  await app.sql('create table kept as select 1 as id');
});

it('a manual switchover lasts until start, also from a runner that has kept nothing', async () => {
  expect(await must('switchover', 'replica2')).toContain('does not return to the preferred primary');
  expect(await must('status')).toContain('leads after a manual switchover');
  rmSync(join(app.directory, '.pgraft'), { recursive: true });
  await must('start');
  expect(await app.primary()).toBe(server('replica1'));
  expect(await preference()).toMatchObject({ rests: false });
});

it('the return rests throughout a long maintenance, and follows it by itself', async () => {
  await must('maintain', 'replica1');
  const former = await app.primary();
  const other = former === server('primary') ? 'replica2' : 'primary';
  const state = `docker exec ${former} psql -U postgres -XAtc 'show pgraft.preference'`;
  // longer than the servers believe one sign of an operation
  expect(await must('maintain', other, '--', 'sh', '-c', `sleep 65; ${state}`)).toContain('"state":"operation"');
  expect(await app.primary()).toBe(former);
  await eventually('the return', leader, (name) => name === server('replica1'), 90_000);
});

it('a roll ends with it leading, as its review says', async () => {
  declare({ preferredPrimary: 2, postgresSettings: { max_locks_per_transaction: 128 } });
  expect((await app.review()).output).toContain(`ends at the preferred primary, ${server('replica1')}`);
  await app.mustDeploy();
  expect(await app.primary()).toBe(server('replica1'));
  props = { ...props, postgresSettings: { max_locks_per_transaction: 128 } };
});

it('another value moves nothing while failover is paused, and replaces no server', async () => {
  const before = await app.servers();
  await app.sql("select pgraft_set_config('failover_enabled', 'false')");
  declare({ preferredPrimary: 3 });
  expect((await app.review()).output).toMatch(/prefers server 3 as the primary[^]*Failover is paused/);
  expect((await app.mustDeploy()).output).toMatch(/the preferred primary does not lead yet: failover is paused/);
  expect(await preference()).toMatchObject({ ids: [3], state: 'paused' });
  expect(await app.servers()).toEqual(before);
});

it('recover keeps it', async () => {
  await docker('stop', server('primary'), server('replica2'));
  for (const name of ['primary', 'replica2']) await emptyVolumeOf(server(name));
  await docker('start', server('primary'), server('replica2'));
  await must('recover', 'replica1');
  expect(await preference()).toMatchObject({ ids: [3] });
});

it('a deploy without it ends it', async () => {
  declare({});
  await app.mustDeploy();
  expect(await preference()).toBeUndefined();
  expect(await app.sql('select id from kept')).toBe('1');
});
