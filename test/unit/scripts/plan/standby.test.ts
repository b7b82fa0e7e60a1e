/** The review of a cluster that has no primary on purpose. */
import { describe, expect, it } from 'vitest';
import { readCluster } from '../../../../scripts/access/read.js';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { whyStop } from '../../../../scripts/plan/gate.js';
import { review, type Review } from '../../../../scripts/plan/review.js';
import type { ReviewInput } from '../../../../scripts/plan/situation.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { backup, FakeWorld } from '../fake-world.js';
import { deployed, plannedFrom, planOf, type World } from './worlds.js';

/** @param delay the seconds that the servers have */
async function ofStandby(after: World, before = deployed, more: Partial<ReviewInput> = {}, delay = 0): Promise<Review> {
  const world = new FakeWorld();
  const site = world.addStandby('pgraft', world.addCluster('east', { backup }));
  for (const { follower } of site.servers) Object.assign(follower ?? {}, { delay });
  const view = await world.command(site, async (live) => readCluster(live));
  if (view === undefined) throw new Error('the standby cluster is not found');
  return review({
    prefix: 'pgraft',
    shrinkBelowMajority: false,
    firstUnfinished: false,
    changes: changesOf('pgraft', readPlan(planOf(before, after))),
    situation: { kind: 'live', view },
    standbyOf: site.cluster.standbyOf,
    others: [],
    obstacles: [],
    remarks: [],
    ...more,
  });
}

describe('the review of a standby cluster', () => {
  it.each([
    ['protectData goes off', { protectData: true }, {}],
    ['memory falls', { memory: 2048 }, { memory: 512 }],
    ['the ports move', {}, { postgresPort: 6432 }],
    ['the ports are published everywhere', {}, { bindAddress: '0.0.0.0' }],
    ['damaged pages are used', {}, { postgresSettings: { ignore_checksum_failure: 'on' } }],
  ])('warns as for any cluster when %s', async (_, from, to) => {
    const [before, after] = [
      { ...deployed, ...from },
      { ...deployed, ...to },
    ];
    expect(await ofStandby(after, before)).toMatchObject({ level: 'careful', cares: plannedFrom(after, before).cares });
  });

  it.each([
    ['a roll', { postgresSettings: { max_connections: '120' } }],
    ["a tuner's list", { postgresSettings: { max_connections: '200', max_worker_processes: '8' } }],
    ['growth', { nodes: 5 }],
    ['the removal of what would be a majority', { nodes: 1 }],
  ])('calls %s Safe, because no quorum is at stake', async (_, edit) => {
    const unchecked = ['Whether the backup store can be written to: only the deploy tries that.'];
    expect(await ofStandby({ ...deployed, ...edit }, deployed, { unchecked })).toMatchObject({
      level: 'safe',
      outcome: 'succeeds',
      verdict: 'changes the standby cluster pgraft; its source is not touched.',
      unknown: unchecked,
    });
  });

  it('has the command deploy stop at a volume that is not its own', async () => {
    const obstacles = ['there is a volume pgraft-replica3-data that does not belong to this cluster'];
    expect(whyStop([await ofStandby({ ...deployed, nodes: 5 }, deployed, { obstacles })], false)?.status).toBe(1);
  });

  it('says that a rule refuses the deploy', async () => {
    const found = await ofStandby({ ...deployed, nodes: 5 }, deployed, { refusals: ['port 5436 is in use'] });
    expect(found).toMatchObject({ outcome: 'refused', cares: ['The deploy refuses: port 5436 is in use.'] });
    expect(found.verdict).toMatch(/is not touched\. As things stand, the deploy refuses it/);
  });
});

describe('the review of a delay', () => {
  const day = 86_400;
  const edited = { ...deployed, nodes: 5 };
  const ofDelay = async (from: number, delay: string | undefined, isKnown = true, after: World = edited) =>
    ofStandby(after, deployed, { standbyOf: { cluster: 'east', delay }, retention: { days: 14, isKnown } }, from);

  it.each([
    [undefined, 'The delay of 1h is removed, so the servers replay all WAL that waits at once.'],
    ['10min', 'The delay of 1h falls to 10m, so the servers replay the WAL that is older than that at once.'],
  ])('names the replay when it becomes %s', async (delay, text) => {
    expect(await ofDelay(3_600, delay)).toMatchObject({ level: 'careful', cares: [expect.stringContaining(text)] });
  });

  it.each(['60min', '13d'])('is Safe when 1h becomes %s', async (delay) => {
    expect(await ofDelay(3_600, delay)).toMatchObject({ level: 'safe', cares: [] });
  });

  it.each([
    [true, /^Cluster east keeps its backups for 14 days, so WAL can expire before the delay of 14d/],
    [false, /^If cluster east keeps its backups for 14 days, as this one would, WAL can expire/],
  ])('warns once of one that outlasts the backups (their retention is known: %s)', async (isKnown, text) => {
    const { level, cares, remarks } = await ofDelay(0, '14d', isKnown);
    expect({ level, cares }).toEqual({ level: 'careful', cares: [expect.stringMatching(text)] });
    expect(remarks.join()).not.toContain('can expire');
  });

  it.each([
    ['standbyOf', true],
    ['subnet', false],
  ])('says what a lower one would do, if only %s may have changed: %s', async (setting, says) => {
    const planned = changesOf('pgraft', readPlan(planOf(deployed, edited)));
    const changes = { ...planned, edits: { ...planned.edits, made: [], unrecorded: [{ setting }] } };
    const situation = { kind: 'unknown', problem: 'no machine was asked', withoutDocker: true } as const;
    const { remarks } = await ofStandby(edited, deployed, { changes, situation });
    expect(remarks.join().includes('If this lowers or removes a delay')).toBe(says);
  });

  it('warns of it in the first deploy', async () => {
    const first = {
      changes: changesOf('pgraft', readPlan(planOf(undefined, deployed))),
      situation: { kind: 'absent' },
      standbyOf: { cluster: 'east', delay: '30d' },
      retention: { days: 14, isKnown: true },
    } as const;
    expect((await ofStandby(deployed, deployed, first)).cares).toEqual([expect.stringContaining('can expire')]);
  });

  it.each([
    ['safe', edited],
    ['none', deployed],
  ])('only remarks on one that is deployed, and stays %s', async (level, after) => {
    const found = await ofDelay(30 * day, '30d', true, after);
    expect([found.level, found.remarks.join()]).toEqual([level, expect.stringContaining('can expire')]);
  });
});
