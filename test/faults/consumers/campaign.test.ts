/** pg_recvlogical, a subscriber and Debezium at the session address of one cluster, while its primary changes. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { byDepth } from '../../support/depth.js';
import { eventually } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { docker } from '../../support/shell.js';
import { expectComplete, Recvlogical, Subscriber, type Consumer } from './consumers.js';
import { Debezium, installDebezium } from './debezium.js';
import { common, deadline, Site } from './site.js';

/** Each has two kills and a switchover. */
const rounds = byDepth({ small: 1, full: 10 });
const standbyDown = byDepth({ small: 10_000, full: 60_000 });

let site: Site;
let consumers: Consumer[] = [];
/** The first row that was sent when all had their slots. */
let first: number;

const surviving = async () => site.untilSurviving(consumers.map(({ slot }) => slot));
const complete = async (some = consumers) => Promise.all(some.map(async (one) => expectComplete(one, site, first)));

beforeAll(installDebezium);
beforeAll(async () => {
  site = await Site.open({ ...common, logicalReplication: true });
  const { project } = site.cluster;
  await project.sqlAtPrimary('create publication orders for table writes', 'app');
  consumers = [
    new Recvlogical(project.container('recvlogical'), site.url),
    new Subscriber(project.container('subscriber'), site.url),
    new Debezium(site.url),
  ];
});
showLogsOfFailed(() => site.cluster.project);
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => {
    for (const one of consumers) console.error(`--- ${one.slot}\n${await one.log()}`);
  });
});
afterAll(async () => {
  await Promise.allSettled(consumers.map(async (one) => one.remove()));
  await site.cluster.close();
});

describe('consumers get every acknowledged row, and none that the cluster lacks,', () => {
  it('once they are set up as the guide says', async () => {
    await Promise.all(consumers.map(async (one) => one.start()));
    await surviving();
    first = site.cluster.load.writes.length + 1;
    const look = () => site.acknowledged(first).length;
    await eventually('rows to be acknowledged', look, (count) => count > 0, deadline);
    await complete();
  });

  it(`through ${2 * rounds} kills and ${rounds} switchovers`, { timeout: (rounds + 2) * deadline }, async () => {
    const { project, load } = site.cluster;
    for (let round = 0; round < rounds; round += 1) {
      await surviving();
      await site.failOver(async (primary) => site.strandCommits(primary));
      await surviving();
      await site.failOver();
      // at once: it has to wait for the copies by itself
      const switched = await project.npm('switchover');
      expect(switched.status, switched.output).toBe(0);
    }
    await complete();
    await surviving();
    const sent = load.writes.slice(0, site.acknowledged().at(-100));
    const present = await site.present();
    // or no consumer could have failed the second half
    expect(sent.filter(({ id }) => !present.has(id)).length, 'rows that were taken back').toBeGreaterThanOrEqual(
      rounds,
    );
    const applied = (await consumers.find((one) => one instanceof Subscriber)?.rows()) ?? [];
    expect(applied.length - new Set(applied).size, 'rows that the subscriber has twice').toBe(0);
  });

  it(`while a standby is down for ${standbyDown / 1000} s`, async () => {
    const { project, names } = site.cluster;
    const primary = await project.primary();
    const standby = project.container(names.find((name) => name !== primary) ?? '');
    await docker('kill', standby);
    try {
      const until = performance.now() + standbyDown;
      while (performance.now() < until) await complete();
      expect((await site.status()).logicalSlots?.slots.map(({ survives }) => survives)).toEqual([null, null, null]);
    } finally {
      await docker('start', standby);
    }
    await surviving();
  });

  it('or status names the lost slot, after two kills in a row while they are stopped', async () => {
    await surviving();
    await Promise.all(consumers.map(async (one) => one.stop()));
    await site.failOver(async (primary) => site.strandCommits(primary));
    await site.failOver();
    await Promise.all(consumers.map(async (one) => one.start()));
    const isAboutSlots = (problem: string) => /^the logical slot \w+ of database app was lost/.test(problem);
    const look = async () => (await site.status()).problems;
    const problems = await eventually('the servers to be healthy', look, (all) => all.every(isAboutSlots), deadline);
    const kept = consumers.filter(({ slot }) => !problems.some((problem) => problem.includes(`slot ${slot} `)));
    console.info(`slots that survived both kills: ${kept.map(({ slot }) => slot).join(', ') || 'none'}`);
    await complete(kept);
    expect(await site.cluster.missing()).toEqual([]);
  });
});
