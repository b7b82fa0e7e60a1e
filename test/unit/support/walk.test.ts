/** The walk is worth only what it deals. */
import { describe, expect, it } from 'vitest';
import { settingNames } from '../../../cluster/settings/schema.js';
import { projectDirectory } from '../../../scripts/lib/paths.js';
import { allPairs, Dealer } from '../../cluster/walk/deal.js';
import { features } from '../../cluster/walk/features.js';
import { after, nothing, operationNames, parseSteps, stepText, type Step } from '../../cluster/walk/model.js';
import { mutants, mutated } from '../../cluster/walk/mutants.js';

function deal(dealer: Dealer, count: number): Step[] {
  return Array.from({ length: count }, () => {
    const step = dealer.next();
    dealer.note(step);
    return step;
  });
}

function textOf(steps: readonly Step[]): string {
  return steps.map((step, index) => stepText(step, steps.slice(0, index).reduce(after, nothing))).join(' ');
}

describe('the steps of a walk', () => {
  it('are the same for a seed, and not those of another', () => {
    expect(deal(new Dealer(1), 6)).toEqual(deal(new Dealer(1), 6));
    expect(deal(new Dealer(1), 6)).not.toEqual(deal(new Dealer(2), 6));
  });

  it('come to every operation and every kind of folder, and their text is read back', () => {
    const dealer = new Dealer(1);
    const steps = deal(dealer, 90);
    expect(operationNames.filter((name) => !steps.some(({ operation }) => operation === name))).toEqual([]);
    expect(steps.map(({ folder }) => folder)).toEqual(expect.arrayContaining([0, 1, 'missing']));
    expect([...dealer.tried].filter((pair) => !allPairs.includes(pair))).toEqual([]);
    expect(parseSteps(textOf(steps))).toEqual(steps);
  });

  it('prefer the pairs that earlier walks have not tried', () => {
    const first = new Dealer(1);
    deal(first, 20);
    const added = (dealer: Dealer) => {
      deal(dealer, 20);
      return [...dealer.tried].filter((pair) => !first.tried.has(pair)).length;
    };
    expect(added(new Dealer(2, first.tried))).toBeGreaterThan(added(new Dealer(2)));
  });

  it.each([1, 2, 3])('go straight to their aim, with seed %i', (seed) => {
    const dealer = new Dealer(seed, new Set(), ['tls', 'certificate', 'promote']);
    deal(dealer, 4);
    expect(dealer.tried).toContain('certificate promote');
  });

  it.each([
    ['deploy,+tls@missing', 'first-deploy comes first'],
    ['first-deploy@missing promote@0', 'not possible with no feature'],
    ['first-deploy@missing deploy,-tls@0', 'not possible'],
    ['first-deploy,+ssl@missing', 'the features are'],
    ['first-deploy@missing look@1', 'no such folder'],
  ])('are refused as %s', (text, reason) => {
    expect(() => parseSteps(text)).toThrow(reason);
  });
});

it('the walk edits every setting, or has a reason not to', () => {
  const others = {
    ofOperations: ['dropDatabases', 'standbyOf', 'shrinkBelowMajority', 'postgresRelease'],
    fixed: ['prefix', 'raftPort', 'dockerProvider'],
    // the lived-in database needs its packages, and the store is on the cluster's network
    needed: ['packages', 'subnet'],
    ofOtherTests: ['hosts', 'firewall', 'postgresVersion', 'maxUpgradePause', 'upgradeWithoutBackup'],
  };
  const edited = Object.values(features).map(({ setting }) => setting.split('.')[0]);
  expect(new Set([...edited, ...Object.values(others).flat()])).toEqual(new Set(settingNames));
});

it.each(Object.entries(mutants))('the fault %s can be planted', (_, mutant) => {
  expect(mutated(mutant, projectDirectory)).toContain(mutant.to);
});
