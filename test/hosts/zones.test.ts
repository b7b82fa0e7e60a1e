/** Five hosts in three zones under writes, with a preferred zone. The tests follow each other. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { containerName } from '../../cluster/topology.js';
import { byDepth } from '../support/depth.js';
import { eventually, happensWithin } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { Application } from './application.js';
import { Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';
import { TestHost } from './rig/host.js';

vi.setConfig({ testTimeout: 15 * 60_000, hookTimeout: 15 * 60_000 });

const zones = { a: [1, 2], b: [3, 4], c: [5] };
const kills = { every: 90_000, count: byDepth({ small: 3, full: 20 }) };

let rig: Rig;
let operator: Operator;
let application: Application;

const status = async () => operator.npm('status');
const healthy = async () => eventually('a healthy cluster', status, (ended) => ended.status === 0, 180_000);
const newestWriter = () => application.load.acknowledgedWrites().at(-1)?.server;

function configure(preferredPrimary: number | string): void {
  const lines = Object.entries(zones).flatMap(([zone, ids]) => ids.map((id) => [id, { ssh: rig.host(id).ssh, zone }]));
  operator.configure({ hosts: Object.fromEntries(lines) as object, preferredPrimary });
}

/** Milliseconds between two acknowledgements. */
function longestGapSince(moment: number): number {
  const times = application.load.acknowledgedWrites().map(({ acknowledged }) => acknowledged);
  const later = [moment, ...times.filter((time) => time > moment).sort((one, other) => one - other)];
  return Math.round(later.reduce((most, time, index) => Math.max(most, time - (later[index - 1] ?? time)), 0));
}

async function streams(id: number): Promise<boolean> {
  const answer = application.server(rig.host(id)).query('select from pg_stat_wal_receiver');
  return answer.then(
    (rows) => rows.length === 1,
    () => false,
  );
}

beforeAll(async () => {
  rig = await openRig(5, { disk: { megabytes: 4_096, holds: 'volumes' } });
  operator = await Operator.open(rig);
  configure('b');
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await (application as Application | undefined)?.load.end();
  await rig.close();
  await operator.close();
});

it('a first deploy ends with the preferred zone leading, and every zone may fail', async () => {
  expect((await operator.npm('plan')).output).toContain('**Zones**: a (1, 2), b (3, 4) and c (5). Any one zone may');
  const output = await operator.must('start');
  expect(output).toContain('Zone b : machines 3 and 4, may fail: another zone takes over');
  expect(output).toContain('Zone c : machine 5, may fail: writes go on');
  application = await Application.begin(rig, await operator.must('url'));
});

it.each(Object.entries(zones))('writes are back within 3 s when zone %s loses power', async (zone, ids) => {
  const hosts = ids.map((id) => rig.host(id));
  expect(zones.b).toContain((await application.primary()).id);
  const moment = performance.now();
  await TestHost.powerOff(hosts);
  await application.primary();
  const gap = longestGapSince(moment);
  console.info(`zone ${zone} without power: ${gap} ms without a write`);
  expect(gap).toBeLessThanOrEqual(3_000);
  const others = Object.keys(zones).filter((other) => other !== zone);
  const { stdout } = await status();
  for (const other of others) expect(stdout).toMatch(new RegExp(`^Zone ${other} : .*, must not fail`, 'm'));

  await Promise.all(hosts.map(async (host) => host.powerOn()));
  const anyStreams = async () => (await Promise.all(ids.map(streams))).includes(true);
  await eventually(`zone ${zone} to stream`, anyStreams, Boolean, 120_000);
  const leads = async () => Promise.resolve(zones.b.includes(newestWriter() ?? 0));
  const { took } = await happensWithin('the preferred zone to lead', 90_000, leads);
  console.info(`zone ${zone} streams: the preferred zone leads after ${took} ms`);
  await healthy();
  expect(await application.damageOn(rig.hosts)).toEqual([]);
});

it(
  'a preferred server that is killed every 90 s gets leadership back at most four times',
  async () => {
    configure(5);
    await operator.must('start');
    const [preferred, container] = [rig.host(5), containerName(operator.prefix, 5)];
    expect(await application.primary()).toBe(preferred);
    const begun = performance.now();
    for (let kill = 1; kill <= kills.count; kill += 1) {
      await preferred.docker('restart', '--time', '0', container);
      await sleep(begun + kill * kills.every - performance.now());
    }
    const writes = application.load.acknowledgedWrites().filter(({ sent }) => sent > begun);
    const promotions = new Set(writes.filter(({ server }) => server === 5).map(({ promotion }) => promotion));
    console.info(`${kills.count} kills: it led in the terms ${[...promotions].join(', ')}`);
    expect(promotions.size).toBeGreaterThan(0);
    expect(promotions.size).toBeLessThanOrEqual(Math.min(4, kills.count - 1));
    expect((await healthy()).stdout).toContain('the wait is longer after');
    expect(await application.damageOn(rig.hosts)).toEqual([]);
  },
  kills.count * kills.every + 10 * 60_000,
);
