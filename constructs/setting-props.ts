// made by npm run docs from cluster/settings/; changes belong there

/** The props that are settings of cdktf.json, too. */
export interface PgraftSettings {
  /**
   * The number of servers, from 1 to 9.
   * @default 3
   */
  readonly nodes?: number | undefined;
  /**
   * The machines on which the servers run, as an object that maps each server's id, from 1 to 9, to its machine. Use
   * this setting in place of `nodes` to run the servers on several machines. An example is `{ 1: 'root@10.0.0.1', 2:
   * 'root@10.0.0.2', 3: 'root@10.0.0.3' }`.
   * @default - all servers run on this machine's engine
   */
  readonly hosts?: Readonly<Record<number, string | PgraftHost>> | undefined;
  /**
   * The IPv4 or IPv6 addresses and CIDR ranges from which clients may connect. The command `provision` installs a
   * firewall on the machines of `hosts`, which lets only these networks and the cluster's own machines reach the
   * cluster's ports. Write `own` if you protect those ports with a firewall of your own. A new cluster with `hosts`
   * needs this setting. An example is `['10.0.1.0/24']`.
   * @default - the cluster closes no port
   */
  readonly firewall?: readonly string[] | 'own' | undefined;
  /**
   * The id of the server that should be the primary. You can also name a zone, which is a group of machines in `hosts`.
   * After a failover, the cluster moves the primary back there by itself, which ends the open sessions on the primary.
   * @default - leadership stays where a failover has put it
   */
  readonly preferredPrimary?: number | string | undefined;
  /**
   * The ids of the servers that are meant for long queries. These servers are read-only and have a URL of their own.
   * They do not vote in elections, and commits do not wait for them. Choose them from the servers of `nodes` or
   * `hosts`. An example is `[4]`.
   * @default - every server votes
   */
  readonly reportReplicas?: readonly number[] | undefined;
  /**
   * The cluster's name. The names of its containers, volumes and other Docker objects begin with it, so that several
   * clusters can share a machine. In your own stack, the default is made from the construct's id instead. Changing the
   * prefix does not rename the cluster, but declares a different one.
   * @default - the construct's id, in small letters: `ShopDb` gives `shop-db`
   */
  readonly prefix?: string | undefined;
  /**
   * The port on the machine at which clients reach PostgreSQL on server 1. Server 2 uses the next port, and so on. With
   * `hosts`, every server uses the same port.
   * @default 5432
   */
  readonly postgresPort?: number | undefined;
  /**
   * The port at which server 1 exchanges Raft messages with the other servers, both in its container and on the
   * machine. Server 2 uses the next port, and so on. With `hosts`, every server uses the same port. You cannot change
   * this setting in a running cluster.
   * @default 7001
   */
  readonly raftPort?: number | undefined;
  /**
   * The port on the machine at which server 1 serves its health checks, its metrics and its status page. Server 2 uses
   * the next port, and so on. With `hosts`, every server uses the same port. If you do not set it, each server uses
   * port 8008. With `hosts`, you reach that port at the address of the server's machine. Without `hosts`, only
   * containers on the cluster's Docker network can reach it. The exception is a new standalone cluster whose
   * `bindAddress` is a loopback address such as 127.0.0.1: its first `start` picks free ports and publishes them.
   * @default - none
   */
  readonly healthPort?: number | undefined;
  /**
   * The address of this machine on which Docker publishes the cluster's ports. With `hosts`, the setting applies only
   * to the ports of the poolers and the exporter, and must be `127.0.0.1`, `0.0.0.0` or `machine`. With the value
   * `machine`, each machine publishes those ports at the `address` that it has in `hosts`.
   * @default 127.0.0.1
   */
  readonly bindAddress?: string | undefined;
  /**
   * The IPv4 range of the cluster's Docker network, such as `172.30.7.0/24`. Choose a range that none of your networks
   * uses, because a client on another machine cannot connect if its own address is in this range. With `auto`, Docker
   * chooses the range.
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
   * The major version of PostgreSQL, which is 17 or 18. If you raise it, the deploy upgrades the existing data, and
   * reads and writes pause during that upgrade. You cannot undo the upgrade.
   * @default 17
   */
  readonly postgresVersion?: number | undefined;
  /**
   * The longest pause that you accept for a major upgrade, in seconds. A deploy first makes a trial run of the upgrade,
   * and refuses to upgrade if that run shows a longer pause. Without this setting, the limit is 60 seconds.
   * @default - 60
   */
  readonly maxUpgradePause?: number | string | undefined;
  /**
   * Whether a deploy may upgrade to a new major version of PostgreSQL although the cluster makes no backups.
   * @default - false
   */
  readonly upgradeWithoutBackup?: boolean | undefined;
  /**
   * The oldest minor release of PostgreSQL that the servers may run, written as the version of Debian's package, such
   * as `17.12-0+deb13u1`. Raise it to update PostgreSQL. The command `update-postgres` prints the newest release. In a
   * standalone cluster, that command also saves the value for the next deploy.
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
   * A repository in your Docker registry, such as `registry.example.com/team/pgraft`. A deploy pulls the images from
   * there. It builds and pushes only the images that the repository lacks.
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
   * Whether programs such as Debezium, called consumers, can stream the changes of your data by logical replication. A
   * consumer keeps its position after a failover if its replication slot has the option `failover`. If you change this
   * setting, the deploy replaces the servers one by one.
   * @default - false
   */
  readonly logicalReplication?: boolean | undefined;
  /**
   * The number of consumers for which the cluster reserves a replication slot and a replication connection, from 1 to
   * 1000. The cluster's own servers do not count towards it. If you change this setting, the deploy replaces the
   * servers one by one.
   * @default - consumers may have 20 slots, and share 20 connections with the standbys
   */
  readonly maxConsumers?: number | undefined;
  /**
   * The highest rate at which a server may copy data from the primary or from a backup, from 5 to 1000 MB a second. It
   * applies when a server gets a complete new copy (a clone), is repaired after a failover (a rewind), or is restored.
   * The limit is lifted while writes have to wait for a clone or a rewind. If you change this setting, the deploy
   * replaces the servers one by one.
   * @default - no limit
   */
  readonly maxCopyRate?: number | undefined;
  /**
   * The PostgreSQL roles (users and groups) that a deploy creates, by name. Each role that logs in by password gets a
   * generated one. A deploy leaves alone any role that is not listed.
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
   * with `hosts` needs an object with `s3` (the bucket) and `recipients` (the public keys for which the backups are
   * encrypted), or `false` to run without backups. Write `true` to use the defaults.
   * @default - none
   */
  readonly backup?: boolean | PgraftBackup | undefined;
  /**
   * Makes this cluster a standby cluster, which is a read-only copy of the cluster that you name here. The copy is kept
   * up to date from the other cluster's backups and archived WAL. It accepts writes only after you run the command
   * `promote`. If this cluster already has data of its own, it becomes a copy only after you run the command `follow`.
   * @default - none
   */
  readonly standbyOf?: PgraftStandby | undefined;
  /**
   * Whether and how the cluster runs poolers, which are proxies that lead each client to the right server. They offer
   * one address that gives each client its own connection to the primary, and two addresses at which clients share a
   * pool of connections, one for writes and one for reads. With `hosts`, each machine has its own poolers, which fail
   * with that machine, so put a load balancer in front of them. Write `true` to use the defaults.
   * @default - none
   */
  readonly pooler?: boolean | PgraftPooler | undefined;
  /**
   * Whether and how the cluster runs an exporter, a container that gives Prometheus the metrics of each server's
   * PostgreSQL. Write `true` to use the defaults.
   * @default - none
   */
  readonly exporter?: boolean | PgraftExporter | undefined;
  /**
   * The name of an environment variable that holds a URL of your monitoring service. The cluster calls that URL every
   * minute while it is healthy, so the service can raise an alarm when the calls stop. The name must be the prefix in
   * capitals, followed by `_HEARTBEAT_URL`, such as `SHOP_DB_HEARTBEAT_URL` for `shop-db`.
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
   * Whether the Docker volumes with the data are protected from being deleted. The protection is on by default with
   * `hosts`, except in a copy that `restore --as` has made. It lasts until you have deployed `protectData: false`.
   * Until then, neither a destroy nor a change of your code can delete the volumes. The exception is a deploy that
   * shrinks the cluster, which deletes the volumes of the servers that leave. If you delete the construct of a
   * protected cluster and Terraform applies that, the servers are stopped, but the data stays.
   * @default - true with `hosts`, and otherwise false
   */
  readonly protectData?: boolean | undefined;
  /**
   * Whether one deploy may remove a majority of the servers together with their volumes, as when you go from three
   * servers to one. Without this setting, you have to shrink the cluster in smaller steps.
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
   * asking it. Delete the line of a leaving machine after that deploy, and that of a lost one once it is wiped or gone
   * for good.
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
