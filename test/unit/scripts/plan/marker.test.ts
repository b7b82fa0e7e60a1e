import { describe, expect, it } from 'vitest';
import { lossText, reportsLoss } from '../../../../cluster/marker.js';
import { restoreRequest } from '../../../../cluster/settings/restore.js';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { review } from '../../../../scripts/plan/review.js';
import type { ReviewInput } from '../../../../scripts/plan/situation.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { healthyView } from '../fakes.js';
import { deployed, planOf } from './worlds.js';

const goneOf = (...names: string[]) =>
  names.flatMap((name) => [`docker_container.${name}`, `docker_volume.${name}_data`]);
const gone = goneOf('primary', 'replica1', 'replica2');
const absent = { situation: { kind: 'absent' } } as const;

function judged(plan: string, more: Partial<ReviewInput> = {}) {
  return review({
    ...{ prefix: 'pgraft', firstUnfinished: false, shrinkBelowMajority: false, others: [], obstacles: [], remarks: [] },
    changes: changesOf('pgraft', readPlan(plan)),
    situation: { kind: 'live', view: healthyView(3) },
    ...more,
  });
}

function failed(plan: string, message: string): string {
  const checks = [{ status: 'fail', instances: [{ status: 'fail', problems: [{ message }] }] }];
  return JSON.stringify({ ...(JSON.parse(plan) as object), errored: true, checks });
}

describe('the review of a cluster whose data is lost', () => {
  it('repeats the error with which the marker has stopped the plan', () => {
    const message = lossText({ prefix: 'pgraft' });
    const result = judged(failed(planOf(deployed, deployed, { gone }), message), absent);
    expect(result).toMatchObject({ level: 'dangerous', outcome: 'refused', dangers: [message], cares: [] });
  });

  it("knows that error in Terraform's frame", () => {
    expect(reportsLoss(lossText({ prefix: 'pgraft' }).replaceAll(' ', '\n│ '))).toBe(true);
  });

  it('warns that a restore makes a second cluster if the engine is the wrong one', () => {
    const restoring = {
      restore: { acts: true, request: restoreRequest.parse({}), source: 'an archive' },
      marked: { kind: 'restores' },
    } as const;
    const { cares } = judged(planOf(deployed, deployed, { gone }), { ...absent, ...restoring });
    expect(cares.join()).toContain('if it still runs elsewhere');
  });

  it('is not made of a plan that another condition has stopped', () => {
    expect(() => judged(failed(planOf(deployed, deployed), 'Set the address back.'))).toThrow('it is incomplete');
  });

  it('says that the hooks refuse servers that are not those of the state', () => {
    const marked = { kind: 'refused', reason: 'they are of another cluster' } as const;
    expect(judged(planOf(deployed, { ...deployed, memory: 512 }), { marked })).toMatchObject({
      level: 'dangerous',
      outcome: 'refused',
    });
  });
});

describe('the review of beginEmpty', () => {
  const declared = { ...deployed, beginEmpty: 'today' };

  it('is Dangerous where it acts', () => {
    expect(judged(planOf(deployed, declared, { gone }), { ...absent, marked: { kind: 'empty' } })).toMatchObject({
      level: 'dangerous',
      outcome: 'succeeds',
      verdict: 'begins cluster pgraft again with 3 servers and no data.',
    });
  });

  it.each([deployed, { ...deployed, beginEmpty: 'last year' }])(
    'is Dangerous if the servers were not asked',
    (from) => {
      expect(judged(planOf(from, declared)).dangers).toEqual([
        expect.stringContaining('if the deploy finds no server'),
      ]);
    },
  );

  it('is Safe while the cluster has data', () => {
    const { level, remarks } = judged(planOf(deployed, declared), { marked: { kind: 'same' } });
    expect(level).toBe('safe');
    expect(remarks).toEqual([expect.stringContaining('beginEmpty does nothing')]);
  });

  it('does not mind a value that is used up', () => {
    expect(judged(planOf(declared, declared)).level).toBe('none');
  });
});

describe('a cluster that has formed is no first deploy, although cluster.json says so', () => {
  const [marker, join] = ['terraform_data.marker', 'terraform_data.join'];
  const unread = { kind: 'unknown', problem: 'Docker does not answer', withoutDocker: true } as const;

  it.each<[string, string[], Partial<ReviewInput>]>([
    ['the marker', [join], { situation: unread }],
    ['the Join of a released state', [marker], { situation: unread }],
    ['the servers', [marker, join], {}],
  ])('by the word of %s', (_, lacking, more) => {
    const plan = planOf({ ...deployed, protectData: true }, deployed, { gone: lacking });
    const stale = judged(plan, { ...more, firstUnfinished: true });
    expect(stale).toEqual(judged(plan, more));
    expect(stale.cares.join()).toContain('protectData');
  });
});

it('takes no majority for lost when a failed growth is undone, and its volumes are gone', () => {
  const plan = planOf(deployed, { ...deployed, nodes: 1 }, { gone: goneOf('replica1', 'replica2') });
  const { verdict, data, cares, outcome } = judged(plan, { situation: { kind: 'live', view: healthyView(1) } });
  expect(verdict).toMatch(/^removes pgraft-replica1 and pgraft-replica2; all data is kept/);
  expect(data.sentence).toBe('pgraft-primary-data kept; pgraft-replica1-data and pgraft-replica2-data gone already.');
  expect(cares.join()).not.toContain('takes its place');
  expect(outcome).toBe('succeeds');
});
