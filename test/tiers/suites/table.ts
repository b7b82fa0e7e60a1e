/**
 * All tests beyond `.ci/run`. Each file that is not in `.ci/run` belongs to exactly one suite. A release runs the suites
 * at the small depth (.ci/suites). The nightly run has them at the full depth, and adds the repeats and campaigns (.ci/nightly).
 */
import type { Depth } from '../../support/depth.js';
import { inside, matching } from '../files.js';

interface Named {
  readonly name: string;
  /** Of PostgreSQL. @default 17 */
  readonly version?: 18;
}

export interface Suite extends Named {
  /** Patterns of files.ts. */
  readonly tests: readonly string[];
}

interface Campaign extends Named {
  /** The arguments of `npm run`. It gets `--seed` too. */
  readonly script: Readonly<Record<Depth, string>>;
}

export type Row = Suite | Campaign;

/** Each is sized by estimate to at most 50 minutes at the small depth on two idle cores. */
export const suites: readonly Suite[] = [
  {
    name: 'failover',
    tests: [
      ...inside('extension/net', 'absence damage membership past presence slow-syncs snapshots truncation voter'),
      ...inside('extension/node', 'damaged-log lifecycle logs refusal rejoin'),
      ...inside('extension/server', 'bare-majority disk-space health held-up switchover three-servers'),
      ...inside('extension/server', 'consumer-limit logical-slots slot-copies preferred-primary report-replica'),
      ...inside('faults', 'held-wal hung-processes moving-vote partial-majority past removed-server stalls vacuum'),
      'extension/server/migrations',
      'faults/migrations',
    ],
  },
  {
    name: 'storage',
    tests: [
      ...inside('faults', 'cut-record damaged-wal disk short-history standby way-back'),
      ...inside('faults/verification', 'damage valid-pages'),
    ],
  },
  {
    name: 'backups',
    tests: [
      ...inside('cluster', 'backups disaster/construct-s3 disaster/standalone-folder last-wal restore-extended'),
      ...inside('cluster', 'disaster/aged-bucket disaster/seaweedfs harmless-copy recipients restore-database'),
      ...inside('extension/restore', 'bundles damage many-tables one-database'),
      ...inside('faults/backups', 'recovery-files verified-files wal-queue'),
      ...inside('faults', 'archive-backlog archive-faults archive-promotions backups/backups backups/reused-timeline'),
    ],
  },
  {
    name: 'logins',
    tests: [
      ...inside('cluster', 'access client-certificates pooler-logins role-sessions roles team-secrets tls'),
      ...inside(
        'extension/server',
        'catalog-creators catalog-exceptions catalog-extensions catalog-jobs catalog-packages catalog-partitions tls',
      ),
      'cluster/clients/drivers',
      'cluster/pooler-differential',
      'extension/node/access',
      'extension/pooler/kept-connections',
      'hosts/access',
      'extension/server/verify-readers',
      'extension/server/verify-rights',
    ],
  },
  {
    name: 'pipeline',
    tests: [
      ...inside('cluster', 'adopt cancelled/lost-state dead-runner first-steps interruption marker protection-own-app'),
      'hosts/from-ci',
      'stack/state-in-bucket',
      'cluster/quiet-deploy',
      'cluster/shown-output',
    ],
  },
  { name: 'heartbeat', tests: ['cluster/heartbeat', 'hosts/heartbeat'] },
  { name: 'moving', tests: ['cluster/moving'] },
  { name: 'machines', tests: ['hosts/systemd'] },
  { name: 'diagnosis', tests: ['cluster/diagnosis'] },
  { name: 'drill', tests: ['cluster/drill', 'hosts/drill'] },
  { name: 'changes', tests: inside('cluster', 'changes identity review tuned-list walk') },
  { name: 'images', tests: [...inside('cluster', 'package-file patching'), 'hosts/registry'] },
  {
    name: 'releases',
    tests: [
      ...inside('cluster', 'disaster/released-archive former-program'),
      ...inside('cluster', 'upgrade-coded upgrade-construct upgrade-declared upgrade-exporter upgrade-versioned'),
      ...inside('faults', 'mixed-pause mixed-versions'),
      ...inside('cluster', 'upgrade-bundled upgrade-whole'),
      ...inside('cluster', 'upgrade upgrade-damaged upgrade-pool'),
      'stack/released-wordings',
      'extension/restore/released',
      'hosts/upgrade',
    ],
  },
  { name: 'sites', tests: inside('cluster/sites', 'every-command failovers interrupted last-copy move') },
  { name: 'second-site', tests: ['cluster/sites/journey'] },
  { name: 'site-routine', tests: inside('cluster/sites', 'fence restarts routine') },
  { name: 'lived-in', tests: ['cluster/lived-in', 'extension/node/earlier-libraries'] },
  {
    name: 'postgres-18',
    version: 18,
    tests: [...inside('cluster', 'major-upgrade/deploy major-upgrade/faults postgres-18'), 'extension/node/versions'],
  },
  { name: 'lived-in-18', version: 18, tests: ['cluster/major-upgrade/lived-in'] },
  {
    name: 'major-upgrade',
    version: 18,
    tests: [
      ...inside('cluster/major-upgrade', 'refusals standby-cluster'),
      'extension/node/regression',
      'hosts/major-upgrade',
    ],
  },
  {
    name: 'old-clusters',
    tests: [
      ...inside('cluster', 'lost-archive upgrade-aged upgrade-hints'),
      'extension/node/pg-upgrade',
      'faults/verification/released',
    ],
  },
  {
    name: 'servers',
    tests: [
      ...inside('extension/node', 'image packages signals try-settings try-tls umask'),
      ...inside('extension/server', 'bad-input sql-page subscription'),
      ...inside('extension/net', 'detection dial'),
      ...inside('faults', 'strangers worker-slots'),
      'extension/fuzz',
      'provider/go',
    ],
  },
  { name: 'elections', tests: inside('faults', 'aged broken-links membership new-primary second-failover') },
  { name: 'damage', tests: ['faults/damage'] },
  { name: 'overload', tests: inside('faults', 'bulk-kills large overload') },
  {
    name: 'operations',
    tests: [
      ...inside('faults', 'hardship new-voter operations running-cluster slow-replay'),
      ...inside('faults/verification', 'load resume'),
      ...inside('cluster', 'preferred-primary report-replica'),
    ],
  },
  {
    name: 'restores',
    tests: [
      ...inside('cluster/disaster', 'construct-folder standalone-s3 tls'),
      'cluster/archive-keys',
      ...inside('faults/backups', 'archive-record store-mistakes wrong-store'),
    ],
  },
  {
    name: 'deploys',
    tests: [
      ...inside('cluster', 'alerts broken-bootstrap cpus hooks refusals settings-in-force shared-cluster'),
      ...inside('cluster', 'two-clusters user-defaults verdict'),
    ],
  },
  {
    name: 'usage',
    tests: inside(
      'cluster',
      'bad-input examples foreign-files hardening ordinary-work package page shared-defaults start terminals',
    ),
  },
  { name: 'team', tests: inside('cluster', 'app killed-deploy protection repair stale-folder') },
  { name: 'clients', tests: inside('cluster', 'clients/clients clients/tls pooler pooler-page pooler-switchover') },
  { name: 'consumers', tests: ['cluster/slots', 'faults/consumers'] },
  { name: 'cancelled-jobs', tests: [...inside('cluster/cancelled', 'life-1 life-2 life-3'), 'hosts/cancelled'] },
  { name: 'interrupted-deploys', tests: inside('faults', 'interruption/campaign interruption/docker kills') },
  { name: 'interrupted-operations', tests: inside('faults/interruption', 'at-once docker-operations operations') },
  { name: 'hosts', tests: inside('hosts', 'encryption move operate restore-database returned rig roles') },
  { name: 'dead-machines', tests: inside('hosts', 'dead-machines store-hangs zones') },
  { name: 'company', tests: ['hosts/company'] },
  {
    name: 'site-faults',
    tests: [
      ...inside('cluster/sites', 'changed-source delayed second-faults undo'),
      ...inside('hosts', 'fence promotion'),
    ],
  },
];

/** Files of `.ci/run` at the full depth, and files of `.ci/run` or of a suite on another version of PostgreSQL. */
const repeats: readonly Suite[] = [
  { name: 'full-depth', tests: ['faults/losses', 'extension/schedules', 'extension/server/rights', 'hosts/lifecycle'] },
  {
    name: 'sweeps',
    tests: inside('unit', 'cluster node/sweeps scripts/verify scripts/operations/backups/recovery-target'),
  },
  {
    name: 'servers-18',
    version: 18,
    tests: [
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
  {
    name: 'faults-18',
    version: 18,
    tests: [
      'extension/restore/damage',
      ...inside('faults', 'answers archive-promotions cut-record failover hung-processes linked-wal losses'),
      ...inside('faults', 'new-primary slow-replay standby unreplayed-wal verification way-back'),
    ],
  },
  { name: 'sites-18', version: 18, tests: inside('cluster/sites', 'delayed interrupted') },
];

const campaigns: readonly Campaign[] = [
  campaign('random-faults', '--backups'),
  campaign('three-servers', '--servers 3 --backups'),
  campaign('five-servers', '--servers 5 --backups --slot'),
  { ...campaign('five-servers-18', '--servers 5 --backups --slot'), version: 18 },
  campaign('promotions', '--mix failovers --servers 3 --backups'),
  campaign('power-cuts', '--mix power --backups'),
  campaign('full-disks', '--mix full-disks --servers 3 --backups'),
  campaign('five-hosts', '--mix hosts --servers 5'),
  {
    name: 'mutants',
    script: {
      small: 'test:faults -- --mutant linked-wal --rounds 1',
      full: 'test:faults -- --mutant linked-wal unreplayed-wal no-sync --minutes 15',
    },
  },
  {
    name: 'bulk-kills',
    script: {
      small: 'test:faults -- --kills 2 --rate 20 --gigabytes 0.1',
      full: 'test:faults -- --kills 30 --rate 65',
    },
  },
  { name: 'fuzz', script: { small: 'fuzz -- --iterations 1000', full: 'fuzz -- --iterations 100000 --minutes 20' } },
];

export const nightly: readonly Row[] = [...suites, ...repeats, ...campaigns];

/** The files of all suites, relative to test/. */
export function suiteFiles(): string[] {
  return suites.flatMap(({ tests }) => matching(tests));
}

function campaign(name: string, options: string): Campaign {
  const lasting = (minutes: number) => `test:faults -- --minutes ${minutes} ${options}`;
  return { name, script: { small: lasting(1), full: lasting(45) } };
}
