import { describe, expect, it } from 'vitest';
import { whyStop } from '../../../../scripts/plan/gate.js';
import { fromStateAlone } from '../../../../scripts/plan/limits.js';
import type { Review } from '../../../../scripts/plan/review.js';

const reviewed = (level: Review['level'], outcome: Review['outcome'] = 'succeeds') =>
  ({ cluster: 'shop', level, outcome, verdict: 'as planned', edits: [], cares: [], unknown: [] }) as unknown as Review;
const noEdits = { made: [], unrecorded: [], lacking: [] };

describe('the command deploy', () => {
  it.each([
    ['none', 'succeeds', false, undefined],
    ['safe', 'succeeds', false, undefined],
    ['careful', 'unknown', false, undefined],
    ['careful', 'refused', false, 1],
    ['dangerous', 'succeeds', false, 3],
    ['dangerous', 'succeeds', true, undefined],
    ['dangerous', 'refused', false, 3],
    ['dangerous', 'refused', true, 1],
  ] as const)('after %s and %s, allowed %s, stops with %s', (level, outcome, allowed, status) => {
    expect(whyStop([reviewed('safe'), reviewed(level, outcome)], allowed)?.status).toBe(status);
  });

  it('names the flag only where it helps', () => {
    expect(whyStop([reviewed('dangerous')], false)?.message).toContain('--allow-dangerous');
    expect(whyStop([reviewed('dangerous', 'refused')], false)?.message).not.toContain('--allow-dangerous');
  });
});

describe('a review from the state alone', () => {
  it.each([
    ['none', 'none'],
    ['safe', 'careful'],
    ['careful', 'careful'],
    ['dangerous', 'dangerous'],
  ] as const)('turns %s into %s, promises no success, and says why', (level, becomes) => {
    const limited = fromStateAlone(reviewed(level), noEdits);
    expect(limited).toMatchObject({ level: becomes, outcome: 'unknown', stateOnly: true });
  });

  it('keeps a refusal that the code shows', () => {
    expect(fromStateAlone(reviewed('dangerous', 'refused'), noEdits).outcome).toBe('refused');
  });
});
