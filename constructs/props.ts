import type { PgraftSettings } from './setting-props.js';

/** An S3-compatible store. Its keys come from the variables PGRAFT_S3_KEY and PGRAFT_S3_SECRET. */
export interface PgraftS3Store {
  readonly bucket: string;
  /** The host, with a port unless that is 443. */
  readonly endpoint: string;
  /** @default us-east-1 */
  readonly region?: string | undefined;
  /**
   * Path within the bucket.
   * @default /
   */
  readonly path?: string | undefined;
  /**
   * PEM file with the store's CA certificate.
   * @default - Debian's trusted CAs
   */
  readonly certificate?: string | undefined;
}

export interface PgraftBackup {
  /**
   * Comma-separated times of day in UTC, or `never`.
   * @default 02:00
   */
  readonly schedule?: string | undefined;
  /**
   * Retention: how many days back the cluster can be restored.
   * @default 14
   */
  readonly days?: number | undefined;
  /**
   * MiB of WAL that may queue while the store is unavailable. Beyond that WAL is dropped, which leaves a gap in the
   * archive until the next backup.
   * @default 3072
   */
  readonly waiting?: number | undefined;
  /** @default - a Docker volume on this machine */
  readonly s3?: PgraftS3Store | undefined;
}

/** A backup of the cluster itself. Its store and key are read from `.pgraft/<prefix>/backups.json`. */
export interface PgraftRestore {
  /**
   * `latest`, a time, the name of a backup, or that of a restore point. Give a time its zone.
   * @default latest
   */
  readonly to?: string | undefined;
  /**
   * The name of an archive in backups.json.
   * @default - the one in use at that time, otherwise the newest
   */
  readonly archive?: string | undefined;
  /**
   * If WAL is missing or damaged, restore what precedes it instead of failing.
   * @default false
   */
  readonly allowPartial?: boolean | undefined;
  /**
   * `to` names a restore point, even if it looks like a time.
   * @default false
   */
  readonly restorePoint?: boolean | undefined;
}

export interface PgraftPooler {
  /**
   * Port for writes on this machine; the next one is for reads.
   * @default 6432, or 1000 above `postgresPort`
   */
  readonly port?: number | undefined;
  /**
   * Port of the session address on this machine.
   * @default 6777, or 345 above `port`
   */
  readonly sessionPort?: number | undefined;
  /**
   * Connections to a server for each role and database.
   * @default 20
   */
  readonly connections?: number | undefined;
}

export interface PgraftExporter {
  /**
   * Host port that Prometheus scrapes.
   * @default 9187, or 3755 above `postgresPort`
   */
  readonly port?: number | undefined;
}

/** A `DockerProvider`, of cdktf or cdktn. */
export interface PgraftProvider {
  readonly terraformResourceType: string;
  readonly alias?: string | undefined;
}

/** A resource, data source, module or cluster, of cdktf or cdktn. */
export interface PgraftDependency {
  readonly fqn: string;
}

/**
 * The props of `PgraftCluster`. docs/reference/settings.md lists the same settings for cdktf.json. Their values must be known at
 * synthesis, so none may be a token.
 */
export interface PgraftClusterProps extends PgraftSettings {
  /**
   * Directory for the clusters' secrets, absolute or relative to the app. Commands find it through PGRAFT_HOME.
   * @default '.pgraft'
   */
  readonly home?: string | undefined;
  /**
   * Begin with a backup of this cluster, and with the passwords that it had. It acts only when no volume of the cluster
   * has data, so `{ to: 'latest' }` can stay in the code. Remove any other target, `archive` and `allowPartial` after
   * the restore: they would apply to the next loss too.
   * @default - a new cluster begins with an empty database
   */
  readonly restoreFrom?: PgraftRestore | undefined;
  /**
   * The Docker provider of all the cluster's resources. Its engine has to be on the machine that deploys.
   * @default - the stack's provider without an alias
   */
  readonly provider?: PgraftProvider | undefined;
  /**
   * No container, volume or network of the cluster is created before these.
   * @default - none
   */
  readonly dependsOn?: readonly PgraftDependency[] | undefined;
}
