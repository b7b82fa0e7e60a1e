import { describe, expect, it } from 'vitest';
import { ours, runVitest } from './child-vitest.js';

/** Runs a real Vitest on one test that passes and on `tests`. */
async function tallied(tests: string, env: Readonly<Record<string, string>> = {}) {
  const config = `import { Tally } from ${ours('tiers/tally.ts')};
    export default { test: { globals: true, reporters: [new Tally()] } };`;
  const files = { 'vitest.config.mjs': config, 'one.test.mjs': `test('passes', () => {});\n${tests}` };
  const ended = await runVitest(files, { PGRAFT_TEST_TALLY: 'tally', PGRAFT_TEST_SEED: '7', ...env });
  return { ...ended, counts: () => ended.read('tally') };
}

describe('the last line of a run', () => {
  it('gives the counts, the depth and the seed', async () => {
    const { status, stdout, counts } = await tallied('', { PGRAFT_TEST_DEPTH: 'full' });
    expect(stdout).toBe('1 passed, 0 failed, 0 skipped, 0 retried; PGRAFT_TEST_DEPTH=full PGRAFT_TEST_SEED=7\n');
    expect([status, counts()]).toEqual([0, '1 0\n']);
  });

  it.each([
    ['retried', "let tries = 0;\ntest('other', { retry: 1 }, () => { expect(++tries).toBe(2); });"],
    ['skipped', "test.skip('other', () => {});"],
  ])('fails the run for a test that was %s', async (verdict, test) => {
    const { status, output, counts } = await tallied(test);
    expect(output).toContain(`${verdict}: one.test.mjs > other`);
    expect([status, counts()]).toEqual([1, '1 1\n']);
  });

  it.each([
    ['PGRAFT_TEST_DEPTH', 'deep', 'PGRAFT_TEST_DEPTH is "deep", which is no depth; make it small or full'],
    ['PGRAFT_TEST_SEED', '-1', 'PGRAFT_TEST_SEED is "-1"; make it a whole number from 0'],
  ])('is an error for %s=%s', async (name, value, error) => {
    const { status, output } = await tallied('', { [name]: value });
    expect(output).toContain(error);
    expect(status).toBe(1);
  });
});
