/** A cluster with hosts and poolers of the last release, whose state lacks the machines' newer hooks. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { buildImageOf, ensureCompanionImage } from '../support/image.js';
import { Application, eventuallyAsk } from './application.js';
import { commandDeadline, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';

vi.setConfig({ testTimeout: 2 * commandDeadline, hookTimeout: 3 * commandDeadline });

const released = '7b03924';

let rig: Rig;
let operator: Operator;
let application: Application | undefined;
let settings: Readonly<Record<string, unknown>>;
let urls: readonly string[];

const printUrls = async () =>
  Promise.all([[], ['--session'], ['--pooler']].map(async (form) => operator.must('url', ...form)));

/** The test hosts have no internet. */
function buildImages(): void {
  const { directory } = operator.project;
  buildImageOf(directory);
  ensureCompanionImage('pooler', directory);
}

beforeAll(async () => {
  rig = await openRig(3);
  settings = { hosts: hostsSetting(rig.hosts), pooler: true, bindAddress: '0.0.0.0' };
  operator = await Operator.open(rig, settings);
  await operator.project.checkOut(released);
  buildImages();
  await operator.must('start');
  urls = await printUrls();
  application = await Application.begin(rig, urls[0] ?? '');
  operator.project.checkOutThis();
  buildImages();
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await application?.load.end();
  await rig.close();
  await operator.close();
});

it('is told that all poolers stop, and then has its rows, its URLs and an empty plan', async () => {
  expect((await operator.npm('plan')).stdout).toContain('All poolers stop at once');
  expect(await operator.must('start', '--yes')).toContain('Cluster is healthy');
  expect(await application?.damageOn(rig.hosts)).toEqual([]);
  expect(await printUrls()).toEqual(urls);
  for (const url of urls)
    expect(await eventuallyAsk((command) => rig.host(1).inNetwork(command), url, 'select 1')).toBe('1');
  expect((await operator.npm('plan')).status).toBe(0);
});

it('replaces its poolers one machine at a time from then on', async () => {
  operator.configure({ ...settings, bindAddress: 'machine' });
  expect((await operator.npm('plan')).stdout).toContain('replaced one machine at a time');
});
