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
import {
  asByName,
  asDatabases,
  asFeature,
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
    description: 'Number of servers, 1 to 9',
  },
  hosts: {
    variable: 'PGRAFT_HOSTS',
    schema: hostsSettings,
    form: asHosts,
    description: "A machine for each server, by the server's id from 1 to 9, in place of `nodes`",
    see: 'hosts.md',
    propDefault: "all servers run on this machine's engine",
  },
  preferredPrimary: {
    variable: 'PGRAFT_PREFERRED_PRIMARY',
    schema: preferredPrimarySetting,
    form: asNumberOrText,
    description:
      'The id of the server that is to lead, or a zone of `hosts`. After a failover, leadership returns there by a switchover, which ends open sessions',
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
      'The servers of `nodes` or `hosts` that neither vote nor confirm commits, and have a URL of their own for long queries',
    propDefault: 'every server votes',
    see: '../guide/report-replica.md',
    review: inVariable(reportVariable, 'no'),
  },
  prefix: {
    variable: 'PGRAFT_PREFIX',
    schema: prefix.default('pgraft'),
    form: asText,
    description:
      'Prefix of every Docker name, so that two clusters fit on one machine. Another prefix is another cluster',
    propDefault: "the construct's id, in small letters: `ShopDb` gives `shop-db`",
  },
  postgresPort: {
    variable: 'PGRAFT_POSTGRES_PORT',
    schema: port.default(defaultPorts.postgres),
    form: asNumber,
    description: 'Host port of PostgreSQL on node 1; further nodes use the following ports, or with `hosts` the same',
    review: inPort('postgres', 'external'),
  },
  raftPort: {
    variable: 'PGRAFT_RAFT_PORT',
    schema: port.default(defaultPorts.raft),
    form: asNumber,
    description:
      'Raft port of node 1, in the container and on the host; further nodes use the following ports, or with `hosts` the same. Cannot be changed in a running cluster',
    review: inPort('raft', 'external'),
  },
  healthPort: {
    variable: 'PGRAFT_HEALTH_PORT',
    schema: port.optional(),
    form: asNumber,
    description: `Host port of node 1's health checks, metrics and status page; further nodes use the following ports, or with \`hosts\` the same. Without it they are at port ${portsInside.health}: on the cluster's network only, or with \`hosts\` on each machine's address`,
    see: 'health.md',
    review: inPort('health', 'external', 'unset'),
  },
  bindAddress: {
    variable: 'PGRAFT_BIND_ADDRESS',
    schema: bindAddress.default('127.0.0.1'),
    form: asText,
    description:
      'Address of this machine that the ports are published on. With `hosts`, only those of the poolers and the exporter: `127.0.0.1`, `0.0.0.0`, or `machine` for the `address` of each',
    review: inPort('postgres', 'ip'),
  },
  subnet: {
    variable: 'PGRAFT_SUBNET',
    schema: subnetSetting,
    form: asText,
    description:
      "IPv4 range of the cluster's Docker network, such as `172.30.7.0/24`, or `auto`. Clients with an address in it get no answers",
    propDefault: "Docker's choice",
    see: 'hosts.md#the-subnet',
  },
  memory: {
    variable: 'PGRAFT_MEMORY',
    schema: wholeNumber(256, 1024 * 1024, 'the MiB of each server').optional(),
    form: asNumber,
    description:
      "Memory limit of each server in MiB, 256 or more. `shared_buffers` follows it from a server's next start",
    review: inLimit('memory', 'MiB'),
  },
  sharedMemory: {
    variable: 'PGRAFT_SHARED_MEMORY',
    schema: wholeNumber(64, 1024 * 1024, 'the MiB of each server').default(8192),
    form: asNumber,
    description:
      'Limit in MiB of the memory that the processes of a parallel query share (/dev/shm), 64 or more. It reserves nothing, and counts towards `memory`',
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
      "CPU limit of each server, such as `1.5`: from 0.5 to the cores of Docker's machine. A change replaces the servers one by one",
    attribute: 'cpus',
    review: inLimit('cpus', 'CPUs'),
  },
  preloadLibraries: {
    variable: 'PGRAFT_PRELOAD_LIBRARIES',
    schema: libraryList.prefault(['pg_stat_statements']),
    form: asNames,
    description: 'Libraries that PostgreSQL loads when it starts (`shared_preload_libraries`), beside pgraft',
    review: inVariable('PGRAFT_PRELOAD_LIBRARIES', 'none'),
  },
  packages: {
    variable: 'PGRAFT_PACKAGES',
    schema: packageList.prefault([]),
    form: asNames,
    description:
      'Debian packages that are added to the image, by name such as `postgresql-17-pgvector`, or by the path of a `.deb` file',
    review: inLabel(packagesLabel, 'none'),
  },
  postgresVersion: {
    variable: 'PGRAFT_POSTGRES_VERSION',
    schema: wholeNumber(oldestVersion, newestVersion, 'a major version of PostgreSQL').default(defaultVersion),
    form: asNumber,
    description:
      'Major version of PostgreSQL, 17 or 18. Raising it upgrades the data in place, with a pause, and cannot be taken back',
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
    description: `The longest pause in seconds that the rehearsal of a major upgrade may show; ${defaultMaxUpgradePause} unless set`,
    propDefault: String(defaultMaxUpgradePause),
    see: '../guide/postgres-versions.md',
  },
  upgradeWithoutBackup: {
    variable: 'PGRAFT_UPGRADE_WITHOUT_BACKUP',
    schema: flag.optional(),
    form: asFlag,
    description: 'Allow a major upgrade of a cluster without `backup`',
    propDefault: 'false',
    see: '../guide/postgres-versions.md',
  },
  postgresRelease: {
    variable: 'PGRAFT_POSTGRES_RELEASE',
    schema: postgresRelease.optional(),
    form: asText,
    description:
      'Minimum PostgreSQL release in the image, such as `17.12-0+deb13u1`. The command `update-postgres` asks for the newest',
    propDefault: 'the one that the image was first built with',
    // without the label, withReleases() shows the running release
    review: inLabel(releaseLabel),
  },
  patchDate: {
    variable: 'PGRAFT_PATCH_DATE',
    schema: patchDate.optional(),
    form: asText,
    description:
      "A day such as `2027-01-05`. A new value builds all images again with Debian's security fixes. The command `update-postgres` prints it",
    propDefault: 'the images keep the packages that they were first built with',
    see: 'deploys.md#security-fixes',
    review: inLabel(patchLabel),
  },
  imageRepository: {
    variable: 'PGRAFT_IMAGE_REPOSITORY',
    schema: imageRepositorySetting,
    form: asText,
    description:
      'A repository in your registry, such as `registry.example.com/team/pgraft`. A deploy pulls the images from there, and builds and pushes only those that it lacks',
    propDefault: 'each cluster builds its images',
    see: '../guide/registry.md',
  },
  postgresSettings: {
    variable: 'PGRAFT_POSTGRES_SETTINGS',
    schema: postgresSettings.default({}),
    form: asPostgresSettings,
    description: 'Settings of postgresql.conf by name',
    propDefault: "PostgreSQL's",
  },
  logicalReplication: {
    variable: 'PGRAFT_LOGICAL_REPLICATION',
    schema: flag.optional(),
    form: asFlag,
    description:
      'Logical decoding, with failover slots that follow the primary. A change replaces the servers one by one',
    propDefault: 'false',
    see: '../guide/change-streams.md',
    review: inVariable('PGRAFT_LOGICAL_REPLICATION', 'off'),
  },
  maxConsumers: {
    variable: 'PGRAFT_MAX_CONSUMERS',
    schema: wholeNumber(1, 1000, 'the number of consumers').optional(),
    form: asNumber,
    description:
      'Replication slots, and replication connections, for others than the servers: 1 to 1000. A change replaces the servers one by one',
    propDefault: '20 slots, and the connections that the servers leave of 20',
    see: '../guide/change-streams.md#how-many-consumers',
    review: inVariable('PGRAFT_MAX_CONSUMERS', 'unset'),
  },
  maxCopyRate: {
    variable: 'PGRAFT_MAX_COPY_RATE',
    schema: wholeNumber(5, 1000, 'the rate in MB a second').optional(),
    form: asNumber,
    description:
      'MB a second at which a clone, a rewind or a restore may copy data: 5 to 1000. The limit is lifted while writes wait for that clone or rewind. A change replaces the servers one by one',
    propDefault: 'no limit',
    see: '../guide/operate.md#limit-the-rate-of-copies',
    review: inVariable('PGRAFT_MAX_COPY_RATE', 'no limit'),
  },
  roles: {
    variable: 'PGRAFT_ROLES',
    schema: rolesSettings,
    form: asByName('PgraftRole', '{"shop": {}, "analyst": {"readOnly": ["shop"]}}'),
    description: 'Roles by name, each with a generated password. A role that is not listed is left alone',
    see: 'roles.md',
  },
  databases: {
    variable: 'PGRAFT_DATABASES',
    schema: databasesSettings,
    form: asByName('PgraftDatabase', '{"shop": {"owner": "shop", "extensions": ["pg_trgm"]}}'),
    description: 'Databases by name. A database that is not listed is left alone',
    see: 'roles.md',
  },
  dropDatabases: {
    variable: 'PGRAFT_DROP_DATABASES',
    schema: dropDatabasesSettings,
    form: asDatabases,
    description: 'Formerly declared databases that a deploy drops, with their data. `protectData` refuses that',
    see: 'roles.md#drop-a-database',
  },
  allowFrom: {
    variable: 'PGRAFT_ALLOW_FROM',
    schema: allowFromSetting,
    form: asNames,
    description: 'Addresses and CIDR ranges from which roles may log in, unless they have an `allowFrom` of their own',
    see: '../guide/access.md',
  },
  backup: {
    variable: 'PGRAFT_BACKUP',
    schema: backupSettings,
    form: asFeature('PgraftBackup', '{"schedule": "02:00", "days": 14}'),
    description: 'Backups with point-in-time recovery',
    see: '../guide/backups.md',
  },
  standbyOf: {
    variable: 'PGRAFT_STANDBY_OF',
    schema: standbySettings,
    form: asStandby,
    description:
      'The cluster whose backup store this one follows, read-only, until it is promoted. A cluster that has data of its own does so only after the command `follow`',
    see: '../guide/sites.md#a-standby-cluster',
  },
  pooler: {
    variable: 'PGRAFT_POOLER',
    schema: poolerSettings,
    form: asFeature('PgraftPooler', '{"port": 6432, "sessionPort": 6777, "connections": 20}'),
    description: 'A session address that follows the primary, and transaction pools for writes and reads',
    see: 'pooler.md',
  },
  exporter: {
    variable: 'PGRAFT_EXPORTER',
    schema: exporterSettings,
    form: asFeature('PgraftExporter', '{"port": 9187}'),
    description: 'Metrics of every PostgreSQL for Prometheus',
    see: '../guide/monitoring.md',
  },
  heartbeat: {
    variable: 'PGRAFT_HEARTBEAT',
    schema: heartbeatSetting,
    form: asText,
    description:
      'The name of the environment variable with a URL that the cluster calls every minute while it is well. The name is the prefix in capitals and then `_HEARTBEAT_URL`, such as `SHOP_DB_HEARTBEAT_URL` for `shop-db`',
    propDefault: 'no calls',
    see: '../guide/monitoring.md#a-heartbeat',
  },
  tls: {
    variable: 'PGRAFT_TLS',
    schema: tlsSettings,
    form: asFeature('PgraftTls', '{"names": ["db.example.com"]}'),
    description: 'TLS for clients and between the servers. Always on with `hosts`',
    see: '../guide/tls.md',
  },
  requireTls: {
    variable: 'PGRAFT_REQUIRE_TLS',
    schema: flag.optional(),
    form: asFlag,
    description: 'Refuse clients that connect without TLS. It needs `tls`, and is always on with `hosts`',
    propDefault: 'false',
    see: '../guide/tls.md#refuse-plaintext',
  },
  protectData: {
    variable: 'PGRAFT_PROTECT_DATA',
    schema: flag.default(false),
    form: asFlag,
    description:
      'Keep the volumes from being deleted, by a destroy or by any edit but a shrink, until a deploy has turned this off. Deleting the construct then stops the servers, fails at the volumes and keeps the data',
    see: '../guide/operate.md#protect-the-data',
  },
  shrinkBelowMajority: {
    variable: 'PGRAFT_SHRINK_BELOW_MAJORITY',
    schema: flag.default(false),
    form: asFlag,
    description: 'Let a deploy remove the volumes of a majority of the servers at once',
  },
  dockerProvider: {
    variable: 'PGRAFT_DOCKER_PROVIDER',
    schema: z
      .enum(['registry', 'embedded'], { error: 'no such provider; choose registry or embedded' })
      .default('registry'),
    form: asText,
    description:
      'The Docker provider of a new cluster: `registry`, the real one, also from conda-forge; or `embedded`, the last resort of setup.mjs. An existing cluster keeps its provider',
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

export type ClusterSettings = Readonly<z.output<typeof schema>>;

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
