/** A cluster moves from one machine to three by a promotion, as docs/guide/sites.md says. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureImage } from '../support/image.js';
import { blockIn } from '../support/page-blocks.js';
import { storeKeys } from '../support/s3-store.js';
import { eventuallyAsk, psql } from './application.js';
import { installFirewall } from './firewall.js';
import { commandDeadline, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';
import { operatorAddress } from './rig/network.js';
import { openStore } from './store.js';

vi.setConfig({ testTimeout: 2 * commandDeadline, hookTimeout: commandDeadline });

const rows = 100_000;
const order = 'insert into orders select max(id) + 1 from orders';

let rig: Rig;
let old: Operator;
let next: Operator;

const outside = (command: readonly string[]) => rig.asOperator(command);
const loginIn = (url: string) => url.split('@')[0];

beforeAll(async () => {
  rig = await openRig(1);
  const backup = await openStore(rig);
  await rig.host(1).load(ensureImage());
  // the operator of the new cluster is elsewhere, and has to reach its engine and its ports
  old = await Operator.open(rig, { backup, bindAddress: rig.host(1).address }, { at: rig.host(1), env: storeKeys });
  const hosts = [await rig.addHost(), await rig.addHost(), await rig.addHost()];
  for (const host of hosts) await installFirewall(host);
  const settings = {
    backup,
    hosts: hostsSetting(hosts),
    firewall: [operatorAddress],
    standbyOf: { cluster: old.prefix },
  };
  const env = { ...storeKeys, DOCKER_HOST: rig.host(1).socket };
  next = await Operator.open(rig, { ...settings, prefix: `${old.prefix}-b` }, { env });
  await old.must('start');
});
showLogsOfFailed(() => next);
afterAll(async () => {
  await rig.close();
  for (const one of [old, next]) await one.close();
});

it('has every row and the same password on the three machines, and the old one accepts no write', async () => {
  const oldUrl = await old.must('url');
  const ask = async (text: string) => psql((command) => rig.host(1).inNetwork(command), oldUrl, text);
  expect(await ask(`create table orders as select generate_series(1, ${rows}) as id`)).toMatchObject({ status: 0 });
  await old.must('backup');
  const block = blockIn('guide/sites.md', 'From one machine to three');
  const [follow = '', promote = ''] = block.replaceAll('../old', `'${old.project.directory}'`).split(/^(?=.*promote)/m);
  await next.type(follow);
  expect(await next.must('status')).toContain(`a standby of cluster ${old.prefix}`);

  expect(await ask(order)).toMatchObject({ status: 0 });
  await next.type(promote);
  const url = await next.must('url');
  expect(await psql(outside, url, order)).toMatchObject({ status: 0 });
  expect(await eventuallyAsk(outside, url, 'select count(*) from orders')).toBe(String(rows + 2));
  expect(loginIn(url)).toBe(loginIn(oldUrl));
  expect(await next.must('status')).toContain('Cluster is healthy: 3 of 3');
  expect((await ask(order)).status).toBe(2);
});

it('survives a power cut of all three, and the old cluster stays demoted after its own', async () => {
  const url = await next.must('url');
  await Promise.all(rig.hosts.map(async (host) => host.powerOff()));
  await Promise.all(rig.hosts.map(async (host) => host.powerOn()));
  await eventuallyAsk(outside, url, 'insert into orders values (0)');
  expect(await eventuallyAsk(outside, url, 'select count(*) from orders')).toBe(String(rows + 3));
  const { status, output } = await old.npm('start');
  expect([status, output]).toEqual([1, expect.stringContaining('demoted in favour of')]);
});
