/** Clusters with hosts that a release has deployed. The tests of each follow each other. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { buildImageOf, ensureCompanionImage } from '../support/image.js';
import { Application, eventuallyAsk } from './application.js';
import { commandDeadline, hostsSetting, objectsOn, Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';

vi.setConfig({ testTimeout: 2 * commandDeadline, hookTimeout: 3 * commandDeadline });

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

async function close(): Promise<void> {
  await application?.load.end();
  application = undefined;
  await rig.close();
  await operator.close();
}

showLogsOfFailed(() => operator);

describe("a cluster of 0.1.2 with poolers, whose state lacks the machines' newer hooks,", () => {
  beforeAll(async () => {
    rig = await openRig(3);
    settings = { hosts: hostsSetting(rig.hosts), pooler: true, bindAddress: '0.0.0.0', firewall: undefined };
    operator = await Operator.open(rig, settings);
    await operator.project.checkOut('7b03924');
    buildImages();
    await operator.must('start');
    urls = await printUrls();
    application = await Application.begin(rig, urls[0] ?? '');
    operator.project.checkOutThis();
    buildImages();
  });
  afterAll(close);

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
});

describe('a cluster of 0.4.0 whose settings mention neither backup nor protectData', () => {
  let url: string;
  const ask = async (text: string) => eventuallyAsk((command) => rig.asOperator(command), url, text);

  beforeAll(async () => {
    rig = await openRig(3);
    settings = { hosts: hostsSetting(rig.hosts), backup: undefined, firewall: undefined };
    operator = await Operator.open(rig, settings);
    await operator.project.checkOut('242d6835');
    buildImageOf(operator.project.directory);
    await operator.must('start');
    url = await operator.must('url');
    await ask('create table orders as select generate_series(1, 1000) as id');
    operator.project.checkOutThis();
  });
  afterAll(close);

  it('is upgraded without an edit, keeps its rows, and is told that it is protected and has no backups', async () => {
    const { stdout: review } = await operator.npm('plan');
    expect(review).toMatch(/turns protectData on[^]*makes no backups[^]*protectData is on by default/);
    expect(review).not.toContain('The deploy refuses');
    expect(await operator.must('start', '--yes')).toMatch(/Data protection: on[^]*Cluster is healthy/);
    expect(await ask('select count(*) from orders')).toBe('1000');
    expect(await operator.must('status', '--short')).toMatch(/is healthy.*\n.*makes no backups/);
  });

  it('is destroyed only by the steps that the refusal names', async () => {
    const refused = await operator.npm('destroy', '--yes');
    expect(refused.output).toMatch(/by default with hosts.*set it to false, deploy that, then destroy again/);
    expect(refused.status).toBe(1);
    operator.configure({ ...settings, protectData: false });
    await operator.must('start', '--yes');
    await operator.must('destroy', '--yes');
    expect(await objectsOn(rig.hosts)).toEqual([]);
  });
});
