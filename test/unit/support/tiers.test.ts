import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import { suiteFiles, suites } from '../../tiers/suites/table.js';
import { acceptanceFiles, filesOf, inside, matching, nightly, quickFiles, testFiles } from '../../tiers/tiers.js';
import { importedBy } from './imported.js';

const tests = join(import.meta.dirname, '..', '..');
const parts = Object.values(nightly);
const page = readFileSync(join(tests, '..', 'docs', 'internals', 'testing.md'), 'utf8');
/** The commits of the releases that are frozen under their version, and have no tag. */
const untagged: Readonly<Record<string, string>> = { '0.2.0': 'f393f428', '0.3.0': '22943620', '0.4.0': '242d6835' };

describe('the tiers', () => {
  it('have every test file once', () => {
    const long = parts.filter((part) => 'long' in part).flatMap(filesOf);
    expect([...quickFiles(), ...acceptanceFiles(), ...long].sort()).toEqual(testFiles);
    expect(testFiles).toEqual(expect.arrayContaining(['unit/support/tiers.test.ts', 'extension/core/policy_test.c']));
  });

  it('run nightly whatever has a full depth', () => {
    const deep = testFiles.filter(
      (file) => !file.startsWith('unit/support/') && importedBy(file).has('support/depth.ts'),
    );
    expect(deep).toContain('unit/node/sweeps/loss.test.ts');
    expect(parts.flatMap(filesOf)).toEqual(expect.arrayContaining(deep));
  });

  it('keep the tests of lost writes, logins and released versions in .ci/run', () => {
    const kept = [...inside('faults', 'failover linked-wal losses unreplayed-wal'), 'hosts/lifecycle'];
    const released = inside('cluster', 'journey upgrade upgrade-damaged');
    expect(acceptanceFiles()).toEqual(expect.arrayContaining(matching([...kept, ...released])));
  });

  it('leave the sweeps of the unit tests to .ci/run', () => {
    expect(acceptanceFiles()).toEqual(expect.arrayContaining(matching(['unit/node/sweeps'])));
  });

  it('refuse a pattern that matches no file', () => {
    expect(() => matching(['cluster/upgr'])).toThrow('no test file matches test/cluster/upgr');
  });
});

describe('the release suites', () => {
  it('repeat no file of .ci/run or of each other', () => {
    const files = [...quickFiles(), ...acceptanceFiles(), ...suiteFiles()];
    expect(files.filter((file, index) => files.indexOf(file) !== index)).toEqual([]);
  });

  it.each(suites)('run the files of $name on the version of PostgreSQL that they are written for', (suite) => {
    const written = parts.filter((part) => 'long' in part && part.version === suite.version).flatMap(filesOf);
    expect(matching(suite.tests).filter((file) => !written.includes(file))).toEqual([]);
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
    expect(suites.filter(({ name }) => !page.includes(`- \`${name}\` (`))).toEqual([]);
  });
});
