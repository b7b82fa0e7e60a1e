import { expect, it } from 'vitest';
import { firstPosition, whyStartOver, type Progress } from '../../../../scripts/verify/progress.js';

const saved: Progress = {
  format: 1,
  term: 4,
  began: '2026-01-02T00:00:00.000Z',
  savedAt: '2026-01-02T12:00:00.000Z',
  runs: 1,
  follows: '2026-01-01T00:00:00.000Z',
  data: { one: 'a', two: 'b' },
  share: 0.5,
  position: firstPosition(),
  findings: [],
  gaps: [],
  limits: [],
};

it.each([
  [{}, undefined],
  [{ data: { one: 'a' } }, undefined],
  [{ term: 5 }, 'there was an election since'],
  [{ data: { one: 'a', two: 'c' } }, 'the data of two was replaced since'],
  [{ data: { ...saved.data, three: 'c' } }, 'three did not take part in all of it'],
  [{ follows: '2026-01-03T00:00:00.000Z' }, 'another verification has ended since'],
  [{ follows: undefined }, 'the last result could not be read'],
])('a stopped verification, after the change %j, starts over because: %s', (change, why) => {
  expect(whyStartOver(saved, { ...saved, ...change }, Date.parse('2026-01-03T11:00:00Z'))).toBe(why);
});

it('a verification that was stopped more than a day ago starts over', () => {
  expect(whyStartOver(saved, saved, Date.parse('2026-01-03T13:00:00Z'))).toBe('it was stopped more than a day ago');
});
