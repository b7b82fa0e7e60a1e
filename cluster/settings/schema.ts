/** Every setting of a cluster. Pure. */
import { isIP } from 'node:net';
import { z } from 'zod';
import { exporterSettings } from '../exporter.js';
import { poolerSettings } from '../pooler.js';
import { maximumNodes } from '../topology.js';
import { backupSettings } from './backup.js';
import { lastPort, libraryList, namesFromText, packageList, postgresSettings, prefix, wholeNumber } from './types.js';

/** Normalize an address as Docker does. Any other spelling would show as a change in every plan. */
function canonicalAddress(address: string): string {
  return isIP(address) === 6 ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}

/** `npm run docs` generates docs/reference/settings.md from the descriptions. */
export const schema = z.strictObject({
  nodes: wholeNumber(1, maximumNodes, 'the number of servers').default(3).describe('Number of servers, 1 to 9'),
  prefix: prefix
    .default('pgraft')
    .describe(
      'Prefix of every Docker name, so that two clusters fit on one machine. Another prefix is another cluster',
    ),
  postgresPort: wholeNumber(1, lastPort, 'a port')
    .default(5432)
    .describe('Host port of PostgreSQL on node 1; further nodes use the following ports'),
  raftPort: wholeNumber(1, lastPort, 'a port')
    .default(7001)
    .describe(
      'Raft port of node 1, in the container and on the host; further nodes use the following ports. Cannot be changed in a running cluster',
    ),
  healthPort: wholeNumber(1, lastPort, 'a port')
    .optional()
    .describe(
      "Host port of node 1's health checks, metrics and status page; further nodes use the following ports. Without it they are reached on the cluster's network only. See [health.md](health.md)",
    ),
  bindAddress: z
    .string({ error: 'not an IP address; choose one of this machine, such as 127.0.0.1' })
    // Docker cannot publish ports on an address with a zone
    .refine((value) => isIP(value) !== 0 && !value.includes('%'), {
      error: 'not an IP address; choose one of this machine, such as 127.0.0.1',
    })
    .transform(canonicalAddress)
    .default('127.0.0.1')
    .describe('Address of this machine that the ports are published on'),
  memory: wholeNumber(256, 1024 * 1024, 'the MiB of each server')
    .optional()
    .describe('Memory limit of each server in MiB, 256 or more; without it there is none. `shared_buffers` follows it'),
  sharedMemory: wholeNumber(64, 1024 * 1024, 'the MiB of each server')
    .default(8192)
    .describe(
      'Limit in MiB of the memory that the processes of a parallel query share (/dev/shm), 64 or more. It reserves nothing, and counts towards `memory`',
    ),
  preloadLibraries: libraryList
    .prefault(['pg_stat_statements'])
    .describe(
      'Libraries that PostgreSQL loads when it starts (`shared_preload_libraries`), beside pgraft: a JSON array, or comma-separated names',
    ),
  packages: packageList
    .prefault([])
    .describe(
      'Debian packages that are added to the image, such as `postgresql-17-pgvector`: a JSON array, or comma-separated names',
    ),
  postgresRelease: z
    .string({ error: "not text; write a version of Debian's package postgresql-17, such as 17.12-0+deb13u1" })
    .regex(/^17\.\d+[A-Za-z0-9.+~-]*$/, {
      error: "no release of PostgreSQL 17; write a version of Debian's package postgresql-17, such as 17.12-0+deb13u1",
    })
    .optional()
    .describe(
      'Minimum PostgreSQL release in the image, such as `17.12-0+deb13u1`. `npm run update-postgres` asks for the newest',
    ),
  postgresSettings: postgresSettings
    .default({})
    .describe('Settings of postgresql.conf by name, as a JSON object, such as `{"work_mem": "64MB"}`'),
  backup: backupSettings.describe(
    'Backups with point-in-time recovery: `true`, or a JSON object, such as `{"schedule": "02:00", "days": 14}`. See [backups.md](../guide/backups.md)',
  ),
  pooler: poolerSettings.describe(
    'One address for writes and one for reads, through PgBouncer: `true`, or a JSON object, such as `{"port": 6432, "connections": 20}`. See [pooler.md](pooler.md)',
  ),
  exporter: exporterSettings.describe(
    'Metrics of every PostgreSQL for Prometheus: `true`, or a JSON object, such as `{"port": 9187}`. See [monitoring.md](../guide/monitoring.md)',
  ),
  protectData: z
    .boolean({ error: 'neither true nor false; choose one of them' })
    .default(false)
    .describe(
      'Keep the volumes from being deleted, by a destroy or by any edit but a shrink, until a deploy has turned this off. See [operate.md](../guide/operate.md#protect-the-data)',
    ),
  shrinkBelowMajority: z
    .boolean({ error: 'neither true nor false; choose one of them' })
    .default(false)
    .describe('Let a deploy remove the volumes of a majority of the servers at once'),
  dockerProvider: z
    .enum(['registry', 'embedded'], { error: 'no such provider; choose registry or embedded' })
    .default('registry')
    .describe(
      'The Docker provider of a new cluster: `registry`, the real one, also from conda-forge; or `embedded`, the last resort of setup.mjs. An existing cluster keeps its provider',
    ),
});

export type ClusterSettings = Readonly<z.output<typeof schema>>;
export type Key = keyof ClusterSettings;

/** The variable of each setting. */
export const variables: Readonly<Record<Key, string>> = {
  nodes: 'PGRAFT_NODES',
  prefix: 'PGRAFT_PREFIX',
  postgresPort: 'PGRAFT_POSTGRES_PORT',
  raftPort: 'PGRAFT_RAFT_PORT',
  healthPort: 'PGRAFT_HEALTH_PORT',
  bindAddress: 'PGRAFT_BIND_ADDRESS',
  memory: 'PGRAFT_MEMORY',
  sharedMemory: 'PGRAFT_SHARED_MEMORY',
  preloadLibraries: 'PGRAFT_PRELOAD_LIBRARIES',
  packages: 'PGRAFT_PACKAGES',
  postgresRelease: 'PGRAFT_POSTGRES_RELEASE',
  postgresSettings: 'PGRAFT_POSTGRES_SETTINGS',
  backup: 'PGRAFT_BACKUP',
  pooler: 'PGRAFT_POOLER',
  exporter: 'PGRAFT_EXPORTER',
  protectData: 'PGRAFT_PROTECT_DATA',
  shrinkBelowMajority: 'PGRAFT_SHRINK_BELOW_MAJORITY',
  dockerProvider: 'PGRAFT_DOCKER_PROVIDER',
};

/** The keys in the context of cdktf.json. */
export const settingNames: readonly string[] = Object.keys(variables);

export function variableOf(key: Key): string {
  return variables[key];
}

/** The documentation of a setting. */
export interface SettingReference {
  readonly key: string;
  readonly variable: string;
  /** Undefined when there is none. */
  readonly default: unknown;
  readonly description: string;
}

/** Every setting, in the order of the schema. */
export function settingsReference(): SettingReference[] {
  const defaults: Readonly<Record<string, unknown>> = schema.parse({});
  return Object.entries(schema.shape).map(([key, { description = '' }]) => ({
    key,
    variable: variables[key as Key],
    default: defaults[key],
    description,
  }));
}

/** Convert text to the setting's type. Invalid text is returned unchanged, for the schema to reject. */
export function fromText(key: Key, text: string): unknown {
  if (['prefix', 'bindAddress', 'dockerProvider', 'postgresRelease'].includes(key)) return text;
  const answer = { true: true, false: false }[text.trim().toLowerCase()];
  if (key === 'protectData' || key === 'shrinkBelowMajority') return answer ?? text;
  if (key === 'preloadLibraries' || key === 'packages') return namesFromText(text);
  const isObject = key === 'backup' || key === 'pooler' || key === 'exporter';
  if (isObject && answer !== undefined) return answer;
  if (key !== 'postgresSettings' && !isObject) return /^[+-]?\d+(\.\d+)?$/.test(text.trim()) ? Number(text) : text;
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
