import fc from 'fast-check';
import { expect, it } from 'vitest';
import { seed } from '../../support/seed.js';
import { mustRun } from '../../support/shell.js';

it('the seed is a constant unless one is chosen', async () => {
  const module = JSON.stringify(new URL('../../support/seed.ts', import.meta.url));
  const args = ['--import', 'tsx', '--input-type=module', '--eval', `console.log((await import(${module})).seed)`];
  expect((await mustRun(process.execPath, args, { env: {} })).stdout).toBe('1144564916\n');
});

it("a property draws its values from the run's seed", () => {
  expect(fc.check(fc.property(fc.nat(), () => true)).seed).toBe(seed);
});
