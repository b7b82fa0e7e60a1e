import { describe, expect, it } from 'vitest';
import { commands } from '../../../base/commands.mjs';
import { steps, stepsToSecondSite } from '../../cluster/journey/steps.js';
import { suiteFiles } from '../../tiers/suites/table.js';
import { gateFiles } from '../../tiers/tiers.js';

const ofTwoSites = ['promote', 'follow'];

describe('the journey', () => {
  it('runs every command of one site on a cluster, in .ci/run', () => {
    expect(gateFiles()).toContain('cluster/journey/journey.test.ts');
    const tried = new Set(steps.flatMap((step) => step.commands));
    // init works on no cluster, and provision needs machines with systemd, which the suite `machines` has
    expect([...tried, 'init', 'provision', ...ofTwoSites].sort()).toEqual(Object.keys(commands).sort());
  });

  it('runs the commands of two sites in a release suite', () => {
    expect(suiteFiles()).toContain('cluster/sites/journey.test.ts');
    expect(stepsToSecondSite.flatMap((step) => step.commands)).toEqual(expect.arrayContaining(ofTwoSites));
  });

  it.each([
    ['at one site', steps],
    ['to a second site', stepsToSecondSite],
  ])('%s keeps one cluster: each step needs what the one before it leaves', (_, taken) => {
    const left = taken.map(({ needs, leaves = needs }) => leaves);
    expect([...taken.map(({ needs }) => needs), 'nothing']).toEqual(['nothing', ...left]);
  });
});
