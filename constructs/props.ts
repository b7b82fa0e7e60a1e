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
export interface PgraftClusterProps {
  /**
   * Number of servers, 1 to 9.
   * @default 3
   */
  readonly nodes?: number | undefined;
  /**
   * Prefix of every Docker name, so that two clusters fit on one machine. Another prefix is another cluster.
   * @default - the construct's id, in small letters: `ShopDb` gives `shop-db`
   */
  readonly prefix?: string | undefined;
  /**
   * Host port of PostgreSQL on node 1; further nodes use the following ports.
   * @default 5432
   */
  readonly postgresPort?: number | undefined;
  /**
   * Raft port of node 1, in the container and on the host; further nodes use the following ports. Cannot be changed in
   * a running cluster.
   * @default 7001
   */
  readonly raftPort?: number | undefined;
  /**
   * Host port of node 1's health checks, metrics and status page; further nodes use the following ports.
   * @default - they are reached on the cluster's network only, at port 8008
   */
  readonly healthPort?: number | undefined;
  /**
   * Address of this machine that the ports are published on.
   * @default 127.0.0.1
   */
  readonly bindAddress?: string | undefined;
  /**
   * Memory limit of each server in MiB, 256 or more. `shared_buffers` follows it from a server's next start.
   * @default - none
   */
  readonly memory?: number | undefined;
  /**
   * Limit in MiB of the memory that the processes of a parallel query share (/dev/shm), 64 or more. It reserves
   * nothing, and counts towards `memory`.
   * @default 8192
   */
  readonly sharedMemory?: number | undefined;
  /**
   * Libraries that PostgreSQL loads when it starts (`shared_preload_libraries`), beside pgraft.
   * @default ['pg_stat_statements']
   */
  readonly preloadLibraries?: readonly string[] | undefined;
  /**
   * Debian packages that are added to the image, such as `postgresql-17-pgvector`.
   * @default - none
   */
  readonly packages?: readonly string[] | undefined;
  /**
   * Minimum PostgreSQL release in the image, such as `17.12-0+deb13u1`.
   * @default - the one that the image was first built with
   */
  readonly postgresRelease?: string | undefined;
  /**
   * Settings of postgresql.conf by name, such as `{ work_mem: '64MB' }`. Those that belong to the cluster are refused.
   * @default - PostgreSQL's
   */
  readonly postgresSettings?: Readonly<Record<string, string | number | boolean>> | undefined;
  /**
   * Directory for the clusters' secrets, absolute or relative to the app. Commands find it through PGRAFT_HOME.
   * @default '.pgraft'
   */
  readonly home?: string | undefined;
  /**
   * Backups with point-in-time recovery; `true` for all defaults.
   * @default false
   */
  readonly backup?: boolean | PgraftBackup | undefined;
  /**
   * Begin with a backup of this cluster, and with the passwords that it had. It acts only when no volume of the cluster
   * has data, so `{ to: 'latest' }` can stay in the code. Remove any other target, `archive` and `allowPartial` after
   * the restore: they would apply to the next loss too.
   * @default - a new cluster begins with an empty database
   */
  readonly restoreFrom?: PgraftRestore | undefined;
  /**
   * One address for writes and one for reads, through PgBouncer; `true` for all defaults.
   * @default false
   */
  readonly pooler?: boolean | PgraftPooler | undefined;
  /**
   * Metrics of every PostgreSQL for Prometheus; `true` for all defaults.
   * @default false
   */
  readonly exporter?: boolean | PgraftExporter | undefined;
  /**
   * Keep the volumes from being deleted, by a destroy or by any edit but a shrink, until a deploy has turned this off.
   * Deleting the construct then stops the servers, fails at the volumes and keeps the data.
   * @default false
   */
  readonly protectData?: boolean | undefined;
  /**
   * Let a deploy remove the volumes of a majority of the servers at once.
   * @default false
   */
  readonly shrinkBelowMajority?: boolean | undefined;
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
