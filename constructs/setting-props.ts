// made by npm run docs from cluster/settings/; changes belong there

/** The props that are settings of cdktf.json, too. */
export interface PgraftSettings {
  /**
   * Number of servers, 1 to 9.
   * @default 3
   */
  readonly nodes?: number | undefined;
  /**
   * A machine for each server, by the server's id from 1 to 9, in place of `nodes`, such as `{ 1: 'root@10.0.0.1', 2:
   * 'root@10.0.0.2', 3: 'root@10.0.0.3' }`.
   * @default - all servers run on this machine's engine
   */
  readonly hosts?: Readonly<Record<number, string | PgraftHost>> | undefined;
  /**
   * The id of the server that is to lead, or a zone of `hosts`. After a failover, leadership returns there by a
   * switchover, which ends open sessions.
   * @default - leadership stays where a failover has put it
   */
  readonly preferredPrimary?: number | string | undefined;
  /**
   * The servers of `nodes` or `hosts` that neither vote nor confirm commits, and have a URL of their own for long
   * queries, such as `[4]`.
   * @default - every server votes
   */
  readonly reportReplicas?: readonly number[] | undefined;
  /**
   * Prefix of every Docker name, so that two clusters fit on one machine. Another prefix is another cluster.
   * @default - the construct's id, in small letters: `ShopDb` gives `shop-db`
   */
  readonly prefix?: string | undefined;
  /**
   * Host port of PostgreSQL on node 1; further nodes use the following ports, or with `hosts` the same.
   * @default 5432
   */
  readonly postgresPort?: number | undefined;
  /**
   * Raft port of node 1, in the container and on the host; further nodes use the following ports, or with `hosts` the
   * same. Cannot be changed in a running cluster.
   * @default 7001
   */
  readonly raftPort?: number | undefined;
  /**
   * Host port of node 1's health checks, metrics and status page; further nodes use the following ports, or with
   * `hosts` the same. Without it they are at port 8008: on the cluster's network only, or with `hosts` on each
   * machine's address.
   * @default - none
   */
  readonly healthPort?: number | undefined;
  /**
   * Address of this machine that the ports are published on. With `hosts`, only those of the poolers and the exporter:
   * `127.0.0.1`, `0.0.0.0`, or `machine` for the `address` of each.
   * @default 127.0.0.1
   */
  readonly bindAddress?: string | undefined;
  /**
   * IPv4 range of the cluster's Docker network, such as `172.30.7.0/24`, or `auto`. Clients with an address in it get
   * no answers.
   * @default - Docker's choice
   */
  readonly subnet?: string | undefined;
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
   * CPU limit of each server, such as `1.5`: from 0.5 to the cores of Docker's machine. A change replaces the servers
   * one by one.
   * @default - none
   */
  readonly cpus?: number | undefined;
  /**
   * Libraries that PostgreSQL loads when it starts (`shared_preload_libraries`), beside pgraft.
   * @default ['pg_stat_statements']
   */
  readonly preloadLibraries?: readonly string[] | undefined;
  /**
   * Debian packages that are added to the image, by name such as `postgresql-17-pgvector`, or by the path of a `.deb`
   * file.
   * @default []
   */
  readonly packages?: readonly string[] | undefined;
  /**
   * Major version of PostgreSQL, 17 or 18. Raising it upgrades the data in place, with a pause, and cannot be taken
   * back.
   * @default 17
   */
  readonly postgresVersion?: number | undefined;
  /**
   * The longest pause in seconds that the rehearsal of a major upgrade may show; 60 unless set.
   * @default - 60
   */
  readonly maxUpgradePause?: number | string | undefined;
  /**
   * Allow a major upgrade of a cluster without `backup`.
   * @default - false
   */
  readonly upgradeWithoutBackup?: boolean | undefined;
  /**
   * Minimum PostgreSQL release in the image, such as `17.12-0+deb13u1`. The command `update-postgres` asks for the
   * newest.
   * @default - the one that the image was first built with
   */
  readonly postgresRelease?: string | undefined;
  /**
   * A day such as `2027-01-05`. A new value builds all images again with Debian's security fixes. The command
   * `update-postgres` prints it.
   * @default - the images keep the packages that they were first built with
   */
  readonly patchDate?: string | undefined;
  /**
   * A repository in your registry, such as `registry.example.com/team/pgraft`. A deploy pulls the images from there,
   * and builds and pushes only those that it lacks.
   * @default - each cluster builds its images
   */
  readonly imageRepository?: string | undefined;
  /**
   * Settings of postgresql.conf by name, such as `{ work_mem: '64MB' }`. Those that belong to the cluster are refused.
   * @default - PostgreSQL's
   */
  readonly postgresSettings?: Readonly<Record<string, string | number | boolean>> | undefined;
  /**
   * Logical decoding, with failover slots that follow the primary. A change replaces the servers one by one.
   * @default - false
   */
  readonly logicalReplication?: boolean | undefined;
  /**
   * Replication slots, and replication connections, for others than the servers: 1 to 1000. A change replaces the
   * servers one by one.
   * @default - 20 slots, and the connections that the servers leave of 20
   */
  readonly maxConsumers?: number | undefined;
  /**
   * MB a second at which a clone, a rewind or a restore may copy data: 5 to 1000. The limit is lifted while writes wait
   * for that clone or rewind. A change replaces the servers one by one.
   * @default - no limit
   */
  readonly maxCopyRate?: number | undefined;
  /**
   * Roles by name, each with a generated password. A role that is not listed is left alone.
   * @default - none
   */
  readonly roles?: Readonly<Record<string, PgraftRole>> | undefined;
  /**
   * Databases by name. A database that is not listed is left alone.
   * @default - none
   */
  readonly databases?: Readonly<Record<string, PgraftDatabase>> | undefined;
  /**
   * Formerly declared databases that a deploy drops, with their data. `protectData` refuses that.
   * @default - none
   */
  readonly dropDatabases?: readonly string[] | undefined;
  /**
   * Addresses and CIDR ranges from which roles may log in, unless they have an `allowFrom` of their own.
   * @default - none
   */
  readonly allowFrom?: readonly string[] | undefined;
  /**
   * Backups with point-in-time recovery; `true` for all defaults.
   * @default - none
   */
  readonly backup?: boolean | PgraftBackup | undefined;
  /**
   * The cluster whose backup store this one follows, read-only, until it is promoted. A cluster that has data of its
   * own does so only after the command `follow`.
   * @default - none
   */
  readonly standbyOf?: PgraftStandby | undefined;
  /**
   * A session address that follows the primary, and transaction pools for writes and reads; `true` for all defaults.
   * @default - none
   */
  readonly pooler?: boolean | PgraftPooler | undefined;
  /**
   * Metrics of every PostgreSQL for Prometheus; `true` for all defaults.
   * @default - none
   */
  readonly exporter?: boolean | PgraftExporter | undefined;
  /**
   * The name of the environment variable with a URL that the cluster calls every minute while it is well. The name is
   * the prefix in capitals and then `_HEARTBEAT_URL`, such as `SHOP_DB_HEARTBEAT_URL` for `shop-db`.
   * @default - no calls
   */
  readonly heartbeat?: string | undefined;
  /**
   * TLS for clients and between the servers. Always on with `hosts`; `true` for all defaults.
   * @default - none
   */
  readonly tls?: boolean | PgraftTls | undefined;
  /**
   * Refuse clients that connect without TLS. It needs `tls`, and is always on with `hosts`.
   * @default - false
   */
  readonly requireTls?: boolean | undefined;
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
  readonly days?: number | string | undefined;
  /**
   * Limit of the WAL queue while the backup store is unavailable, in MiB. Beyond it WAL is dropped, which leaves a gap
   * in the archive until the next backup.
   * @default 3072
   */
  readonly waiting?: number | undefined;
  /**
   * @default - a Docker volume on this machine
   */
  readonly s3?: PgraftS3Store | undefined;
  /**
   * Public age keys (`age1…`). Each archive's key is sealed for them in the store, so the private key of any one
   * restores all data.
   * @default - the keys are only on the servers and in backups.json
   */
  readonly recipients?: readonly string[] | undefined;
}

/** An S3-compatible store. Static keys come from the variables PGRAFT_S3_KEY and PGRAFT_S3_SECRET. */
export interface PgraftS3Store {
  readonly bucket: string;
  /**
   * The host, with a port unless that is 443.
   */
  readonly endpoint: string;
  /**
   * @default us-east-1
   */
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
  /**
   * The `host[:port]` of a metadata service (IMDSv2) that gives each server the temporary keys of its machine's role.
   * @default - static keys
   */
  readonly metadataService?: string | undefined;
  /**
   * Where requests name the bucket: `host` for `<bucket>.<endpoint>`, `path` for `<endpoint>/<bucket>`.
   * @default - `host` for Amazon, and `path` for other stores
   */
  readonly uriStyle?: 'host' | 'path' | undefined;
}

export interface PgraftStandby {
  /**
   * The `prefix` of the source.
   */
  readonly cluster: string;
  /**
   * The source's `backup.s3`.
   * @default - this cluster's `backup.s3`
   */
  readonly s3?: PgraftS3Store | undefined;
  /**
   * How long archived WAL waits before it is replayed, such as `30min` or `1h`.
   * @default - none
   */
  readonly delay?: string | undefined;
}

export interface PgraftPooler {
  /**
   * Port for writes on this machine; the next one is for reads.
   * @default - 6432, or 1000 above `postgresPort`
   */
  readonly port?: number | undefined;
  /**
   * Port of the session address on this machine.
   * @default - 6777, or 345 above `port`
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
   * @default - 9187, or 3755 above `postgresPort`
   */
  readonly port?: number | undefined;
}

export interface PgraftTls {
  /**
   * Further host names and IP addresses by which clients reach the cluster. The first host name is that of the whole
   * cluster.
   * @default - none
   */
  readonly names?: readonly string[] | undefined;
  /**
   * PEM file with your own certificate for all servers and poolers, followed by any intermediate ones.
   * @default - the cluster has a CA of its own, and issues one
   */
  readonly certificate?: string | undefined;
  /**
   * PEM file with the unencrypted key of `certificate`.
   * @default - none
   */
  readonly key?: string | undefined;
  /**
   * PEM file with the root certificate by which clients verify `certificate`.
   * @default - the root in the file `certificate`, or else the public one that it leads to
   */
  readonly ca?: string | undefined;
}

/** A machine with Docker and sshd. */
export interface PgraftHost {
  /**
   * `[user@]host[:port]`. Keys, host keys and jump hosts come from your own SSH configuration.
   */
  readonly ssh: string;
  /**
   * The IPv4 address that the server listens on. The other machines and the clients must reach it.
   * @default - the host of `ssh`, if that is an IPv4 address
   */
  readonly address?: string | undefined;
  /**
   * A DNS name that leads clients to the machine. URLs and certificates use it, and a replacement can take it over.
   * @default - clients use `address`
   */
  readonly name?: string | undefined;
  /**
   * What may fail together with the machine, such as `eu-west-1a`. Give every machine a zone, or none. The review and
   * the status then say which zones may fail.
   * @default - none
   */
  readonly zone?: string | undefined;
  /**
   * `leaving` removes the server and its data from a machine that answers. `lost` gives up a dead machine without
   * asking it. Delete the line after that deploy.
   * @default - the machine has a server
   */
  readonly state?: 'leaving' | 'lost' | undefined;
}

/** A role of PostgreSQL, with a generated password. */
export interface PgraftRole {
  /**
   * Databases whose tables, views and sequences it may read, future ones too: declared ones, or `app`.
   * @default - none
   */
  readonly readOnly?: readonly string[] | undefined;
  /**
   * Databases that it may read, and whose rows it may insert, update and delete, without owning anything: declared
   * ones, or `app`.
   * @default - none
   */
  readonly readWrite?: readonly string[] | undefined;
  /**
   * Roles whose rights it has: declared ones, `app`, `pgraft_admin`, or PostgreSQL's own such as `pg_monitor`.
   * @default - none
   */
  readonly memberOf?: readonly string[] | undefined;
  /**
   * `false` is `NOINHERIT`: it has the rights of the roles in `memberOf` only after `SET ROLE`.
   * @default - true
   */
  readonly inherit?: boolean | undefined;
  /**
   * `false` makes a group, which gets no password.
   * @default - true
   */
  readonly login?: boolean | undefined;
  /**
   * A declared role that it stands in for, as a second login with the same rights, settings and limits. Only `login`
   * can be given beside it.
   * @default - none
   */
  readonly loginFor?: string | undefined;
  /**
   * It logs in only by a client certificate, and not through the pools. Needs `tls`.
   * @default - false
   */
  readonly clientCertificate?: boolean | undefined;
  /**
   * Addresses and CIDR ranges from which it may log in, in place of the cluster's `allowFrom`.
   * @default - the cluster's
   */
  readonly allowFrom?: readonly string[] | undefined;
  /**
   * The most connections that it may have to each server.
   * @default - no limit
   */
  readonly connectionLimit?: number | undefined;
  /**
   * It may create databases.
   * @default - false
   */
  readonly createDatabase?: boolean | undefined;
  /**
   * It may stream changes from every declared database. PostgreSQL also lets such a role copy all data of the cluster.
   * @default - false
   */
  readonly replication?: boolean | undefined;
  /**
   * It has `BYPASSRLS`: no policy of row security limits it, in any database.
   * @default - false
   */
  readonly bypassRls?: boolean | undefined;
  /**
   * Settings that its sessions begin with, such as `{ statement_timeout: '5s' }`.
   * @default - none
   */
  readonly settings?: Readonly<Record<string, string | number | boolean>> | undefined;
}

/** A database that only the roles with a declared right can connect to. */
export interface PgraftDatabase {
  /**
   * A declared role, or `app`.
   */
  readonly owner: string;
  /**
   * How it sorts and classifies text, such as `C` or `en_US.UTF-8`. PostgreSQL cannot change it once the database
   * exists.
   * @default - a new database gets `C.UTF-8`, and an existing one keeps its locale
   */
  readonly locale?: string | undefined;
  /**
   * Extensions to create in it, with those that they require.
   * @default - none
   */
  readonly extensions?: readonly (string | PgraftExtension)[] | undefined;
}

/** An extension with its schema or its version. */
export interface PgraftExtension {
  /**
   * As in `CREATE EXTENSION`.
   */
  readonly name: string;
  /**
   * The schema of its objects, which is created if it is missing. A change moves the extension.
   * @default - it is created in `public` or in the schema that it prescribes, and never moved
   */
  readonly schema?: string | undefined;
  /**
   * A change updates the extension.
   * @default - it is created at its default version, and never updated
   */
  readonly version?: string | undefined;
}

/** A backup of the cluster itself. Its key is unsealed with PGRAFT_AGE_KEY or PGRAFT_AGE_KEY_FILE, or read from `.pgraft/<prefix>/backups.json`. */
export interface PgraftRestore {
  /**
   * `latest`, a time, the name of a backup, or that of a restore point. Give a time its zone.
   * @default latest
   */
  readonly to?: string | undefined;
  /**
   * The name of an archive.
   * @default - the one in use at that time, otherwise the last of its line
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
