/** What `.ci/run` tests: every file that is in no suite, so that a new one cannot be forgotten. */
import { inside, matching, testFiles } from './files.js';
import { suiteFiles } from './suites/table.js';

/** What `npm test` runs. It needs neither Go nor the history of git. */
const quick = ['unit', 'stack', 'extension/core', 'cluster/lifecycle'];

/** The slowest of those. Only `.ci/run` has them, so that `npm test` stays at a few minutes. */
const slow = [
  ...inside('unit', 'node/sweeps scripts/sweeps pooler/pgraft-pooler setup/build support/changed'),
  ...inside('unit/node', 'checksums clone data-directory heartbeat last-resort reinit rejoin tls'),
  ...inside('unit/scripts/operations', 'cutover sites/takeover upgrade/upgrade'),
  ...inside('extension/core', 'codec policy_links snapshot'),
  ...inside('stack', 'hosts-review installed-app plan surface'),
];

/** All files of `.ci/run`. */
export function gateFiles(): string[] {
  const ofSuites = new Set(suiteFiles());
  return testFiles.filter((file) => !ofSuites.has(file));
}

/** Those that `npm test` runs too. */
export function quickFiles(): string[] {
  const [named, left] = [new Set(matching(quick)), new Set(matching(slow))];
  return gateFiles().filter((file) => named.has(file) && !left.has(file));
}
