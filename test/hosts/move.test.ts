/** One cluster moves from one machine to three, loses all of them, and then most of the next three. The tests follow each other. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureImage } from '../support/image.js';
import { blockIn } from '../support/page-blocks.js';
import { storeKeys } from '../support/s3-store.js';
import { eventuallyAsk, psql, withParameters } from './application.js';
import { installFirewall } from './firewall.js';
import { commandDeadline, hostsSetting, objectsOn, Operator } from './operator.js';
import { openRig, type Rig, type TestHost } from './rig.js';
import { operatorAddress } from './rig/network.js';
import { openStore } from './store.js';

vi.setConfig({ testTimeout: commandDeadline, hookTimeout: commandDeadline });

const firewall = [operatorAddress];
const rows = 100_000;
const count = 'select count(*) from orders';
const order = 'insert into orders select max(id) + 1 from orders';

let rig: Rig;
let backup: unknown;
let hosts: readonly TestHost[];
/** The one who runs the cluster now. */
let operator: Operator;
const operators: Operator[] = [];

const outside = (command: readonly string[]) => rig.asOperator(command);
const passwordIn = (url: string) => /:([^:@]+)@/.exec(url)?.[1] ?? `none in ${url}`;

/** Three empty hosts, and a checkout with their settings. */
async function prepareMachines(): Promise<void> {
  hosts = [await rig.addHost(), await rig.addHost(), await rig.addHost()];
  for (const host of hosts) await installFirewall(host);
  operator = await Operator.open(rig, { backup, firewall, hosts: hostsSetting(hosts) });
  operators.push(operator);
}

beforeAll(async () => {
  rig = await openRig(1);
  backup = await openStore(rig);
  await rig.host(1).load(ensureImage());
  operator = await Operator.open(rig, { backup }, { at: rig.host(1), env: storeKeys });
  operators.push(operator);
  await operator.must('start');
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await rig.close();
  for (const one of operators) await one.close();
});

it('moves from one machine to three as the guide says, with every row and the same password', async () => {
  const [old, oldUrl] = [operator, await operator.must('url')];
  const ask = async (text: string) => psql((command) => rig.host(1).inNetwork(command), oldUrl, text);
  const fill = `create table orders as select id, md5(id::text) from generate_series(1, ${rows}) as id`;
  expect(await ask(fill)).toMatchObject({ status: 0 });
  await old.must('backup');
  await prepareMachines();
  await operator.type(blockIn('guide/operate.md', 'Before the outage').replace('../old', `'${old.project.directory}'`));
  const review = await operator.npm('plan');
  expect(review.status, review.output).toBe(2);

  expect(await ask(order)).toMatchObject({ status: 0 });
  const stopped = performance.now();
  await old.type(blockIn('guide/operate.md', 'Stop the old cluster'));
  await operator.type(blockIn('guide/operate.md', 'Restore on the machines'));
  const url = await operator.must('url');
  expect(await psql(outside, url, order)).toMatchObject({ status: 0 });
  console.info(`the move kept clients from writing for ${((performance.now() - stopped) / 1_000).toFixed(0)} s`);

  expect(await eventuallyAsk(outside, url, count)).toBe(String(rows + 2));
  expect(passwordIn(url)).toBe(passwordIn(oldUrl));
  expect(await operator.must('status')).toContain('Cluster is healthy: 3 of 3');
  expect((await ask(count)).status).toBe(2);
  await rig.host(1).powerOff();
  await operators.shift()?.close();
});

it('does not begin empty on three other machines after all have died, but comes back there, and clients keep their CA and password', async () => {
  const [lost, oldUrl] = [operator, await operator.must('url')];
  const [keys, authority] = [join(rig.directory, 'backups.json'), join(rig.directory, 'ca.crt')];
  await lost.must('backup');
  copyFileSync(lost.project.file('backups.json'), keys);
  copyFileSync(lost.project.file('ca.crt'), authority);
  for (const host of hosts) await host.powerOff();

  await prepareMachines();
  await operators.shift()?.close();
  // the checkout has neither a state nor a key of the archives
  const forgotten = await operator.run(['node', 'scripts/run.mjs', 'start'], { env: storeKeys });
  expect(forgotten.status, forgotten.output).toBe(1);
  expect(forgotten.stderr).toMatch(/must not begin empty beside its own backups: bucket backups .* has its archive /);
  expect((await objectsOn(hosts)).filter((name) => name.endsWith('-data'))).toEqual([]);
  const page = (heading: string) => blockIn('guide/disaster-recovery.md', heading);
  await operator.type(page('1. Put back the key').replace('/media/safe/backups.json', keys) + page('Standalone'));
  const url = await operator.must('url');
  const answer = await psql(outside, withParameters(url, { sslrootcert: authority }), count);
  expect(answer).toMatchObject({ status: 0, output: `${rows + 2}\n` });
  expect(passwordIn(url)).toBe(passwordIn(oldUrl));
  expect(await operator.must('status')).toContain('Cluster is healthy: 3 of 3');
});

it('is recovered on the last machine after two have died', async () => {
  const [first, second, last] = hosts as readonly [TestHost, TestHost, TestHost];
  const url = await operator.must('url');
  await Promise.all([first.powerOff(), second.powerOff()]);
  const refused = await operator.npm('recover', 'replica2');
  expect(refused.status, refused.output).toBe(1);

  const [command = refused.output, marked = ''] = /PGRAFT_HOSTS='(.*)' npm run recover$/m.exec(refused.output) ?? [];
  await operator.type(`${command} -- replica2`);
  await eventuallyAsk(outside, url, 'insert into orders values (0)');
  expect(await eventuallyAsk(outside, url, count)).toBe(String(rows + 3));

  operator.configure({ backup, firewall, hosts: JSON.parse(marked) });
  await operator.deploy();
  expect(await operator.must('status')).toMatch(new RegExp(`${last.ssh}, .* must not fail[^]*Cluster is healthy`));
});

it('comes back on a new machine after that one has died too, in the same checkout and state', async () => {
  const [, , last] = hosts as readonly [TestHost, TestHost, TestHost];
  const { authority } = operator;
  await operator.must('backup');
  await last.powerOff();
  // it lacks the firewall, which must not stop a recovery
  const { ssh } = await rig.addHost();
  operator.configure({ backup, firewall, hosts: { 3: { ssh: last.ssh, state: 'lost' }, 4: ssh } });
  await operator.type(blockIn('guide/disaster-recovery.md', 'Standalone'));
  expect(await eventuallyAsk(outside, await operator.must('url'), count)).toBe(String(rows + 3));
  expect(operator.authority).toBe(authority);
});
