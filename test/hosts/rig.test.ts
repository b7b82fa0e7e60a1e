/** The controls of the other tests: each fault of the rig does what its name says. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { openRig, type Rig, type TestHost } from './rig.js';
import { capture } from './rig/capture.js';
import { setLoss } from './rig/loss.js';
import { roundTrips } from './rig/round-trip.js';

let rig: Rig;
let one: TestHost;
let two: TestHost;

const ssh = async (host: TestHost, command: string) =>
  rig.run(['ssh', '-o', 'BatchMode=yes', '-o', 'ConnectTimeout=3', host.ssh, command]);
const answers = async (host: TestHost) =>
  eventually(
    `a login at host ${host.id}`,
    async () => ssh(host, 'true'),
    ({ status }) => status === 0,
    60_000,
  );

beforeAll(async () => {
  rig = await openRig(2, { disk: { megabytes: 64, holds: 'volumes' } });
  [one, two] = [rig.host(1), rig.host(2)];
});
afterAll(async () => rig.close());

it('logs the operator in at hosts with engines of their own, and without a way out', async () => {
  await one.docker('volume', 'create', 'only-here');
  expect((await ssh(one, 'docker volume ls --quiet')).output).toBe('only-here\n');
  expect(await ssh(two, 'docker volume ls --quiet')).toMatchObject({ status: 0, output: '' });
  expect(await one.docker('info', '--format', '{{.ID}}')).not.toBe(await two.docker('info', '--format', '{{.ID}}'));
  expect(await ssh(one, `test -e ${rig.directory}`)).toMatchObject({ status: 1 });
  for (const routes of [await one.run(['ip', 'route']), (await rig.run(['ip', 'route'])).stdout]) {
    expect(routes).toContain('10.77.0.0/24');
    expect(routes).not.toContain('default');
  }
});

it('forwards a port to this process, and captures what is sent', async () => {
  const endpoint = await rig.forward(two, 22);
  const packets = await capture(rig, async () => {
    const socket = connect(endpoint);
    expect(String(await once(socket, 'data'))).toContain('SSH-2.0');
    socket.destroy();
  });
  expect(packets.includes('SSH-2.0')).toBe(true);
});

it('captures what two hosts send each other', async () => {
  const greeted = ['bash', '-c', `head -n 1 </dev/tcp/${two.address}/22`];
  const packets = await capture(rig, async () => one.run(greeted));
  expect(packets.includes('SSH-2.0')).toBe(true);
});

it('cuts a host off and heals it', async () => {
  await two.cut();
  expect((await ssh(two, 'true')).output).toMatch(/timed out|No route/);
  await two.heal();
  await answers(two);
});

it('loses packets until that is ended', async () => {
  await setLoss(two, 100);
  expect((await ssh(two, 'true')).output).toContain('timed out');
  await setLoss(two, 0);
  await answers(two);
});

it('loses what was not synced at a power cut, and boots again', async () => {
  const inVolume = async (script: string) =>
    one.run(['sh', '-ec', `cd /var/lib/docker/volumes/only-here/_data; ${script}`]);
  await inVolume('echo text >synced; touch unsynced; sync --file-system .; echo text >>unsynced');
  await one.powerOff();
  expect((await ssh(one, 'true')).output).toMatch(/timed out|No route/);
  await one.powerOn();
  await answers(one);
  expect(await inVolume('grep --count text synced unsynced')).toBe('synced:1\nunsynced:0');
});

it('delays the links, also after a boot', async () => {
  expect(Math.min(...(await roundTrips(one, two, 10)))).toBeLessThan(10);
  await Promise.all([one.delay(10), two.delay(10)]);
  await two.powerOff();
  await two.powerOn();
  await answers(two);
  const fastest = Math.min(...(await roundTrips(one, two, 20)));
  expect(fastest).toBeGreaterThanOrEqual(40);
  expect(fastest).toBeLessThan(60);
});

it('leaves nothing', async () => {
  await rig.close();
  expect(existsSync(rig.directory)).toBe(false);
  expect(existsSync(`${rig.directory}-host1.disk`)).toBe(false);
});
