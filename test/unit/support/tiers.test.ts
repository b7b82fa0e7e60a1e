import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import { lastRelease, releasedCommits } from '../../support/releases.js';
import { inside, matching, testFiles } from '../../tiers/files.js';
import { nightly, suiteFiles, suites } from '../../tiers/suites/table.js';
import { gateFiles, quickFiles } from '../../tiers/tiers.js';
import { importedBy } from './imported.js';

const tests = join(import.meta.dirname, '..', '..');
const page = readFileSync(join(tests, '..', 'docs', 'internals', 'testing.md'), 'utf8');

describe('the tiers', () => {
  it('have every test file once', () => {
    expect([...gateFiles(), ...suiteFiles()].sort()).toEqual(testFiles);
    expect(testFiles).toEqual(expect.arrayContaining(['unit/support/tiers.test.ts', 'extension/core/policy_test.c']));
  });

  it('run nightly whatever has a full depth', () => {
    const deep = testFiles.filter(
      (file) => !file.startsWith('unit/support/') && importedBy(file).has('support/depth.ts'),
    );
    expect(deep).toContain('unit/node/sweeps/loss.test.ts');
    const files = nightly.flatMap((row) => ('tests' in row && row.version === undefined ? matching(row.tests) : []));
    expect([...files, ...suiteFiles()]).toEqual(expect.arrayContaining(deep));
  });

  it('keep the tests of lost writes, logins, the last release and the embedded provider in .ci/run', () => {
    const kept = [...inside('faults', 'failover linked-wal losses unreplayed-wal'), 'hosts/lifecycle'];
    expect(gateFiles()).toEqual(expect.arrayContaining(matching([...kept, 'cluster/journey', 'provider/terraform'])));
  });

  it('leave the sweeps of the unit tests to .ci/run', () => {
    expect(gateFiles()).toEqual(expect.arrayContaining(matching(['unit/node/sweeps'])));
    expect(quickFiles().filter((file) => file.includes('/sweeps/'))).toEqual([]);
  });

  it('refuse a pattern that matches no file', () => {
    expect(() => matching(['cluster/upgr'])).toThrow('no test file matches test/cluster/upgr');
  });
});

describe('the release suites', () => {
  it('have names that no other row of the nightly run has', () => {
    const names = nightly.map(({ name }) => name);
    expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([]);
  });

  it('take over a cluster of every release', () => {
    const takeOvers = suiteFiles()
      .filter((file) => importedBy(file).has('support/taken-over.ts'))
      .map((file) => readFileSync(join(tests, file), 'utf8'));
    const isTakenOver = (commit: string) =>
      takeOvers.some((text) => new RegExp(`(const released = |testTakeOver\\()'${commit}'`).test(text));
    expect(releasedCommits.filter((commit) => !isTakenOver(commit))).toEqual([]);
  });

  it('know the last release whose surface is frozen', () => {
    const frozen = readdirSync(join(tests, 'surface', 'released'))
      .map((file) => file.replace(/\.txt$/, ''))
      .filter((release) => release.includes('.') && release !== manifest.version)
      .sort(new Intl.Collator('en', { numeric: true }).compare);
    expect(frozen.at(-1), 'add the release to test/support/releases.ts').toBe(lastRelease.version);
  });

  it('are each in the page on testing', () => {
    expect(suites.filter(({ name }) => !page.includes(`| \`${name}\` `))).toEqual([]);
  });
});
