import { describe, expect, it } from 'vitest';
import { promtool } from '../../support/promtool.js';

const day = 86_400;
const disk = (free: string) => ({ volume_free_bytes: free, volume_size_bytes: '100000x130' });
/** In days. Prometheus' clock begins at 0. */
const certificate = (life: number, left: number) => ({
  certificate_start_timestamp_seconds: `${(left - life) * day}x130`,
  certificate_expiry_timestamp_seconds: `${left * day}x130`,
});

const standbyCluster = (lag: number, following = 1) => ({
  writable: '0x130',
  standby_cluster_following: `${following}x130`,
  standby_cluster_lag_seconds: `${lag}x130`,
  standby_cluster_delay_seconds: '3600x130',
});

const pool = (wait: number, reaches: number) => ({
  writable: '1x130',
  pooler_reaches_server: `${reaches}x130`,
  pooler_longest_wait_seconds: `${wait}x130`,
});

/** Clusters: the metrics of each of two servers, one value a minute, and how often which alert fires after two hours. */
const cases: Readonly<Record<string, readonly [Readonly<Record<string, string>>, Readonly<Record<string, number>>]>> = {
  'a disk with 11 % left': [disk('11000x130'), {}],
  'a disk with 9 % left': [disk('9000x130'), { DiskNearlyFull: 2 }],
  'a disk that is full in ten hours': [disk('35000-50x130'), { DiskFills: 2 }],
  'a disk that is full in a week': [disk('35000-3x130'), {}],
  'a load onto an empty disk': [disk('95000-200x130'), {}],
  'an age below a billion': [{ transaction_age: '990000000x130' }, {}],
  'an age above it': [{ transaction_age: '1100000000x130' }, { TransactionAge: 1 }],
  'two years with 61 days left': [certificate(730, 61), {}],
  'two years with 59 days left': [certificate(730, 59), { CertificateExpires: 1 }],
  'a new certificate for 45 days': [certificate(45, 45), {}],
  '90 days, when ACME renews them': [certificate(90, 29), {}],
  '90 days with 22 left': [certificate(90, 22), { CertificateExpires: 1 }],
  'an expired certificate': [certificate(90, -1), { CertificateExpires: 1 }],
  'a sealed key that is put back at the next attempt': [{ recovery_files_failed: '0x118 1x1 0x10' }, {}],
  'one that cannot be put back': [{ recovery_files_failed: '1x130' }, { RecoveryFilesAtRisk: 2 }],
  'a cluster without a primary': [{ writable: '0x130' }, { NoWrites: 1 }],
  'a pooler that reaches the primary': [{ writable: '1x130', pooler_reaches_server: '1x130' }, {}],
  'one that has just lost it': [{ writable: '1x130', pooler_reaches_server: '1x118 0x11' }, {}],
  'one that does not reach it': [{ writable: '1x130', pooler_reaches_server: '0x130' }, { PoolerCutOff: 2 }],
  'one that has no primary to reach': [{ writable: '0x130', pooler_reaches_server: '0x130' }, { NoWrites: 1 }],
  'short waits for locks': [{ lock_longest_wait_seconds: '9x130' }, {}],
  'a wait for a lock that has just begun': [{ lock_longest_wait_seconds: '0x119 60x10' }, {}],
  'one that lasts': [{ lock_longest_wait_seconds: '0x100 0+60x29' }, { ClientsWait: 2 }],
  'short waits for a pool': [pool(9, 1), {}],
  'a pool that stays full': [pool(30, 1), { ClientsWait: 2 }],
  'a pool that waits for the primary': [pool(30, 0), { PoolerCutOff: 2 }],
  'a standby cluster that lags by its delay': [standbyCluster(3_660), {}],
  'one that lags by ten minutes more': [standbyCluster(4_200), { StandbyClusterLags: 2 }],
  'one that is ready': [{ ...standbyCluster(0), standby_cluster_lacks: '0x130' }, {}],
  'one that is not': [{ ...standbyCluster(0), standby_cluster_lacks: '1x130' }, { StandbyClusterNotReady: 1 }],
  'one that gets no WAL': [standbyCluster(0, 0), { StandbyClusterNotFollowing: 2 }],
};

describe('the alerts of gauges, evaluated by Prometheus,', () => {
  it('fire when there is something to do, and not before', async () => {
    const clusters = Object.entries(cases);
    const series = clusters.flatMap(([cluster, [metrics]]) =>
      Object.entries(metrics).flatMap(([metric, values]) =>
        ['one', 'two'].map((instance) => ({
          series: `pgraft_${metric}{cluster="${cluster}", instance="${instance}"}`,
          values,
        })),
      ),
    );
    const firing = clusters.flatMap(([cluster, [, alerts]]) =>
      Object.entries(alerts).map(([alert, value]) => ({
        labels: `{cluster="${cluster}", alertname="Pgraft${alert}"}`,
        value,
      })),
    );
    const expr = 'count by (cluster, alertname) (ALERTS{alertstate="firing", cluster!=""})';
    const test = {
      interval: '1m',
      input_series: series,
      promql_expr_test: [{ expr, eval_time: '2h', exp_samples: firing }],
    };
    const input = JSON.stringify({ rule_files: ['/monitoring/alerts.yml'], tests: [test] });
    expect(await promtool('cat >/tmp/test.yml && promtool test rules /tmp/test.yml', input)).toContain('SUCCESS');
  });
});
