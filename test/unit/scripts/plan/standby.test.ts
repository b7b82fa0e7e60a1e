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

async function ofStandby(after: World, before = deployed, more: Partial<ReviewInput> = {}): Promise<Review> {
  const world = new FakeWorld();
  const site = world.addStandby('pgraft', world.addCluster('east', { backup }));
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
