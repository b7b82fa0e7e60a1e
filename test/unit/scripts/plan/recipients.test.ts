import { expect, it } from 'vitest';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { review } from '../../../../scripts/plan/review.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { healthyView } from '../fakes.js';
import { deployed, planOf, type World } from './worlds.js';

const plain = { schedule: '02:00', days: 14, waiting: 3072 };
const sealedFor = (...recipients: string[]) => ({ ...plain, recipients });
const s3 = { bucket: 'backups', endpoint: 'store.example.org', region: 'r', path: '/' };

function judged(before: World['backup'], after: World['backup']) {
  const world = (backup: World['backup']) => ({ ...deployed, ...(backup && { backup }) });
  return review({
    ...{ prefix: 'pgraft', firstUnfinished: false, shrinkBelowMajority: false, others: [], obstacles: [], remarks: [] },
    changes: changesOf('pgraft', readPlan(planOf(world(before), world(after)))),
    situation: { kind: 'live', view: healthyView(3) },
  });
}

it.each([
  ['a new recipient', sealedFor('age1a'), sealedFor('age1a', 'age1b'), /gains age1b\. .* all data.* passwords.* CA/],
  ['the first recipient', plain, sealedFor('age1a'), /gains age1a\./],
  ['a removed one', sealedFor('age1a', 'age1b'), sealedFor('age1a'), /loses age1b, so a new .* stay readable/],
  ['the removal of the last', sealedFor('age1a'), plain, /loses age1a.* new archive has no durable copy/],
  ['turning backups on without one', undefined, plain, /new archive has no durable copy/],
  ['another store without one', plain, { ...plain, s3 }, /new archive has no durable copy/],
  ['turning them off without one', plain, undefined, /existing backups has no durable copy/],
])('%s is Careful, and not refused', (_, before, after, said) => {
  const { level, outcome, cares } = judged(before, after);
  expect({ level, outcome }).toEqual({ level: 'careful', outcome: 'succeeds' });
  expect(cares.join(' ')).toMatch(said);
});

it('unchanged recipients are Safe', () => {
  expect(judged(sealedFor('age1a'), { ...sealedFor('age1a'), days: 30 })).toMatchObject({ level: 'safe', cares: [] });
});

it('turning sealed backups off removes no recipient and no key', () => {
  expect(judged(sealedFor('age1a'), undefined).cares).toEqual([expect.stringContaining('to off')]);
});
