/**
 * What a release has to pass beside `.ci/run`. Each suite is a choice of nightly tests, which it runs at the small
 * depth. It is sized by estimate to at most 50 minutes on two idle cores. Patterns are those of tiers.ts.
 */
import { inside, matching } from '../tiers.js';

export interface Suite {
  readonly name: string;
  readonly tests: readonly string[];
  /** Of PostgreSQL. @default 17 */
  readonly version?: 18;
}

export const suites: readonly Suite[] = [
  {
    name: 'failover',
    tests: [
      ...inside('extension/net', 'absence damage membership past presence slow-syncs snapshots truncation voter'),
      ...inside('extension/node', 'damaged-log lifecycle logs refusal rejoin'),
      ...inside('extension/server', 'bare-majority disk-space health held-up three-servers'),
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
      ...inside('cluster', 'backups disaster/construct-s3 disaster/standalone-folder last-wal move-in/and-back'),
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
        'catalog-exceptions catalog-extensions catalog-jobs catalog-packages catalog-partitions tls',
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
      'cluster/quiet-deploy',
      'cluster/shown-output',
    ],
  },
  { name: 'heartbeat', tests: ['cluster/heartbeat', 'hosts/heartbeat'] },
  { name: 'machines', tests: ['hosts/systemd'] },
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
      'cluster/upgrade-pool',
      'extension/restore/released',
      'hosts/upgrade',
    ],
  },
  { name: 'sites', tests: inside('cluster/sites', 'every-command failovers interrupted last-copy move') },
  { name: 'site-routine', tests: inside('cluster/sites', 'fence restarts routine') },
  { name: 'lived-in', tests: ['cluster/lived-in', 'extension/node/earlier-libraries'] },
  {
    name: 'postgres-18',
    version: 18,
    tests: [...inside('cluster', 'major-upgrade/deploy major-upgrade/faults postgres-18'), 'extension/node/versions'],
  },
  { name: 'lived-in-18', version: 18, tests: ['cluster/major-upgrade/lived-in'] },
];

/** The files of all suites, relative to test/. */
export function suiteFiles(): string[] {
  return suites.flatMap(({ tests }) => matching(tests));
}
