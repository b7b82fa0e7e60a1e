import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { acceptanceFiles, filesOf, matching, nightly, quickFiles, testFiles } from '../../tiers/tiers.js';

const tests = join(import.meta.dirname, '..', '..');
const parts = Object.values(nightly);

/** Whether this file, or a module of the tests that it imports, reads the depth. */
function hasDepth(path: string, seen = new Set<string>()): boolean {
  if (path === join(tests, 'support', 'depth.ts')) return true;
  if (seen.has(path) || !path.startsWith(tests)) return false;
  seen.add(path);
  const imported = [...readFileSync(path, 'utf8').matchAll(/^(?:import (?!type )[^;]+|\}) from '(\.[^']+)\.js';$/gm)];
  return imported.some(([, name = '']) => hasDepth(join(dirname(path), `${name}.ts`), seen));
}

describe('the tiers', () => {
  it('have every test file once', () => {
    const long = parts.filter((part) => 'long' in part).flatMap(filesOf);
    expect([...quickFiles(), ...acceptanceFiles(), ...long].sort()).toEqual(testFiles);
    expect(testFiles).toEqual(expect.arrayContaining(['unit/support/tiers.test.ts', 'extension/core/policy_test.c']));
  });

  it('run nightly whatever has a full depth', () => {
    const deep = testFiles.filter((file) => !file.startsWith('unit/support/') && hasDepth(join(tests, file)));
    expect(deep).toContain('unit/node/loss.test.ts');
    expect(parts.flatMap(filesOf)).toEqual(expect.arrayContaining(deep));
  });

  it('keep the tests of lost writes, logins and released versions in .ci/run', () => {
    const kept = [
      'faults/linked-wal',
      'faults/unreplayed-wal',
      'faults/failover',
      'cluster/pooler-logins',
      'hosts/lifecycle',
    ];
    const released = ['cluster/upgrade', 'cluster/upgrade-damaged', 'cluster/upgrade-declared'];
    expect(acceptanceFiles()).toEqual(expect.arrayContaining(matching([...kept, ...released])));
  });

  it('refuse a pattern that matches no file', () => {
    expect(() => matching(['cluster/upgr'])).toThrow('no test file matches test/cluster/upgr');
  });

  it('have each nightly part in the page on testing', () => {
    const page = readFileSync(join(tests, '..', 'docs', 'internals', 'testing.md'), 'utf8');
    expect(Object.keys(nightly).filter((name) => !page.includes(`- \`${name}\`: `))).toEqual([]);
  });
});
