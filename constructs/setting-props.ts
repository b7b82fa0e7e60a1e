// made by npm run docs from cluster/settings/; changes belong there

/** The props that are settings of cdktf.json, too. */
export interface PgraftSettings {
  /**
   * The number of servers, from 1 to 9.
   * @default 3
   */
  readonly nodes?: number | undefined;
  /**
   * The machine of each server, by the server's id from 1 to 9. Use this setting in place of `nodes` to run the servers
   * on several machines. An example is `{ 1: 'root@10.0.0.1', 2: 'root@10.0.0.2', 3: 'root@10.0.0.3' }`.
   * @default - all servers run on this machine's engine
   */
  readonly hosts?: Readonly<Record<number, string | PgraftHost>> | undefined;
  /**
   * The addresses and CIDR ranges of the clients, in IPv4 or IPv6. The firewall that `provision` installs on the
   * machines of `hosts` admits only these networks and the cluster's machines at the cluster's ports. Write `own` if
   * you close those ports with a firewall of your own. A new cluster with `hosts` needs this setting. An example is
   * `['10.0.1.0/24']`.
   * @default - the cluster closes no port
   */
  readonly firewall?: readonly string[] | 'own' | undefined;
  /**
   * The id of the server that should be the primary, or the zone of `hosts` in which the primary should be. After a
   * failover, the cluster moves the primary back there by a switchover, which ends open sessions.
   * @default - leadership stays where a failover has put it
   */
  readonly preferredPrimary?: number | string | undefined;
  /**
   * The ids of the servers that are meant for long queries. These servers neither vote nor confirm commits, and they
   * have a URL of their own. Choose them from the servers of `nodes` or `hosts`. An example is `[4]`.
   * @default - every server votes
   */
  readonly reportReplicas?: readonly number[] | undefined;
  /**
   * The cluster's name. The name of each of its Docker objects begins with the prefix, so that two clusters fit on one
   * machine. If you change the prefix, you declare another cluster.
   * @default - the construct's id, in small letters: `ShopDb` gives `shop-db`
   */
  readonly prefix?: string | undefined;
  /**
   * The port of the machine at which clients reach PostgreSQL on server 1. The other servers use the ports that follow
   * it. With `hosts`, every server uses the same port.
   * @default 5432
   */
  readonly postgresPort?: number | undefined;
  /**
   * The port that server 1 uses for Raft, both in its container and on the machine. The other servers use the ports
   * that follow it. With `hosts`, every server uses the same port. You cannot change this setting in a running cluster.
   * @default 7001
   */
  readonly raftPort?: number | undefined;
  /**
   * The port of the machine at which server 1 serves its health checks, its metrics and its status page. The other
   * servers use the ports that follow it. With `hosts`, every server uses the same port. Without this setting, each
   * server serves them at port 8008. That port can be reached only on the cluster's Docker network or, with `hosts`, at
   * the address of the server's machine. Only a standalone cluster that `start` has created on the loopback publishes
   * it by itself, at ports that were free then.
   * @default - none
   */
  readonly healthPort?: number | undefined;
  /**
   * The address of this machine on which Docker publishes the cluster's ports. With `hosts`, the setting applies only
   * to the ports of the poolers and the exporter, and must be `127.0.0.1`, `0.0.0.0` or `machine`. The value `machine`
   * stands for each machine's own `address`.
   * @default 127.0.0.1
   */
  readonly bindAddress?: string | undefined;
  /**
   * The IPv4 range of the cluster's Docker network, such as `172.30.7.0/24`. With `auto`, Docker chooses the range. A
   * client elsewhere whose own address is in this range gets no answers.
   * @default - Docker's choice
   */
  readonly subnet?: string | undefined;
  /**
   * The memory limit of each server in MiB, which must be 256 or more. A server adapts `shared_buffers` to the limit
   * when it next starts.
   * @default - none
   */
  readonly memory?: number | undefined;
  /**
   * The limit in MiB of a server's /dev/shm, which is the memory that the processes of parallel queries share. It must
   * be 64 or more. The limit reserves no memory, and what the queries use counts towards `memory`.
   * @default 8192
   */
  readonly sharedMemory?: number | undefined;
  /**
   * The number of CPUs that each server may use, such as `1.5`. It must be at least 0.5, and at most the number of
   * cores of the machine on which Docker runs. If you change this setting, the deploy replaces the servers one by one.
   * @default - none
   */
  readonly cpus?: number | undefined;
  /**
   * The libraries that PostgreSQL loads when it starts (`shared_preload_libraries`). The library pgraft is always
   * loaded too.
   * @default ['pg_stat_statements']
   */
  readonly preloadLibraries?: readonly string[] | undefined;
  /**
   * The Debian packages that a deploy adds to the servers' image. Give a package's name, such as
   * `postgresql-17-pgvector`, or the path of a `.deb` file.
   * @default []
   */
  readonly packages?: readonly string[] | undefined;
  /**
   * The major version of PostgreSQL, which is 17 or 18. If you raise it, the deploy upgrades the data in place, and the
   * cluster pauses for that. You cannot take the upgrade back.
   * @default 17
   */
  readonly postgresVersion?: number | undefined;
  /**
   * The longest pause that you accept for a major upgrade, in seconds. A deploy rehearses the upgrade first, and
   * refuses it if the rehearsal shows a longer pause. Without this setting, the limit is 60 seconds.
   * @default - 60
   */
  readonly maxUpgradePause?: number | string | undefined;
  /**
   * Whether a deploy may make a major upgrade although the cluster does not have the setting `backup`.
   * @default - false
   */
  readonly upgradeWithoutBackup?: boolean | undefined;
  /**
   * The oldest release of PostgreSQL that the servers' image may have, such as `17.12-0+deb13u1`. The command
   * `update-postgres` finds the newest release, and in a standalone cluster also requests it for the next deploy.
   * @default - the image keeps the release that it was first built with
   */
  readonly postgresRelease?: string | undefined;
  /**
   * A date, such as `2027-01-05`. When you change it, the deploy builds all images again with Debian's security fixes.
   * The command `update-postgres` prints the value to set.
   * @default - the images keep the packages that they were first built with
   */
  readonly patchDate?: string | undefined;
  /**
   * A repository in your registry, such as `registry.example.com/team/pgraft`. A deploy pulls the images from there. It
   * builds and pushes only the images that the repository lacks.
   * @default - each cluster builds its images
   */
  readonly imageRepository?: string | undefined;
  /**
   * The settings of PostgreSQL that you would otherwise write into postgresql.conf, by name, such as `{ work_mem:
   * '64MB' }`. A setting that the cluster manages is refused.
   * @default - PostgreSQL's defaults, except for the settings that the cluster sizes or manages
   */
  readonly postgresSettings?: Readonly<Record<string, string | number | boolean>> | undefined;
  /**
   * Whether consumers can read the changes of your data by logical decoding. Their failover slots move with the
   * primary. If you change this setting, the deploy replaces the servers one by one.
   * @default - false
   */
  readonly logicalReplication?: boolean | undefined;
  /**
   * The number of replication slots, and of replication connections, that are reserved for consumers other than the
   * cluster's own servers. It must be from 1 to 1000. If you change this setting, the deploy replaces the servers one
   * by one.
   * @default - consumers may have 20 slots, and share 20 connections with the standbys
   */
  readonly maxConsumers?: number | undefined;
  /**
   * The highest rate at which a clone, a rewind or a restore may copy data, from 5 to 1000 MB a second. The limit is
   * lifted while writes have to wait for that clone or rewind. If you change this setting, the deploy replaces the
   * servers one by one.
   * @default - no limit
   */
  readonly maxCopyRate?: number | undefined;
  /**
   * The roles that a deploy creates, by name. Each role gets a generated password. A deploy leaves alone any role that
   * is not listed.
   * @default - none
   */
  readonly roles?: Readonly<Record<string, PgraftRole>> | undefined;
  /**
   * The databases that a deploy creates, by name. A deploy leaves alone any database that is not listed.
   * @default - none
   */
  readonly databases?: Readonly<Record<string, PgraftDatabase>> | undefined;
  /**
   * The databases that a deploy drops, with their data. They must have been declared in `databases` before. With
   * `protectData`, the deploy refuses to drop them.
   * @default - none
   */
  readonly dropDatabases?: readonly string[] | undefined;
  /**
   * The addresses and CIDR ranges from which roles may log in. A role that has an `allowFrom` of its own uses that list
   * instead.
   * @default - none
   */
  readonly allowFrom?: readonly string[] | undefined;
  /**
   * Whether and how the cluster makes backups, from which you can restore the data to a point in time. A new cluster
   * with `hosts` needs either `s3` and `recipients`, or the value `false`. Write `true` to use the defaults.
   * @default - none
   */
  readonly backup?: boolean | PgraftBackup | undefined;
  /**
   * The cluster of which this one is a standby cluster. This cluster then replays the archive of that cluster from the
   * backup store, and serves only reads until you promote it. If this cluster already has data of its own, it begins to
   * follow only after you run the command `follow`.
   * @default - none
   */
  readonly standbyOf?: PgraftStandby | undefined;
  /**
   * Whether and how the cluster runs poolers. They give clients a session address that passes connections on to the
   * primary, and transaction pools for writes and for reads. With `hosts`, each machine has its own poolers, which are
   * lost with that machine, so put a load balancer in front of them. Write `true` to use the defaults.
   * @default - none
   */
  readonly pooler?: boolean | PgraftPooler | undefined;
  /**
   * Whether and how the cluster gives Prometheus the metrics of each server's PostgreSQL. Write `true` to use the
   * defaults.
   * @default - none
   */
  readonly exporter?: boolean | PgraftExporter | undefined;
  /**
   * The name of the environment variable that holds the URL of the heartbeat. The cluster calls that URL every minute
   * while it is well. The name must be the prefix in capitals, followed by `_HEARTBEAT_URL`, such as
   * `SHOP_DB_HEARTBEAT_URL` for `shop-db`.
   * @default - no calls
   */
  readonly heartbeat?: string | undefined;
  /**
   * Whether and how the cluster uses TLS, both for clients and between the servers. With `hosts`, TLS is always on.
   * Write `true` to use the defaults.
   * @default - none
   */
  readonly tls?: boolean | PgraftTls | undefined;
  /**
   * Whether the cluster refuses clients that connect without TLS. This setting needs `tls`. With `hosts`, it is always
   * on.
   * @default - false
   */
  readonly requireTls?: boolean | undefined;
  /**
   * Whether the volumes are protected from being deleted. They are by default if the cluster has `hosts`, unless it is
   * a copy from `restore --as`. Neither a destroy nor a change of your code can delete them, except that a deploy which
   * shrinks the cluster deletes the volumes of the servers that leave. The protection lasts until a deploy has turned
   * it off. If you delete the construct of a protected cluster, the deploy stops the servers and then fails to delete
   * the volumes, so the data stays.
   * @default - true with `hosts`, and otherwise false
   */
  readonly protectData?: boolean | undefined;
  /**
   * Whether one deploy may remove a majority of the servers, together with their volumes.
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
   * @default - the queue is kept while the disks have room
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
   * It may create roles, and change, grant and drop those that it has created and that are not declared.
   * @default - false
   */
  readonly createRole?: boolean | undefined;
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
