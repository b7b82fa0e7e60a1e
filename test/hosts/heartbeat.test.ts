/** The heartbeat on three test hosts behind the firewall. test/cluster/heartbeat has its thresholds. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { eventually, wide } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureImage } from '../support/image.js';
import { installFirewall } from './firewall.js';
import { commandDeadline, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';
import { operatorAddress } from './rig/network.js';

vi.setConfig({ testTimeout: commandDeadline, hookTimeout: commandDeadline });

const receiver = `
  require('node:http').createServer(({ socket }, response) => {
    console.log(socket.remoteAddress);
    response.end('OK');
  }).listen(8080, '${operatorAddress}', () => console.log('listens'));`;

let rig: Rig;
let operator: Operator;

const received = () => readFileSync(join(rig.directory, 'calls'), 'utf8').trim().split('\n');
const awaitCall = async (accepts: (from: string) => boolean) =>
  eventually(
    'a call',
    () => received().slice(1),
    (callers) => callers.some(accepts),
    2 * wide,
  );

beforeAll(async () => {
  rig = await openRig(3);
  await rig.host(1).load(ensureImage());
  for (const host of rig.hosts) await installFirewall(host);
  writeFileSync(join(rig.directory, 'receiver.cjs'), receiver);
  const start = ['sh', '-c', 'exec setsid -f "$0" receiver.cjs </dev/null >calls 2>&1', process.execPath];
  await rig.network.operator.run(start, ['pid'], { cwd: rig.directory });
  await eventually('the receiver to listen', received, ([first]) => first === 'listens', wide);
  operator = await Operator.open(rig);
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await rig.close();
  await operator.close();
});

it("is called by the primary of a first deploy, and by the next one after that machine's death", async () => {
  const heartbeat = `${operator.prefix.toUpperCase().replaceAll('-', '_')}_HEARTBEAT_URL`;
  operator.configure({ hosts: hostsSetting(rig.hosts), firewall: [operatorAddress], heartbeat });
  const env = { [heartbeat]: `http://${operatorAddress}:8080/ping` };
  const { status, output } = await operator.run(['node', 'scripts/run.mjs', 'start'], { env });
  expect(status, output).toBe(0);
  expect(output).toContain('✓ the first call of the heartbeat has arrived');
  const first = rig.host(1);
  expect(await awaitCall(Boolean)).toEqual([first.address]);
  // by the second call, the standbys have seen the cluster well too
  await eventually('a second call', received, ({ length }) => length > 2, 2 * wide);
  await first.powerOff();
  await awaitCall((from) => from !== first.address);
});
