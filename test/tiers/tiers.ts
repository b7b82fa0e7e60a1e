/** What `.ci/run` tests. A file that is in no suite and not quick is an acceptance test, so a new one cannot be forgotten. */
import { inside, matching, testFiles } from './files.js';
import { suiteFiles } from './suites/table.js';

/** What `npm test` runs. It needs neither Go nor the history of git. */
const quick = ['unit', 'stack', 'extension/core', 'cluster/lifecycle'];

/** The slowest of those. They are acceptance tests, so that `npm test` stays at a few minutes. */
const slow = [
  ...inside('unit', 'node/sweeps scripts/sweeps pooler/pgraft-pooler setup/build support/changed'),
  ...inside('unit/node', 'checksums clone data-directory heartbeat last-resort reinit rejoin tls'),
  ...inside('unit/scripts/operations', 'cutover sites/takeover upgrade/upgrade'),
  ...inside('extension/core', 'codec policy_links snapshot'),
  ...inside('stack', 'hosts-review installed-app plan surface'),
];

export function quickFiles(): string[] {
  const elsewhere = new Set([...matching(slow), ...suiteFiles()]);
  return matching(quick).filter((file) => !elsewhere.has(file));
}

export function acceptanceFiles(): string[] {
  const elsewhere = new Set([...quickFiles(), ...suiteFiles()]);
  return testFiles.filter((file) => !elsewhere.has(file));
}
