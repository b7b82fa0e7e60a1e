/** The seeded test of a team's checkouts is worth only what it deals. */
import { describe, expect, it } from 'vitest';
import { dealSteps, deck, type Step } from '../../cluster/steps/deal.js';

const seeds = Array.from({ length: 100 }, (_, index) => index);
const sortOf = ({ folder }: Step) => (folder === 'missing' ? folder : folder === 0 ? 'current' : 'old');

describe('the steps of a seed', () => {
  it('are the same each time, and not those of another', () => {
    expect(dealSteps(1, 'full')).toEqual(dealSteps(1, 'full'));
    expect(dealSteps(1, 'full')).not.toEqual(dealSteps(2, 'full'));
  });

  it('are 40 at the full depth, with every kind of step and of folder, and grow before they shrink', () => {
    for (const seed of seeds) {
      const steps = dealSteps(seed, 'full');
      const kinds = steps.map(({ kind }) => kind);
      expect(steps).toHaveLength(40);
      expect(new Set(kinds)).toEqual(new Set(Object.keys(deck)));
      expect(new Set(steps.map(sortOf))).toEqual(new Set(['current', 'missing', 'old']));
      expect(kinds.indexOf('grow')).toBeLessThan(kinds.indexOf('shrink'));
    }
  });

  it('are five at the small depth, with a recovery, and none in a current folder', () => {
    for (const seed of seeds) {
      const steps = dealSteps(seed, 'small');
      expect(steps).toHaveLength(5);
      expect(steps.map(({ kind }) => kind)).toContain('recovery');
      expect(new Set(steps.map(sortOf))).toEqual(new Set(['missing', 'old']));
    }
  });

  it('ask for no folder from before the first deploy', () => {
    const isTooOld = ({ folder }: Step, before: number) => folder !== 'missing' && folder > before;
    for (const seed of seeds) expect(dealSteps(seed, 'full').filter(isTooOld)).toEqual([]);
  });
});
