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
      "The machine of each server, by the server's id from 1 to 9. Use this setting in place of `nodes` to run the servers on several machines",
    see: 'hosts.md',
    propDefault: "all servers run on this machine's engine",
  },
  firewall: {
    variable: 'PGRAFT_FIREWALL',
    schema: firewallSetting,
    form: asFirewall,
    description:
      "The addresses and CIDR ranges of the clients, in IPv4 or IPv6. The firewall that `provision` installs on the machines of `hosts` admits only these networks and the cluster's machines at the cluster's ports. Write `own` if you close those ports with a firewall of your own. A new cluster with `hosts` needs this setting",
    see: 'machines.md#the-firewall',
    propDefault: 'the cluster closes no port',
  },
  preferredPrimary: {
    variable: 'PGRAFT_PREFERRED_PRIMARY',
    schema: preferredPrimarySetting,
    form: asNumberOrText,
    description:
      'The id of the server that should be the primary, or the zone of `hosts` in which the primary should be. After a failover, the cluster moves the primary back there by a switchover, which ends open sessions',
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
      'The ids of the servers that are meant for long queries. These servers neither vote nor confirm commits, and they have a URL of their own. Choose them from the servers of `nodes` or `hosts`',
    propDefault: 'every server votes',
    see: '../guide/report-replica.md',
    review: inVariable(reportVariable, 'no'),
  },
  prefix: {
    variable: 'PGRAFT_PREFIX',
    schema: prefix.default('pgraft'),
    form: asText,
    description:
      "The cluster's name. The name of each of its Docker objects begins with the prefix, so that two clusters fit on one machine. If you change the prefix, you declare another cluster",
    propDefault: "the construct's id, in small letters: `ShopDb` gives `shop-db`",
  },
  postgresPort: {
    variable: 'PGRAFT_POSTGRES_PORT',
    schema: port.default(defaultPorts.postgres),
    form: asNumber,
    description:
      'The port of the machine at which clients reach PostgreSQL on server 1. The other servers use the ports that follow it. With `hosts`, every server uses the same port',
    review: inPort('postgres', 'external'),
  },
  raftPort: {
    variable: 'PGRAFT_RAFT_PORT',
    schema: port.default(defaultPorts.raft),
    form: asNumber,
    description:
      'The port that server 1 uses for Raft, both in its container and on the machine. The other servers use the ports that follow it. With `hosts`, every server uses the same port. You cannot change this setting in a running cluster',
    review: inPort('raft', 'external'),
  },
  healthPort: {
    variable: 'PGRAFT_HEALTH_PORT',
    schema: port.optional(),
    form: asNumber,
    description: `The port of the machine at which server 1 serves its health checks, its metrics and its status page. The other servers use the ports that follow it. With \`hosts\`, every server uses the same port. Without this setting, each server serves them at port ${portsInside.health}. That port can be reached only on the cluster's Docker network or, with \`hosts\`, at the address of the server's machine. Only a standalone cluster that \`start\` has created on the loopback publishes it by itself, at ports that were free then`,
    see: 'health.md',
    review: inPort('health', 'external', 'unset'),
  },
  bindAddress: {
    variable: 'PGRAFT_BIND_ADDRESS',
    schema: bindAddress.default('127.0.0.1'),
    form: asText,
    description:
      "The address of this machine on which Docker publishes the cluster's ports. With `hosts`, the setting applies only to the ports of the poolers and the exporter, and must be `127.0.0.1`, `0.0.0.0` or `machine`. The value `machine` stands for each machine's own `address`",
    review: inPort('postgres', 'ip'),
  },
  subnet: {
    variable: 'PGRAFT_SUBNET',
    schema: subnetSetting,
    form: asText,
    description:
      "The IPv4 range of the cluster's Docker network, such as `172.30.7.0/24`. With `auto`, Docker chooses the range. A client elsewhere whose own address is in this range gets no answers",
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
      'The major version of PostgreSQL, which is 17 or 18. If you raise it, the deploy upgrades the data in place, and the cluster pauses for that. You cannot take the upgrade back',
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
    description: `The longest pause that you accept for a major upgrade, in seconds. A deploy rehearses the upgrade first, and refuses it if the rehearsal shows a longer pause. Without this setting, the limit is ${defaultMaxUpgradePause} seconds`,
    propDefault: String(defaultMaxUpgradePause),
    see: '../guide/postgres-versions.md',
  },
  upgradeWithoutBackup: {
    variable: 'PGRAFT_UPGRADE_WITHOUT_BACKUP',
    schema: flag.optional(),
    form: asFlag,
    description: 'Whether a deploy may make a major upgrade although the cluster does not have the setting `backup`',
    propDefault: 'false',
    see: '../guide/postgres-versions.md',
  },
  postgresRelease: {
    variable: 'PGRAFT_POSTGRES_RELEASE',
    schema: postgresRelease.optional(),
    form: asText,
    description:
      "The oldest release of PostgreSQL that the servers' image may have, such as `17.12-0+deb13u1`. The command `update-postgres` finds the newest release, and in a standalone cluster also requests it for the next deploy",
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
      'A repository in your registry, such as `registry.example.com/team/pgraft`. A deploy pulls the images from there. It builds and pushes only the images that the repository lacks',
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
      'Whether consumers can read the changes of your data by logical decoding. Their failover slots move with the primary. If you change this setting, the deploy replaces the servers one by one',
    propDefault: 'false',
    see: '../guide/change-streams.md',
    review: inVariable('PGRAFT_LOGICAL_REPLICATION', 'off'),
  },
  maxConsumers: {
    variable: 'PGRAFT_MAX_CONSUMERS',
    schema: wholeNumber(1, 1000, 'the number of consumers').optional(),
    form: asNumber,
    description:
      "The number of replication slots, and of replication connections, that are reserved for consumers other than the cluster's own servers. It must be from 1 to 1000. If you change this setting, the deploy replaces the servers one by one",
    propDefault: 'consumers may have 20 slots, and share 20 connections with the standbys',
    see: '../guide/change-streams.md#how-many-consumers',
    review: inVariable('PGRAFT_MAX_CONSUMERS', 'unset'),
  },
  maxCopyRate: {
    variable: 'PGRAFT_MAX_COPY_RATE',
    schema: wholeNumber(5, 1000, 'the rate in MB a second').optional(),
    form: asNumber,
    description:
      'The highest rate at which a clone, a rewind or a restore may copy data, from 5 to 1000 MB a second. The limit is lifted while writes have to wait for that clone or rewind. If you change this setting, the deploy replaces the servers one by one',
    propDefault: 'no limit',
    see: '../guide/operate.md#limit-the-rate-of-copies',
    review: inVariable('PGRAFT_MAX_COPY_RATE', 'no limit'),
  },
  roles: {
    variable: 'PGRAFT_ROLES',
    schema: rolesSettings,
    form: asByName('PgraftRole', '{"shop": {}, "analyst": {"readOnly": ["shop"]}}'),
    description:
      'The roles that a deploy creates, by name. Each role gets a generated password. A deploy leaves alone any role that is not listed',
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
      'Whether and how the cluster makes backups, from which you can restore the data to a point in time. A new cluster with `hosts` needs either `s3` and `recipients`, or the value `false`',
    see: '../guide/backups.md',
  },
  standbyOf: {
    variable: 'PGRAFT_STANDBY_OF',
    schema: standbySettings,
    form: asStandby,
    description:
      'The cluster of which this one is a standby cluster. This cluster then replays the archive of that cluster from the backup store, and serves only reads until you promote it. If this cluster already has data of its own, it begins to follow only after you run the command `follow`',
    see: '../guide/sites.md#a-standby-cluster',
  },
  pooler: {
    variable: 'PGRAFT_POOLER',
    schema: poolerSettings,
    form: asFeature('PgraftPooler', '{"port": 6432, "sessionPort": 6777, "connections": 20}'),
    description:
      'Whether and how the cluster runs poolers. They give clients a session address that passes connections on to the primary, and transaction pools for writes and for reads. With `hosts`, each machine has its own poolers, which are lost with that machine, so put a load balancer in front of them',
    see: 'pooler.md',
  },
  exporter: {
    variable: 'PGRAFT_EXPORTER',
    schema: exporterSettings,
    form: asFeature('PgraftExporter', '{"port": 9187}'),
    description: "Whether and how the cluster gives Prometheus the metrics of each server's PostgreSQL",
    see: '../guide/monitoring.md',
  },
  heartbeat: {
    variable: 'PGRAFT_HEARTBEAT',
    schema: heartbeatSetting,
    form: asText,
    description:
      'The name of the environment variable that holds the URL of the heartbeat. The cluster calls that URL every minute while it is well. The name must be the prefix in capitals, followed by `_HEARTBEAT_URL`, such as `SHOP_DB_HEARTBEAT_URL` for `shop-db`',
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
      'Whether the volumes are protected from being deleted. They are by default if the cluster has `hosts`, unless it is a copy from `restore --as`. Neither a destroy nor a change of your code can delete them, except that a deploy which shrinks the cluster deletes the volumes of the servers that leave. The protection lasts until a deploy has turned it off. If you delete the construct of a protected cluster, the deploy stops the servers and then fails to delete the volumes, so the data stays',
    propDefault: 'true with `hosts`, and otherwise false',
    see: '../guide/operate.md#protect-the-data',
  },
  shrinkBelowMajority: {
    variable: 'PGRAFT_SHRINK_BELOW_MAJORITY',
    schema: flag.default(false),
    form: asFlag,
    description: 'Whether one deploy may remove a majority of the servers, together with their volumes',
  },
  dockerProvider: {
    variable: 'PGRAFT_DOCKER_PROVIDER',
    schema: z
      .enum(['registry', 'embedded'], { error: 'no such provider; choose registry or embedded' })
      .default('registry'),
    form: asText,
    description:
      "The Docker provider that Terraform uses for a new standalone cluster. `registry` is the real provider, which can also come from conda-forge. `embedded` is this project's own provider, which setup.mjs chooses only as a last resort. An existing cluster keeps its provider",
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
