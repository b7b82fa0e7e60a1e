/**
 * What a change of a path can break, beyond the tests that import or name the file (users.ts). The first row that
 * matches counts. A path without a row runs everything.
 */
import { inside, matching } from '../files.js';

/** As .ci/run names them. */
export const staticChecks = [
  'format',
  'lint',
  'types',
  'unused code',
  'shellcheck',
  'actionlint',
  'clang-format',
  'gofmt',
  'go vet',
] as const;

export type StaticCheck = (typeof staticChecks)[number];

export interface Part {
  /** Relative to the repository. `*` stands for any text, slashes too. */
  readonly paths: readonly string[];
  readonly checks: readonly StaticCheck[];
  /** Relative to test/: folders, or files without their ending. A module of support stands for the tests that use it. */
  readonly tests?: readonly string[];
  /** Tests that run although they belong to a suite. */
  readonly own?: readonly string[];
  /** Tests that a change here can break too, though seldom alone. They are left to the whole run, and named. */
  readonly left?: readonly string[];
}

export type Row = Part | { readonly paths: readonly string[]; readonly everything: string };

/** They take seconds, and read files of every kind. */
export const always = {
  checks: ['format'],
  tests: ['unit/docs', 'unit/safety-rules', 'unit/support/tiers', 'unit/support/changed'],
} as const;

const typescript = ['lint', 'types', 'unused code'] as const;

const ofImages = matching(inside('unit', 'node pooler exporter'));
/** What any change of the program runs. Some unit tests start it, or read its sources. */
const quick = [...matching(['unit']).filter((file) => !ofImages.includes(file)), 'stack', 'cluster/lifecycle'];
/** They start the launcher or the package, which no import shows. */
const launching = [
  'cluster',
  'hosts',
  'support/cluster-project',
  'faults/scripts-on',
  'faults/verification/run-verify',
];

/** A part of the program with tests of its own. @param tests separated by spaces */
function feature(paths: readonly string[], tests: string): Part {
  return { paths, checks: typescript, tests: [...quick, 'cluster/journey', ...tests.split(' ')], left: launching };
}

export const table: readonly Row[] = [
  { paths: ['images/*'], everything: 'nearly every test runs the images' },
  {
    paths: ['.ci/*', '.github/workflows/checks.yml', '.github/actions/*', 'vitest.config.ts'],
    everything: 'it runs the checks',
  },
  {
    paths: ['package.json', 'package-lock.json', 'tsconfig.json', 'cdktf.json', '.npmrc', '.gitignore'],
    everything: 'it configures the whole project',
  },

  {
    paths: ['*.md', 'docs/*.png', 'docs/*.svg', 'LICENSE', '.prettierignore', '.editorconfig', '.gitattributes'],
    checks: [],
  },
  { paths: ['.github/*'], checks: ['actionlint', 'unused code'] },
  { paths: ['.clang-format'], checks: ['clang-format'] },
  { paths: ['eslint.config.mjs'], checks: typescript, tests: ['unit/scripts/access/lint'] },
  {
    paths: ['examples/*'],
    checks: [...typescript, 'actionlint'],
    tests: [
      'cluster/examples',
      'hosts/from-ci',
      ...inside('stack', 'installed-app state-in-bucket'),
      ...inside('unit/scripts', 'init init-workflow plan/comment'),
    ],
  },
  { paths: ['monitoring/*'], checks: [], tests: ['support/monitoring-files'] },
  { paths: ['machine/pgraft-disk'], checks: ['shellcheck'], tests: ['hosts/systemd/data-disk'] },
  { paths: ['machine/*'], checks: ['shellcheck'], tests: ['hosts/ports-program', 'hosts/firewall'] },
  { paths: ['bench/*'], checks: [...typescript, 'shellcheck'] },
  {
    paths: ['provider/*'],
    checks: ['gofmt', 'go vet'],
    own: ['provider'],
    // the released versions use it
    tests: ['unit/setup', 'stack', ...inside('cluster', 'upgrade upgrade-damaged upgrade-aged')],
  },

  feature(
    ['scripts/status/*', 'scripts/commands/status.ts'],
    'cluster/start cluster/verdict cluster/terminals cluster/clients faults/running-cluster hosts/operate',
  ),
  feature(
    ['scripts/plan/*', 'scripts/commands/plan.ts'],
    'cluster/start cluster/review cluster/refusals cluster/shared-cluster cluster/examples hosts/lifecycle',
  ),
  feature(
    [
      'scripts/operations/import/*',
      'scripts/operations/dump/*',
      'scripts/commands/import.ts',
      'scripts/commands/dump.ts',
    ],
    'cluster/moving cluster/lived-in',
  ),
  feature(['scripts/operations/firewall/*'], 'hosts/lifecycle hosts/operate hosts/company'),
  feature(
    ['scripts/operations/provision/*', 'scripts/commands/provision.ts', 'scripts/access/root-shell.ts'],
    'hosts/systemd',
  ),
  feature(
    ['scripts/migrations/*'],
    'cluster/upgrade cluster/upgrade-damaged cluster/upgrade-hints cluster/upgrade-declared extension/server/verify-readers hosts/upgrade',
  ),
  feature(
    ['scripts/verify/*', 'scripts/commands/verify.ts'],
    'cluster/upgrade-damaged cluster/upgrade-hints extension/server/verify-readers extension/server/verify-rights faults/verification/run-verify',
  ),
  feature(
    [
      'scripts/catalog/*',
      'scripts/operations/passwords/*',
      'scripts/operations/shared/spread-passwords.ts',
      'scripts/commands/rotate-password.ts',
    ],
    'extension/server/catalog extension/server/catalog-exceptions extension/server/catalog-extensions extension/server/catalog-jobs extension/server/catalog-packages extension/server/catalog-partitions extension/server/catalog-rights cluster/pooler-logins cluster/roles cluster/role-sessions cluster/team-secrets cluster/walk cluster/hardening hosts/roles',
  ),
  feature(
    [
      'scripts/operations/tls/*',
      'scripts/operations/shared/send-tls.ts',
      'scripts/operations/backups/stored-authority.ts',
      'scripts/lib/x509.ts',
      'scripts/commands/rotate-tls.ts',
    ],
    'cluster/tls cluster/clients/tls cluster/disaster/tls hosts/lifecycle hosts/encryption',
  ),
  feature(
    [
      'scripts/operations/sites/*',
      'scripts/operations/cutover/*',
      'scripts/commands/follow.ts',
      'scripts/commands/promote.ts',
      'scripts/commands/demote.ts',
    ],
    'cluster/sites hosts/fence hosts/promotion',
  ),
  feature(
    [
      'cluster/deb-file.ts',
      'scripts/lib/decompress.mjs',
      'scripts/operations/machines/package-files.ts',
      'scripts/state/archive-packages.ts',
    ],
    'cluster/package-file',
  ),
  feature(
    [
      'scripts/operations/backups/*',
      'scripts/app/standalone/disaster-recovery.ts',
      'scripts/commands/backup*.ts',
      'scripts/commands/restore.ts',
    ],
    'cluster/backups cluster/disaster cluster/harmless-copy cluster/last-wal cluster/lived-in cluster/lost-archive cluster/moving cluster/recipients cluster/restore-database cluster/restore-extended cluster/walk faults/backups hosts/move hosts/restore-database',
  ),
  {
    paths: [
      ...['scripts/*', 'cluster/*', 'constructs/*', 'base/*', 'setup/*'],
      ...['main.ts', 'index.ts', 'pgraft_cluster.mjs', 'setup.mjs'],
    ],
    checks: typescript,
    tests: [...quick, ...launching],
  },

  { paths: ['test/faults/campaign/checker/*'], checks: ['gofmt', 'go vet'], tests: inside('faults', 'aged history') },
  // Any other file of test/ that is no module also counts as a change of the modules in its folder.
  { paths: ['test/extension/core/*.h'], checks: ['clang-format'], tests: inside('extension', 'net schedules') },
  { paths: ['test/*.c', 'test/*.h'], checks: ['clang-format'] },
  { paths: ['test/*.ts'], checks: typescript },
  { paths: ['test/*'], checks: [...typescript, 'shellcheck'] },
];

export function matches(pattern: string, path: string): boolean {
  const pieces = pattern.split('*').map((piece) => piece.replaceAll(/\W/g, '\\$&'));
  return new RegExp(`^${pieces.join('.*')}$`, 's').test(path);
}

export function rowOf(path: string): Row | undefined {
  return table.find((row) => row.paths.some((pattern) => matches(pattern, path)));
}
