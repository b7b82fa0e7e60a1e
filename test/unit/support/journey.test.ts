import { describe, expect, it } from 'vitest';
import { commands } from '../../../base/commands.mjs';
import { steps } from '../../cluster/journey/steps.js';
import { gateFiles } from '../../tiers/tiers.js';

describe('the journey', () => {
  it('runs every command on a cluster, in .ci/run', () => {
    expect(gateFiles()).toContain('cluster/journey/journey.test.ts');
    const tried = new Set(steps.flatMap((step) => step.commands));
    // init works on no cluster, and provision needs machines with systemd, which the suite `machines` has
    expect([...tried, 'init', 'provision'].sort()).toEqual(Object.keys(commands).sort());
  });

  it('keeps one cluster: each step needs what the one before it leaves', () => {
    const left = steps.map(({ needs, leaves = needs }) => leaves);
    expect([...steps.map(({ needs }) => needs), 'nothing']).toEqual(['nothing', ...left]);
  });
});
