import { describe, expect, it } from 'vitest';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { reviewText } from '../../../../scripts/plan/markdown.js';
import { review, type Review } from '../../../../scripts/plan/review.js';
import type { ReviewInput } from '../../../../scripts/plan/situation.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { machinesAcross } from '../fake-machines.js';
import { healthyView } from '../fakes.js';
import { viewWithReportReplica } from '../report-view.js';
import { deployed, planOf, type World } from './worlds.js';

const reporting = { nodes: 4, reportReplicas: [4] };

function reviewed(before: Partial<World>, after: Partial<World>, more: Partial<ReviewInput> = {}): Review {
  const world = { ...deployed, ...before };
  const view = (world.reportReplicas ? viewWithReportReplica : healthyView)(world.nodes);
  return review({
    prefix: 'pgraft',
    shrinkBelowMajority: false,
    firstUnfinished: false,
    changes: changesOf('pgraft', readPlan(planOf(world, { ...deployed, ...after }))),
    situation: { kind: 'live', view },
    others: [],
    obstacles: [],
    remarks: [],
    ...more,
  });
}

const voters = ({ quorum }: Review) => [quorum.before?.servers, quorum.after?.servers];

it('a review names backups that are failing, and stays Safe', () => {
  const situation = { kind: 'live', view: healthyView(3), backupFailure: 'the store is away' } as const;
  expect(reviewed({}, reporting, { situation })).toMatchObject({
    level: 'safe',
    remarks: [expect.stringMatching(/^Backups are failing: the store is away\./)],
  });
});

describe('the review of report replicas', () => {
  it('adds one without changing the majority', () => {
    const made = reviewed({}, reporting);
    expect(made.level).toBe('safe');
    expect(made.verdict).toBe('adds the report replica pgraft-replica3; all data is kept, and no write has to wait.');
    expect(reviewText(made)).toMatch(/\| voters \| 3 \| 3 \|[^]*- \*\*Report replicas\*\*: pgraft-replica3\./);
  });

  it('does not take one voter and a report replica for two servers that need each other', () => {
    expect(reviewed({ nodes: 1 }, { nodes: 2, reportReplicas: [2] }).cares).toEqual([]);
    expect(reviewed({ nodes: 2, reportReplicas: [2] }, { nodes: 2 })).toMatchObject({
      cares: [expect.stringContaining('both are needed')],
      procedure: { interrupts: false },
    });
  });

  it('removes one, and makes one a voter', () => {
    const [removed, voting] = [reviewed(reporting, {}), reviewed(reporting, { nodes: 4 })];
    expect([voters(removed), voters(voting)]).toEqual([
      [3, 3],
      [3, 4],
    ]);
    expect(removed.verdict).toMatch(/^removes the report replica pgraft-replica3; /);
    expect(voting.verdict).toMatch(/^replaces pgraft-replica3, and makes pgraft-replica3 a voter; /);
  });

  it('counts no report replica of a cluster that cannot be asked', () => {
    const situation = { kind: 'unknown', problem: 'no Docker', withoutDocker: true } as const;
    expect(voters(reviewed(reporting, { nodes: 4 }, { situation }))).toEqual([3, 4]);
    expect(voters(reviewed(reporting, reporting, { situation }))).toEqual([3, 3]);
  });

  it('counts only voters in the zones and among the machines', () => {
    const made = reviewed({}, reporting, { machines: machinesAcross('abca') });
    expect(made).toMatchObject({ cares: [], zones: { mayFail: ['a', 'b', 'c'] } });
    expect(made.machines).toMatch(/ and 3 \([\d.]+\)\. Any 1 machine may fail/);
  });

  it('promises no spare machine while a voter does not answer', () => {
    const machines = machinesAcross('abca');
    const withSilent = (silent: number) => {
      const seen = machines.map((one) => ({ ...one, ...(one.id === silent && { problem: 'no route to host' }) }));
      const view = { ...viewWithReportReplica(4), machines: seen };
      return reviewed(reporting, reporting, { machines, situation: { kind: 'live', view } }).machines;
    };
    expect(withSilent(2)).toMatch(/\)\. No answer comes from machine 2 now\. With 2 down, writes stop\.$/);
    expect(withSilent(4)).toContain('Any 1 machine may fail');
  });
});
