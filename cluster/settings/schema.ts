/**
 * Every setting of a cluster, declared once. Its variable and its name in the review follow from the entry; `npm run docs`
 * generates its prop and its row on the settings page. Pure.
 */
import * as z from 'zod';
import { defaultPorts, portsInside } from '../endpoints.js';
import { exporterSettings } from '../exporter.js';
import { versionOfImage } from '../image-tag.js';
import { patchDate } from '../patch-date.js';
import { poolerSettings } from '../pooler.js';
import { defaultMaxUpgradePause, defaultVersion, newestVersion, oldestVersion } from '../postgres-version.js';
import { preferredPrimarySetting } from '../preferred-primary.js';
import { reportVariable } from '../report-replicas.js';
import { maximumNodes, packagesLabel, patchLabel, releaseLabel } from '../topology.js';
import { allowFromSetting } from './allow-from.js';
import { backupSettings } from './backup.js';
import { databasesSettings, dropDatabasesSettings, rolesSettings } from './catalog.js';
import { firewallSetting } from './firewall.js';
import {
  asByName,
  asDatabases,
  asFeature,
  asFirewall,
  asFlag,
  asHosts,
  asIds,
  asNames,
  asNumber,
  asNumberOrText,
  asPostgresSettings,
  asStandby,
  asText,
  type Form,
} from './forms.js';
import { heartbeatSetting } from './heartbeat.js';
import { hostsSettings } from './hosts.js';
import { imageRepositorySetting } from './image-repository.js';
import { standbySettings } from './standby.js';
import { subnetSetting } from './subnet.js';
import { tlsSettings } from './tls.js';
import { inLabel, inLimit, inPort, inVariable, type Trace } from './traces.js';
import {
  bindAddress,
  countOf,
  flag,
  libraryList,
  packageList,
  port,
  postgresRelease,
  postgresSettings,
  prefix,
  wholeNumber,
} from './types.js';

export interface Setting {
  readonly variable: `PGRAFT_${string}`;
  /** With the default, if there is one. */
  readonly schema: z.ZodType;
  readonly form: Form;
  /** Markdown, without the last full stop. */
  readonly description: string;
  /** The page that says more, relative to the settings page. @default - none */
  readonly see?: string;
  /** The prop's default in words. @default - that of the schema, or none */
  readonly propDefault?: string;
  /** The construct has no such prop. @default false */
  readonly isStandaloneOnly?: true;
  /**
   * The attribute of each server's `docker_container` that gets the value, as text. A change replaces the servers one by
   * one. @default - none, or container-definition.ts places the value
   */
  readonly attribute?: string;
  /** How the review finds and shows a change of it. @default - by rules of its own in scripts/plan/, or not at all */
  readonly review?: Trace;
}

const entries = {
  nodes: {
    variable: 'PGRAFT_NODES',
    schema: wholeNumber(1, maximumNodes, 'the number of servers').default(3),
    form: asNumber,
    description: 'The number of servers, from 1 to 9',
  },
  hosts: {
    variable: 'PGRAFT_HOSTS',
    schema: hostsSettings,
    form: asHosts,
    description:
      "The machines on which the servers run, as an object that maps each server's id, from 1 to 9, to its machine. Use this setting in place of `nodes` to run the servers on several machines",
    see: 'hosts.md',
    propDefault: "all servers run on this machine's engine",
  },
  firewall: {
    variable: 'PGRAFT_FIREWALL',
    schema: firewallSetting,
    form: asFirewall,
    description:
      "The IPv4 or IPv6 addresses and CIDR ranges from which clients may connect. The command `provision` installs a firewall on the machines of `hosts`, which lets only these networks and the cluster's own machines reach the cluster's ports. Write `own` if you protect those ports with a firewall of your own. A new cluster with `hosts` needs this setting",
    see: 'machines.md#the-firewall',
    propDefault: 'the cluster closes no port',
  },
  preferredPrimary: {
    variable: 'PGRAFT_PREFERRED_PRIMARY',
    schema: preferredPrimarySetting,
    form: asNumberOrText,
    description:
      'The id of the server that should be the primary. You can also name a zone, which is a group of machines in `hosts`. After a failover, the cluster moves the primary back there by itself, which ends the open sessions on the primary',
    propDefault: 'leadership stays where a failover has put it',
    see: '../guide/sites.md#prefer-a-primary',
  },
  reportReplicas: {
    variable: 'PGRAFT_REPORT_REPLICAS',
    schema: z
      .array(wholeNumber(1, maximumNodes, 'the id of a server'), { error: 'not a list of ids; write one such as [4]' })
      .readonly()
      .optional(),
    form: asIds,
    description:
      'The ids of the servers that are meant for long queries. These servers are read-only and have a URL of their own. They do not vote in elections, and commits do not wait for them. Choose them from the servers of `nodes` or `hosts`',
    propDefault: 'every server votes',
    see: '../guide/report-replica.md',
    review: inVariable(reportVariable, 'no'),
  },
  prefix: {
    variable: 'PGRAFT_PREFIX',
    schema: prefix.default('pgraft'),
    form: asText,
    description:
      "The cluster's name. The names of its containers, volumes and other Docker objects begin with it, so that several clusters can share a machine. In your own stack, the default is made from the construct's id instead. Changing the prefix does not rename the cluster, but declares a different one",
    propDefault: "the construct's id, in small letters: `ShopDb` gives `shop-db`",
  },
  postgresPort: {
    variable: 'PGRAFT_POSTGRES_PORT',
    schema: port.default(defaultPorts.postgres),
    form: asNumber,
    description:
      'The port on the machine at which clients reach PostgreSQL on server 1. Server 2 uses the next port, and so on. With `hosts`, every server uses the same port',
    review: inPort('postgres', 'external'),
  },
  raftPort: {
    variable: 'PGRAFT_RAFT_PORT',
    schema: port.default(defaultPorts.raft),
    form: asNumber,
    description:
      'The port at which server 1 exchanges Raft messages with the other servers, both in its container and on the machine. Server 2 uses the next port, and so on. With `hosts`, every server uses the same port. You cannot change this setting in a running cluster',
    review: inPort('raft', 'external'),
  },
  healthPort: {
    variable: 'PGRAFT_HEALTH_PORT',
    schema: port.optional(),
    form: asNumber,
    description: `The port on the machine at which server 1 serves its health checks, its metrics and its status page. Server 2 uses the next port, and so on. With \`hosts\`, every server uses the same port. If you do not set it, each server uses port ${portsInside.health}. With \`hosts\`, you reach that port at the address of the server's machine. Without \`hosts\`, only containers on the cluster's Docker network can reach it. The exception is a new standalone cluster whose \`bindAddress\` is a loopback address such as 127.0.0.1: its first \`start\` picks free ports and publishes them`,
    see: 'health.md',
    review: inPort('health', 'external', 'unset'),
  },
  bindAddress: {
    variable: 'PGRAFT_BIND_ADDRESS',
    schema: bindAddress.default('127.0.0.1'),
    form: asText,
    description:
      "The address of this machine on which Docker publishes the cluster's ports. With `hosts`, the setting applies only to the ports of the poolers and the exporter, and must be `127.0.0.1`, `0.0.0.0` or `machine`. With the value `machine`, each machine publishes those ports at the `address` that it has in `hosts`",
    review: inPort('postgres', 'ip'),
  },
  subnet: {
    variable: 'PGRAFT_SUBNET',
    schema: subnetSetting,
    form: asText,
    description:
      "The IPv4 range of the cluster's Docker network, such as `172.30.7.0/24`. Choose a range that none of your networks uses, because a client on another machine cannot connect if its own address is in this range. With `auto`, Docker chooses the range",
    propDefault: "Docker's choice",
    see: 'hosts.md#the-subnet',
  },
  memory: {
    variable: 'PGRAFT_MEMORY',
    schema: wholeNumber(256, 1024 * 1024, 'the MiB of each server').optional(),
    form: asNumber,
    description:
      'The memory limit of each server in MiB, which must be 256 or more. A server adapts `shared_buffers` to the limit when it next starts',
    review: inLimit('memory', 'MiB'),
  },
  sharedMemory: {
    variable: 'PGRAFT_SHARED_MEMORY',
    schema: wholeNumber(64, 1024 * 1024, 'the MiB of each server').default(8192),
    form: asNumber,
    description:
      "The limit in MiB of a server's /dev/shm, which is the memory that the processes of parallel queries share. It must be 64 or more. The limit reserves no memory, and what the queries use counts towards `memory`",
    review: inLimit('shm_size', 'MiB'),
  },
  cpus: {
    variable: 'PGRAFT_CPUS',
    schema: z
      .number({ error: 'not a number; choose the CPUs of each server, such as 2 or 1.5' })
      .min(0.5, { error: 'below 0.5; choose the CPUs of each server, such as 2 or 1.5' })
      .refine((cpus) => Number(cpus.toFixed(2)) === cpus, {
        error: 'more than two decimals; round it, such as to 1.25',
      })
      .optional(),
    form: asNumber,
    description:
      'The number of CPUs that each server may use, such as `1.5`. It must be at least 0.5, and at most the number of cores of the machine on which Docker runs. If you change this setting, the deploy replaces the servers one by one',
    attribute: 'cpus',
    review: inLimit('cpus', 'CPUs'),
  },
  preloadLibraries: {
    variable: 'PGRAFT_PRELOAD_LIBRARIES',
    schema: libraryList.prefault(['pg_stat_statements']),
    form: asNames,
    description:
      'The libraries that PostgreSQL loads when it starts (`shared_preload_libraries`). The library pgraft is always loaded too',
    review: inVariable('PGRAFT_PRELOAD_LIBRARIES', 'none'),
  },
  packages: {
    variable: 'PGRAFT_PACKAGES',
    schema: packageList.prefault([]),
    form: asNames,
    description:
      "The Debian packages that a deploy adds to the servers' image. Give a package's name, such as `postgresql-17-pgvector`, or the path of a `.deb` file",
    review: inLabel(packagesLabel, 'none'),
  },
  postgresVersion: {
    variable: 'PGRAFT_POSTGRES_VERSION',
    schema: wholeNumber(oldestVersion, newestVersion, 'a major version of PostgreSQL').default(defaultVersion),
    form: asNumber,
    description:
      'The major version of PostgreSQL, which is 17 or 18. If you raise it, the deploy upgrades the existing data, and reads and writes pause during that upgrade. You cannot undo the upgrade',
    see: '../guide/postgres-versions.md',
    review: {
      attribute: 'image',
      shown: (image) => (typeof image === 'string' ? String(versionOfImage(image)) : undefined),
    },
  },
  maxUpgradePause: {
    variable: 'PGRAFT_MAX_UPGRADE_PAUSE',
    schema: countOf('s', wholeNumber(1, 86_400, 'a duration such as 5m, or a time in seconds')).optional(),
    form: asNumberOrText,
    description: `The longest pause that you accept for a major upgrade, in seconds. A deploy first makes a trial run of the upgrade, and refuses to upgrade if that run shows a longer pause. Without this setting, the limit is ${defaultMaxUpgradePause} seconds`,
    propDefault: String(defaultMaxUpgradePause),
    see: '../guide/postgres-versions.md',
  },
  upgradeWithoutBackup: {
    variable: 'PGRAFT_UPGRADE_WITHOUT_BACKUP',
    schema: flag.optional(),
    form: asFlag,
    description:
      'Whether a deploy may upgrade to a new major version of PostgreSQL although the cluster makes no backups',
    propDefault: 'false',
    see: '../guide/postgres-versions.md',
  },
  postgresRelease: {
    variable: 'PGRAFT_POSTGRES_RELEASE',
    schema: postgresRelease.optional(),
    form: asText,
    description:
      "The oldest minor release of PostgreSQL that the servers may run, written as the version of Debian's package, such as `17.12-0+deb13u1`. Raise it to update PostgreSQL. The command `update-postgres` prints the newest release. In a standalone cluster, that command also saves the value for the next deploy",
    propDefault: 'the image keeps the release that it was first built with',
    // without the label, withReleases() shows the running release
    review: inLabel(releaseLabel),
  },
  patchDate: {
    variable: 'PGRAFT_PATCH_DATE',
    schema: patchDate.optional(),
    form: asText,
    description:
      "A date, such as `2027-01-05`. When you change it, the deploy builds all images again with Debian's security fixes. The command `update-postgres` prints the value to set",
    propDefault: 'the images keep the packages that they were first built with',
    see: 'deploys.md#security-fixes',
    review: inLabel(patchLabel),
  },
  imageRepository: {
    variable: 'PGRAFT_IMAGE_REPOSITORY',
    schema: imageRepositorySetting,
    form: asText,
    description:
      'A repository in your Docker registry, such as `registry.example.com/team/pgraft`. A deploy pulls the images from there. It builds and pushes only the images that the repository lacks',
    propDefault: 'each cluster builds its images',
    see: '../guide/images.md#images-from-your-registry',
  },
  postgresSettings: {
    variable: 'PGRAFT_POSTGRES_SETTINGS',
    schema: postgresSettings.default({}),
    form: asPostgresSettings,
    description: 'The settings of PostgreSQL that you would otherwise write into postgresql.conf, by name',
    propDefault: "PostgreSQL's defaults, except for the settings that the cluster sizes or manages",
  },
  logicalReplication: {
    variable: 'PGRAFT_LOGICAL_REPLICATION',
    schema: flag.optional(),
    form: asFlag,
    description:
      'Whether programs such as Debezium, called consumers, can stream the changes of your data by logical replication. A consumer keeps its position after a failover if its replication slot has the option `failover`. If you change this setting, the deploy replaces the servers one by one',
    propDefault: 'false',
    see: '../guide/change-streams.md',
    review: inVariable('PGRAFT_LOGICAL_REPLICATION', 'off'),
  },
  maxConsumers: {
    variable: 'PGRAFT_MAX_CONSUMERS',
    schema: wholeNumber(1, 1000, 'the number of consumers').optional(),
    form: asNumber,
    description:
      "The number of consumers for which the cluster reserves a replication slot and a replication connection, from 1 to 1000. The cluster's own servers do not count towards it. If you change this setting, the deploy replaces the servers one by one",
    propDefault: 'consumers may have 20 slots, and share 20 connections with the standbys',
    see: '../guide/change-streams.md#how-many-consumers',
    review: inVariable('PGRAFT_MAX_CONSUMERS', 'unset'),
  },
  maxCopyRate: {
    variable: 'PGRAFT_MAX_COPY_RATE',
    schema: wholeNumber(5, 1000, 'the rate in MB a second').optional(),
    form: asNumber,
    description:
      'The highest rate at which a server may copy data from the primary or from a backup, from 5 to 1000 MB a second. It applies when a server gets a complete new copy (a clone), is repaired after a failover (a rewind), or is restored. The limit is lifted while writes have to wait for a clone or a rewind. If you change this setting, the deploy replaces the servers one by one',
    propDefault: 'no limit',
    see: '../guide/operate.md#limit-the-rate-of-copies',
    review: inVariable('PGRAFT_MAX_COPY_RATE', 'no limit'),
  },
  roles: {
    variable: 'PGRAFT_ROLES',
    schema: rolesSettings,
    form: asByName('PgraftRole', '{"shop": {}, "analyst": {"readOnly": ["shop"]}}'),
    description:
      'The PostgreSQL roles (users and groups) that a deploy creates, by name. Each role that logs in by password gets a generated one. A deploy leaves alone any role that is not listed',
    see: 'roles.md',
  },
  databases: {
    variable: 'PGRAFT_DATABASES',
    schema: databasesSettings,
    form: asByName('PgraftDatabase', '{"shop": {"owner": "shop", "extensions": ["pg_trgm"]}}'),
    description: 'The databases that a deploy creates, by name. A deploy leaves alone any database that is not listed',
    see: 'roles.md',
  },
  dropDatabases: {
    variable: 'PGRAFT_DROP_DATABASES',
    schema: dropDatabasesSettings,
    form: asDatabases,
    description:
      'The databases that a deploy drops, with their data. They must have been declared in `databases` before. With `protectData`, the deploy refuses to drop them',
    see: 'roles.md#drop-a-database',
  },
  allowFrom: {
    variable: 'PGRAFT_ALLOW_FROM',
    schema: allowFromSetting,
    form: asNames,
    description:
      'The addresses and CIDR ranges from which roles may log in. A role that has an `allowFrom` of its own uses that list instead',
    see: '../guide/tls.md#access-by-address',
  },
  backup: {
    variable: 'PGRAFT_BACKUP',
    schema: backupSettings,
    form: asFeature('PgraftBackup', '{"schedule": "02:00", "days": 14}'),
    description:
      'Whether and how the cluster makes backups, from which you can restore the data to a point in time. A new cluster with `hosts` needs an object with `s3` (the bucket) and `recipients` (the public keys for which the backups are encrypted), or `false` to run without backups',
    see: '../guide/backups.md',
  },
  standbyOf: {
    variable: 'PGRAFT_STANDBY_OF',
    schema: standbySettings,
    form: asStandby,
    description:
      "Makes this cluster a standby cluster, which is a read-only copy of the cluster that you name here. The copy is kept up to date from the other cluster's backups and archived WAL. It accepts writes only after you run the command `promote`. If this cluster already has data of its own, it becomes a copy only after you run the command `follow`",
    see: '../guide/sites.md#a-standby-cluster',
  },
  pooler: {
    variable: 'PGRAFT_POOLER',
    schema: poolerSettings,
    form: asFeature('PgraftPooler', '{"port": 6432, "sessionPort": 6777, "connections": 20}'),
    description:
      'Whether and how the cluster runs poolers, which are proxies that lead each client to the right server. They offer one address that gives each client its own connection to the primary, and two addresses at which clients share a pool of connections, one for writes and one for reads. With `hosts`, each machine has its own poolers, which fail with that machine, so put a load balancer in front of them',
    see: 'pooler.md',
  },
  exporter: {
    variable: 'PGRAFT_EXPORTER',
    schema: exporterSettings,
    form: asFeature('PgraftExporter', '{"port": 9187}'),
    description:
      "Whether and how the cluster runs an exporter, a container that gives Prometheus the metrics of each server's PostgreSQL",
    see: '../guide/monitoring.md',
  },
  heartbeat: {
    variable: 'PGRAFT_HEARTBEAT',
    schema: heartbeatSetting,
    form: asText,
    description:
      'The name of an environment variable that holds a URL of your monitoring service. The cluster calls that URL every minute while it is healthy, so the service can raise an alarm when the calls stop. The name must be the prefix in capitals, followed by `_HEARTBEAT_URL`, such as `SHOP_DB_HEARTBEAT_URL` for `shop-db`',
    propDefault: 'no calls',
    see: '../guide/monitoring.md#a-heartbeat',
  },
  tls: {
    variable: 'PGRAFT_TLS',
    schema: tlsSettings,
    form: asFeature('PgraftTls', '{"names": ["db.example.com"]}'),
    description:
      'Whether and how the cluster uses TLS, both for clients and between the servers. With `hosts`, TLS is always on',
    see: '../guide/tls.md',
  },
  requireTls: {
    variable: 'PGRAFT_REQUIRE_TLS',
    schema: flag.optional(),
    form: asFlag,
    description:
      'Whether the cluster refuses clients that connect without TLS. This setting needs `tls`. With `hosts`, it is always on',
    propDefault: 'false',
    see: '../guide/tls.md#refuse-plaintext',
  },
  protectData: {
    variable: 'PGRAFT_PROTECT_DATA',
    // check() gives the default, which depends on hosts
    schema: flag.optional(),
    form: asFlag,
    description:
      'Whether the Docker volumes with the data are protected from being deleted. The protection is on by default with `hosts`, except in a copy that `restore --as` has made. It lasts until you have deployed `protectData: false`. Until then, neither a destroy nor a change of your code can delete the volumes. The exception is a deploy that shrinks the cluster, which deletes the volumes of the servers that leave. If you delete the construct of a protected cluster and Terraform applies that, the servers are stopped, but the data stays',
    propDefault: 'true with `hosts`, and otherwise false',
    see: '../guide/operate.md#protect-the-data',
  },
  shrinkBelowMajority: {
    variable: 'PGRAFT_SHRINK_BELOW_MAJORITY',
    schema: flag.default(false),
    form: asFlag,
    description:
      'Whether one deploy may remove a majority of the servers together with their volumes, as when you go from three servers to one. Without this setting, you have to shrink the cluster in smaller steps',
  },
  dockerProvider: {
    variable: 'PGRAFT_DOCKER_PROVIDER',
    schema: z
      .enum(['registry', 'embedded'], { error: 'no such provider; choose registry or embedded' })
      .default('registry'),
    form: asText,
    description:
      "The Docker provider that Terraform uses for a new standalone cluster. The construct has no such prop. `registry` is the usual provider, kreuzwerker/docker, from Terraform's registry or from conda-forge. `embedded` is this project's own provider, which the setup chooses only if it cannot get the usual one. An existing cluster keeps its provider",
    isStandaloneOnly: true,
  },
} satisfies Record<string, Setting>;

/** A setting's name: its prop, and its key in the context of cdktf.json. */
export type Key = keyof typeof entries;

export const settingTable: Readonly<Record<Key, Setting>> = entries;

export const settingNames = Object.keys(entries) as readonly Key[];

export const schema = z.strictObject(
  Object.fromEntries(settingNames.map((key) => [key, entries[key].schema])) as {
    [K in Key]: (typeof entries)[K]['schema'];
  },
);

export type ClusterSettings = Readonly<z.output<typeof schema>> & {
  readonly protectData: boolean;
  /** The cluster has `hosts`, and `backup` is `false` rather than unset. Either way `backup` is undefined here. */
  readonly declinesBackup?: true;
  /** `healthPort` is not the user's choice, but the port that `start` has picked (page-port.ts). */
  readonly isHealthPortPicked?: true;
};

export function isSetting(name: string): name is Key {
  return Object.hasOwn(entries, name);
}

export function variableOf(key: Key): string {
  return entries[key].variable;
}

/** Undefined when there is none. */
export function defaultOf(key: Key): unknown {
  return entries[key].schema.parse(undefined);
}
