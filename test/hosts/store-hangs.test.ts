/** The deploy that a team needs when a machine dies while the S3 store hangs. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ensureImage } from '../support/image.js';
import { storeKeys } from '../support/s3-store.js';
import { commandDeadline, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';
import { openStore, whileStoreHangs } from './store.js';

vi.setConfig({ testTimeout: 2 * commandDeadline, hookTimeout: 2 * commandDeadline });
let rig: Rig;
let operator: Operator;
let settings: { backup: Record<string, unknown>; hosts: Record<number, unknown> };

beforeAll(async () => {
  rig = await openRig(3);
  await rig.host(1).load(ensureImage());
  settings = { backup: { ...(await openStore(rig)), schedule: '02:00' }, hosts: hostsSetting(rig.hosts) };
  operator = await Operator.open(rig, settings, { env: storeKeys });
  await operator.must('deploy');
});
afterAll(async () => {
  await rig.close();
  await operator.close();
});

it('changes settings and replaces a dead machine', async () => {
  await whileStoreHangs(rig, async () => {
    await rig.host(3).powerOff();
    const added = await rig.addHost();
    const hosts = { ...settings.hosts, 3: { ssh: rig.host(3).ssh, state: 'lost' }, 4: added.ssh };
    operator.configure({ hosts, backup: { ...settings.backup, days: 30 }, postgresSettings: { work_mem: '16MB' } });
    const { status, output } = await operator.npm('deploy');
    expect(status, output).toBe(0);
    expect(await operator.must('psql', '--', '-Atqc', 'show work_mem')).toBe('16MB');
  });
});
