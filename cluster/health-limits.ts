/**
 * The limits of every condition that more than one of the alerts, the heartbeat and the status judge. `npm run docs`
 * writes them into monitoring/alerts.yml and into the servers' image.
 */

/** A limit that deliberately differs from the alert's. */
interface OwnLimit {
  readonly limit: number;
  readonly because: string;
}

export interface Condition {
  /** Where the fault begins, in the unit that the alert's expression has. @default - the condition has no degrees */
  readonly limit?: number;
  /** Seconds for which the alert and the heartbeat tolerate the fault. The status remembers nothing, so it never waits. */
  readonly wait: number;
  /** `true` if the heartbeat's calls stop when the alert fires. @default - the heartbeat does not judge it */
  readonly heartbeat?: true | (OwnLimit & { readonly lifePercent: number });
  /** @default - the status has the alert's limit */
  readonly status?: OwnLimit;
  /** For a certificate: this share of its life is the limit, if that is shorter. */
  readonly lifePercent?: number;
}

const [minute, hour] = [60, 3600];

/** By the name of the alert. */
export const healthLimits = {
  PgraftServerDown: { wait: 2 * minute, heartbeat: true },
  PgraftServerNotServing: { wait: 10 * minute, heartbeat: true },
  PgraftFailoverUnsafe: { wait: 2 * minute, heartbeat: true },
  PgraftPoolerCutOff: { wait: 2 * minute, heartbeat: true },
  /** The share of the disk that is free. */
  PgraftDiskNearlyFull: { limit: 0.1, wait: 5 * minute, heartbeat: true },
  /** Seconds. */
  PgraftArchivingLate: {
    limit: 10 * minute,
    wait: 5 * minute,
    heartbeat: true,
    status: {
      limit: 5 * minute,
      because:
        'The status counts only the time in which no file was archived, and the alert also a backlog that moves.',
    },
  },
  PgraftBackupFailed: { wait: 15 * minute, heartbeat: true },
  PgraftBackupDamaged: { wait: 0, heartbeat: true },
  PgraftRecoveryFilesAtRisk: { wait: 5 * minute, heartbeat: true },
  /** Hours since the last backup. */
  PgraftBackupMissing: {
    limit: 26,
    wait: hour,
    heartbeat: true,
    status: {
      limit: 25,
      because:
        'The status does not report a late backup while one is being made. The alert has to allow time for that.',
    },
  },
  PgraftStandbyClusterNotFollowing: { wait: 5 * minute, heartbeat: true },
  /** Seconds beyond the declared delay. */
  PgraftStandbyClusterLags: { limit: 5 * minute, wait: minute, heartbeat: true },
  /** Days that are left. A deploy renews the cluster's own certificate at this limit too. */
  PgraftCertificateExpires: {
    limit: 60,
    lifePercent: 25,
    wait: hour,
    heartbeat: { limit: 7, lifePercent: 10, because: 'Stopped calls would hide every other fault for two months.' },
  },
  /** Transactions since the oldest one that is not frozen. */
  PgraftTransactionAge: { limit: 1e9, wait: 5 * minute },
  /** MiB of WAL that a standby has yet to replay. */
  PgraftReplayLags: {
    limit: 512,
    wait: 5 * minute,
    status: {
      limit: 16,
      because: 'The status only remarks on a lag, which explains stale reads long before it is a fault.',
    },
  },
  /** Seconds for which a client has waited for a lock, or for a connection of a pool. */
  PgraftClientsWait: { limit: 10, wait: 2 * minute },
  /** Failovers. The alert counts those of half an hour, and the status those of a day, because it is read later. */
  PgraftRepeatedFailovers: { limit: 3, wait: 0 },
} as const satisfies Record<string, Condition>;

type Measured = {
  [Alert in keyof typeof healthLimits]: (typeof healthLimits)[Alert] extends { limit: number } ? Alert : never;
}[keyof typeof healthLimits];

/** The limit from which the status reports the condition of `alert`. */
export function statusLimit(alert: Measured): number {
  const { limit, status }: Condition & { readonly limit: number } = healthLimits[alert];
  return status?.limit ?? limit;
}
