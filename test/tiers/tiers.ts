/**
 * Which test runs when. A file that is named nowhere here is an acceptance test, so that a new one cannot be forgotten.
 * Patterns are relative to test/, and match a file without its ending, or a directory.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Depth } from '../support/depth.js';

/** What `npm test` runs. It needs neither Go nor the history of git. */
const quick = ['unit', 'stack', 'extension/core', 'cluster/lifecycle'];

/** The slowest of those. They are acceptance tests, so that `npm test` stays at a few minutes. */
const slow = [
  ...inside('unit', 'node/sweeps scripts/sweeps pooler/pgraft-pooler setup/build support/changed'),
  ...inside('unit/node', 'checksums clone data-directory heartbeat last-resort reinit rejoin tls'),
  ...inside('unit/scripts/operations', 'cutover sites/takeover upgrade/upgrade'),
  ...inside('extension/core', 'codec policy_links snapshot'),
  ...inside('stack', 'hosts-review installed-app plan released-wordings surface'),
];

type Content =
  /** Too long for `.ci/run` at any depth. */
  | { readonly long: readonly string[] }
  /** Also in another tier or part: there at the small depth, or with another version of PostgreSQL. */
  | { readonly deeper: readonly string[] }
  /** The arguments of `npm run`. It gets `--seed` too. */
  | { readonly script: Readonly<Record<Depth, string>> };

export type NightlyPart = Content & {
  /** Of PostgreSQL. @default 17 */
  readonly version?: 18;
};

/** Each takes at most an hour on two cores. */
export const nightly: Readonly<Record<string, NightlyPart>> = {
  servers: {
    long: [
      ...inside('extension/node', 'access image lifecycle logs packages refusal rejoin try-settings try-tls umask'),
      'extension/node/damaged-log',
      'extension/node/earlier-libraries',
      ...inside(
        'extension/server',
        'bad-input bare-majority disk-space health held-up logical-slots slot-copies sql-page subscription tls',
      ),
      ...inside(
        'extension/net',
        'absence damage detection dial membership past presence slow-syncs snapshots truncation voter',
      ),
      ...inside('faults', 'held-wal partial-majority past removed-server short-history vacuum worker-slots'),
    ],
  },
  deploys: {
    long: inside(
      'cluster',
      'adopt alerts broken-bootstrap changes cpus hooks interruption protection-own-app refusals settings-in-force shared-cluster tuned-list two-clusters update-postgres user-defaults verdict',
    ),
  },
  usage: {
    long: inside(
      'cluster',
      'bad-input examples first-steps foreign-files hardening package page pooler pooler-logins pooler-page pooler-switchover shared-defaults terminals',
    ),
  },
  'pooler-differential': { long: ['cluster/pooler-differential'] },
  'shown-output': { long: ['cluster/shown-output'] },
  patching: { long: ['cluster/patching'] },
  'ordinary-work': { long: ['cluster/ordinary-work'] },
  heartbeat: { long: ['cluster/heartbeat', 'hosts/heartbeat'] },
  'package-files': { long: ['cluster/package-file'] },
  identity: { long: inside('cluster', 'identity protection') },
  clients: { long: ['cluster/clients', 'cluster/tls', 'extension/pooler/kept-connections'] },
  team: {
    long: [
      'cluster/archive-keys',
      'cluster/marker',
      'cluster/recipients',
      'cluster/repair',
      'cluster/team-secrets',
      'cluster/stale-folder',
      'cluster/app',
      'hosts/from-ci',
      'cluster/quiet-deploy',
    ],
  },
  slots: { long: ['cluster/slots', 'extension/server/consumer-limit'] },
  consumers: { long: ['faults/consumers'] },
  roles: {
    long: [
      ...inside(
        'extension/server',
        'catalog-exceptions catalog-extensions catalog-jobs catalog-packages catalog-partitions',
      ),
      'cluster/roles',
      'cluster/client-certificates',
      'cluster/role-sessions',
      'extension/server/verify-readers',
      'extension/server/verify-rights',
    ],
  },
  access: { long: ['cluster/access', 'hosts/access'] },
  'move-in': { long: ['cluster/move-in', 'extension/restore/one-database'] },
  'lived-in': { long: ['cluster/lived-in'] },
  operations: {
    long: inside('faults', 'hardship new-voter operations running-cluster slow-replay spoilt-files verification'),
  },
  migrations: { long: ['extension/server/migrations', 'faults/migrations'] },
  backups: {
    long: [
      'cluster/backups',
      'cluster/disaster',
      'cluster/harmless-copy',
      'cluster/last-wal',
      'cluster/lost-archive',
      'cluster/restore-database',
      'extension/restore/bundles',
      'extension/restore/many-tables',
      'faults/backups',
    ],
  },
  upgrade: {
    long: [
      ...inside(
        'cluster',
        'former-program upgrade-aged upgrade-bundled upgrade-coded upgrade-construct upgrade-declared upgrade-exporter upgrade-hints upgrade-pool upgrade-versioned',
      ),
      'extension/node/pg-upgrade',
      'extension/restore/released',
      'faults/mixed-versions',
    ],
  },
  'upgrade-whole': { long: ['cluster/upgrade-whole'] },
  'interrupted-deploys': { long: ['faults/interruption/campaign'] },
  'interrupted-operations': { long: inside('faults/interruption', 'at-once operations docker-operations') },
  'dead-runner': { long: ['cluster/dead-runner', 'faults/mixed-pause'] },
  'cancelled-jobs': { long: ['cluster/cancelled'] },
  'cancelled-on-hosts': { long: ['hosts/cancelled'] },
  'docker-away': { long: ['faults/interruption/docker'] },
  'killed-deploys': { long: ['faults/kills'] },
  damage: { long: inside('faults', 'damage standby') },
  wal: {
    long: inside('faults', 'archive-backlog archive-faults archive-promotions cut-record damaged-wal stalls way-back'),
  },
  disk: { long: ['faults/disk'] },
  overload: { long: ['faults/overload'] },
  'moving-votes': { long: ['faults/moving-vote'] },
  'second-failovers': { long: ['faults/second-failover'] },
  hangs: { long: ['faults/hung-processes'] },
  hosts: { long: inside('hosts', 'encryption move operate restore-database returned rig roles upgrade') },
  'preferred-primary': { long: ['extension/server/preferred-primary', 'cluster/preferred-primary'] },
  'report-replica': { long: ['extension/server/report-replica', 'cluster/report-replica'] },
  zones: { long: ['hosts/zones'] },
  registry: { long: ['hosts/registry'] },
  sites: { long: [...inside('cluster/sites', 'delayed every-command failovers interrupted'), 'hosts/promotion'] },
  'site-faults': { long: inside('cluster/sites', 'changed-source second-faults undo') },
  'last-copy': { long: ['cluster/sites/last-copy'] },
  'site-routine': { long: inside('cluster/sites', 'restarts routine') },
  fences: { long: ['cluster/sites/fence', 'hosts/fence'] },
  'site-moves': { long: ['cluster/sites/move'] },
  machines: { long: ['hosts/systemd'] },
  drill: { long: ['cluster/drill', 'hosts/drill'] },
  company: { long: ['hosts/company'] },
  'dead-machines': { long: ['hosts/dead-machines'] },
  'broken-links': { long: ['faults/broken-links'] },
  large: { long: ['faults/large'] },
  provider: { long: ['provider'] },
  'crash-steps': { deeper: ['unit/node/sweeps'] },
  repeats: { long: ['faults/membership', 'faults/strangers', 'extension/restore/damage'] },
  variants: { long: ['extension/server/three-servers'] },
  'full-depth': { deeper: ['faults/losses', 'extension/schedules', 'hosts/lifecycle', 'cluster/upgrade'] },
  properties: { deeper: inside('unit', 'cluster scripts/verify scripts/operations/backups/recovery-target') },
  review: { long: ['cluster/review'] },
  rights: { deeper: ['extension/server/rights'] },
  walk: { long: ['cluster/walk'] },
  'random-faults': campaign('--backups'),
  'three-servers': campaign('--servers 3 --backups'),
  'five-servers': campaign('--servers 5 --backups --slot'),
  promotions: campaign('--mix failovers --servers 3 --backups'),
  'power-cuts': campaign('--mix power --backups'),
  'full-disks': campaign('--mix full-disks --servers 3 --backups'),
  'five-hosts': campaign('--mix hosts --servers 5'),
  'postgres-18': { version: 18, long: ['cluster/postgres-18', ...inside('extension/node', 'regression versions')] },
  'major-upgrade': {
    version: 18,
    long: [...inside('cluster/major-upgrade', 'deploy refusals standby-cluster'), 'hosts/major-upgrade'],
  },
  'major-upgrade-faults': { version: 18, long: ['cluster/major-upgrade/faults'] },
  'lived-in-18': { version: 18, long: ['cluster/major-upgrade/lived-in'] },
  'servers-18': {
    version: 18,
    deeper: [
      ...inside('extension/node', 'access image lifecycle position refusal rejoin try-settings try-tls'),
      ...inside(
        'extension/server',
        'alone archive bad-input bare-majority catalog consumer-limit consumers growth guards',
      ),
      ...inside(
        'extension/server',
        'health held-up lease logical-slots raised-limits replay rules settings slot-copies',
      ),
      ...inside('extension/server', 'migrations subscription switchover three-servers tls'),
    ],
  },
  'faults-18': {
    version: 18,
    deeper: [
      'extension/restore/damage',
      ...inside('faults', 'answers archive-promotions cut-record failover hung-processes linked-wal losses'),
      ...inside('faults', 'new-primary slow-replay standby unreplayed-wal verification way-back'),
    ],
  },
  'sites-18': { version: 18, deeper: inside('cluster/sites', 'delayed interrupted') },
  'five-servers-18': { version: 18, ...campaign('--servers 5 --backups --slot') },
  mutants: {
    script: {
      small: 'test:faults -- --mutant linked-wal --rounds 1',
      full: 'test:faults -- --mutant linked-wal unreplayed-wal no-sync --minutes 15',
    },
  },
  'bulk-kills': {
    script: {
      small: 'test:faults -- --kills 2 --rate 20 --gigabytes 0.1',
      full: 'test:faults -- --kills 30 --rate 65',
    },
  },
  fuzz: { script: { small: 'fuzz -- --iterations 1000', full: 'fuzz -- --iterations 100000 --minutes 20' } },
};

function campaign(options: string): NightlyPart {
  return { script: { small: `test:faults -- --minutes 1 ${options}`, full: `test:faults -- --minutes 45 ${options}` } };
}

const ending = /(\.test\.ts|_test\.c)$/;

/** Every test file, relative to test/. A test program of the core is a file of its own. */
export const testFiles = readdirSync(join(import.meta.dirname, '..'), { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.test.ts') || /^extension\/core\/[^/]+_test\.c$/.test(file))
  .sort();

/** @throws Error when a pattern matches nothing: its tests were moved, and would silently change their tier */
export function matching(patterns: readonly string[]): string[] {
  return patterns.flatMap((pattern) => {
    const files = testFiles.filter((file) => file.replace(ending, '') === pattern || file.startsWith(`${pattern}/`));
    if (files.length === 0) throw new Error(`no test file matches test/${pattern}; correct it in test/tiers/`);
    return files;
  });
}

export function quickFiles(): string[] {
  const left = matching(slow);
  return matching(quick).filter((file) => !left.includes(file));
}

export function acceptanceFiles(): string[] {
  const long = Object.values(nightly).flatMap((part) => ('long' in part ? matching(part.long) : []));
  const elsewhere = new Set([...quickFiles(), ...long]);
  return testFiles.filter((file) => !elsewhere.has(file));
}

export function filesOf(part: NightlyPart): string[] {
  if ('script' in part) return [];
  return matching('long' in part ? part.long : part.deeper);
}

/** @param names separated by spaces */
export function inside(directory: string, names: string): string[] {
  return names.split(' ').map((name) => `${directory}/${name}`);
}
