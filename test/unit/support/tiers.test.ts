import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import { inside, matching, testFiles } from '../../tiers/files.js';
import { nightly, suiteFiles, suites } from '../../tiers/suites/table.js';
import { acceptanceFiles, quickFiles } from '../../tiers/tiers.js';
import { importedBy } from './imported.js';

const tests = join(import.meta.dirname, '..', '..');
const page = readFileSync(join(tests, '..', 'docs', 'internals', 'testing.md'), 'utf8');
/** The commits of the releases that are frozen under their version, and have no tag. */
const untagged: Readonly<Record<string, string>> = { '0.2.0': 'f393f428', '0.3.0': '22943620', '0.4.0': '242d6835' };

describe('the tiers', () => {
  it('have every test file once', () => {
    expect([...quickFiles(), ...acceptanceFiles(), ...suiteFiles()].sort()).toEqual(testFiles);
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
    expect(acceptanceFiles()).toEqual(
      expect.arrayContaining(matching([...kept, 'cluster/journey', 'provider/terraform'])),
    );
  });

  it('leave the sweeps of the unit tests to .ci/run', () => {
    expect(acceptanceFiles()).toEqual(expect.arrayContaining(matching(['unit/node/sweeps'])));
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

  it('take over a cluster of every earlier release, together with .ci/run', () => {
    const releases = readdirSync(join(tests, 'surface', 'released'))
      .map((file) => file.replace(/\.txt$/, ''))
      .filter((release) => release !== manifest.version);
    expect(releases).toEqual(expect.arrayContaining(Object.keys(untagged)));
    const takeOvers = [...acceptanceFiles(), ...suiteFiles()]
      .filter((file) => importedBy(file).has('support/taken-over.ts'))
      .map((file) => readFileSync(join(tests, file), 'utf8'));
    const isTakenOver = (release: string) => {
      const revision = untagged[release] ?? `v?${release}`;
      return takeOvers.some((text) => new RegExp(`(const released = |testTakeOver\\()'${revision}'`).test(text));
    };
    expect(releases.filter((release) => !isTakenOver(release))).toEqual([]);
  });

  it('are each in the page on testing', () => {
    expect(suites.filter(({ name }) => !page.includes(`| \`${name}\` `))).toEqual([]);
  });
});
