import { expect, it } from 'vitest';
import { restoreRequest } from '../../../../cluster/settings/restore.js';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { review } from '../../../../scripts/plan/review.js';
import type { ReviewInput } from '../../../../scripts/plan/situation.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { deployed, planOf } from './worlds.js';

const restore = {
  acts: true,
  request: restoreRequest.parse({}),
  source: 'archive pgraft-1, up to its last commit',
} as const;
const gone = ['primary', 'replica1', 'replica2'].flatMap((name) => [
  `docker_container.${name}`,
  `docker_volume.${name}_data`,
]);

function judged(plan: string, more: Partial<ReviewInput>) {
  return review({
    ...{ prefix: 'pgraft', firstUnfinished: false, shrinkBelowMajority: false, others: [], obstacles: [], remarks: [] },
    changes: changesOf('pgraft', readPlan(plan)),
    situation: { kind: 'absent' },
    ...more,
  });
}

it.each([
  ['is lost', planOf(undefined, deployed)],
  ['has survived', planOf(deployed, deployed, { gone })],
])('a review names the archive of a restore, and promises no success, when the state %s', (_, plan) => {
  expect(judged(plan, { restore })).toMatchObject({
    level: 'careful',
    outcome: 'unknown',
    verdict: 'restores cluster pgraft with 3 servers from archive pgraft-1, up to its last commit.',
    dangers: [],
  });
});

it('a restore that cannot begin is refused', () => {
  const refusals = ['archive pgraft-1 has no backups'];
  expect(judged(planOf(undefined, deployed), { restore, refusals }).outcome).toBe('refused');
});

it('a review warns of a restoreFrom that leaves out later data', () => {
  const { cares } = judged(planOf(undefined, deployed), { restore: { ...restore, warning: 'it leaves out pgraft-2' } });
  expect(cares).toContain('it leaves out pgraft-2.');
});
