/** The source's machines lose power, and return after the other site has taken over. The tests follow each other. */
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { storeKeys } from '../support/s3-store.js';
import { eventuallyAsk, psql } from './application.js';
import { commandDeadline, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';
import { TestHost } from './rig/host.js';
import { openStore, storePort } from './store.js';

vi.setConfig({ testTimeout: 2 * commandDeadline, hookTimeout: 2 * commandDeadline });

const order = 'insert into orders values (1)';

let rig: Rig;
let east: Operator;
let west: Operator;
let eastHosts: TestHost[];
let eastUrl: string;

const outside = (command: readonly string[]) => rig.asOperator(command);
const serverOn = async (host: TestHost) => host.docker('ps', '--quiet', '--filter', 'label=pgraft.node');

/** Its packets are dropped, so that the store hangs. */
async function setStore(state: 'away' | 'back'): Promise<void> {
  const dropping = `table inet store { chain input { type filter hook input priority 0; tcp dport ${storePort} drop; }; }`;
  const input = `${state === 'away' ? dropping : 'delete table inet store'}\n`;
  await rig.network.operator.run(['nft', '--file', '-'], [], { input });
}

beforeAll(async () => {
  rig = await openRig(4);
  eastHosts = rig.hosts.slice(0, 3);
  const backup = await openStore(rig);
  east = await Operator.open(rig, { backup, hosts: hostsSetting(eastHosts) }, { env: storeKeys });
  const standby = { prefix: `${east.prefix}-b`, standbyOf: { cluster: east.prefix } };
  west = await Operator.open(rig, { backup, hosts: hostsSetting([rig.host(4)]), ...standby }, { env: storeKeys });
  await east.must('start');
  eastUrl = await east.must('url');
  await eventuallyAsk(outside, eastUrl, 'create table orders (id int)');
  await east.must('backup');
  const keys = join(west.project.directory, '.pgraft', east.prefix);
  mkdirSync(keys, { recursive: true, mode: 0o700 });
  copyFileSync(east.project.file('backups.json'), join(keys, 'backups.json'));
  await west.must('start');
});
showLogsOfFailed(() => east);
afterAll(async () => {
  await rig.close();
  for (const one of [east, west]) await one.close();
});

it('maintain --all --reboot boots the machine of the standby cluster', async () => {
  const [output] = await Promise.all([
    west.must('maintain', '--all', '--reboot'),
    rig.host(4).rebootWhenAsked(commandDeadline),
  ]);
  expect(output).toContain('follows its source again');
  expect(await west.must('status')).toContain('Cluster is healthy');
});

it('with the store away, a source that was not replaced starts and fails over', async () => {
  await setStore('away');
  await TestHost.powerOff(eastHosts);
  await Promise.all(eastHosts.map(async (host) => host.powerOn()));
  await eventuallyAsk(outside, eastUrl, order);
  const primary = rig.host(
    Number(await eventuallyAsk(outside, eastUrl, 'select node_id from pgraft_get_cluster_status()')),
  );
  await primary.powerOff();
  await eventuallyAsk(outside, eastUrl, order);
  await primary.powerOn();
  await setStore('back');
});

it('a source that returns after promote --force --fence acknowledges no write', async () => {
  await TestHost.powerOff(eastHosts);
  expect(await west.must('promote', '--force', '--fence')).toContain('is in the store');
  await eventuallyAsk(outside, await west.must('url'), order);

  const client = { isOver: false, statuses: [] as (number | null)[] };
  const write = async () => {
    while (!client.isOver) client.statuses.push((await psql(outside, eastUrl, order)).status);
  };
  const states = async () =>
    Promise.all(
      eastHosts.map(async (host) => host.docker('exec', await serverOn(host), 'pgraft-node', 'state').catch(String)),
    );
  const returning = async () => {
    await Promise.all(eastHosts.map(async (host) => host.powerOn()));
    const isHeld = (state: string) => state.includes(`message=is fenced by cluster ${west.prefix}`);
    await eventually('every server to be fenced', states, (all) => all.every(isHeld), 120_000);
  };
  await Promise.all([write(), returning().finally(() => (client.isOver = true))]);
  // that of psql without a connection
  expect(new Set(client.statuses)).toEqual(new Set([2]));
  const { status, output } = await east.npm('start');
  expect([status, output]).toEqual([1, expect.stringContaining('promote -- --unfence')]);
});
