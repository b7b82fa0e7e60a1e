/**
 * The user's settings, validated by one schema.
 *
 * Sources, in rising precedence: the defaults here, the context of cdktf.json, .env, the cluster's remembered settings,
 * the environment. This file is pure; load-settings.ts reads the sources. All mistakes are reported together, each with
 * the value, its source, the cause and the fix.
 */
import { isIP } from 'node:net';
import { z } from 'zod';
import { archivingSettings, backupSettings } from './backup-settings.js';
import { exporterSettings } from './exporter.js';
import { libraryList, namesFromText, packageList } from './setting-types.js';
import { poolerSettings } from './pooler.js';
import { ownedPostgresSetting, refusedValue } from './postgres-settings.js';
import { clusterTopology, hostPorts, maximumNodes, postgresPortInside } from './topology.js';

/** The longest prefix for which the longest host name, `<prefix>-replica8`, still has at most 63 characters. */
const longestPrefix = 63 - '-replica8'.length;
const lastPort = 65535;

const wholeNumber = (low: number, high: number, what: string) =>
  z.unknown().transform((value, context): number => {
    const cause = numberMistake(value, low, high);
    if (cause === undefined) return value as number;
    context.addIssue({ code: 'custom', message: `${cause}; choose ${what}, a whole number from ${low} to ${high}` });
    return z.NEVER;
  });

/** Normalize an address as Docker does. Any other spelling would show as a change in every plan. */
function canonicalAddress(address: string): string {
  return isIP(address) === 6 ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}

const prefix = z.string({ error: 'not text; choose a name such as pgraft' }).superRefine((value, context) => {
  const cause = prefixMistake(value);
  if (cause !== undefined) context.addIssue({ code: 'custom', message: cause });
});

const postgresSettings = z
  .record(z.string(), z.unknown(), { error: 'not an object of names and values; write {"work_mem": "64MB"}' })
  .superRefine((settings, context) => {
    for (const [name, value] of Object.entries(settings)) {
      const cause = postgresSettingMistake(name, value);
      if (cause !== undefined) context.addIssue({ code: 'custom', path: [name], message: cause });
    }
  })
  .transform((settings): Readonly<Record<string, string>> => mapValues(settings, String));

/** `npm run docs` generates docs/reference/settings.md from the descriptions. */
const schema = z.strictObject({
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
type Key = keyof ClusterSettings;

/** The variable of each setting. */
const variables: Readonly<Record<Key, string>> = {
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

/** Variables that start like ours without being settings. */
const otherVariables = /^PGRAFT_(HOOK_|TEST_|HOME$|SKIP_VERIFY$|S3_KEY$|S3_SECRET$)/;
/** Context keys that belong to cdktf itself. */
const otherContext = new Set(['excludeStackIdFromLogicalIds', 'allowSepCharsInLogicalIds']);

export interface SettingsSources {
  /** `context` of cdktf.json. */
  readonly context?: Readonly<Record<string, unknown>>;
  /** The .env file's variables. */
  readonly envFile?: Readonly<Record<string, string>>;
  /** Reads the remembered settings of a cluster, by context key. */
  readonly remembered?: (prefix: string) => Readonly<Record<string, unknown>>;
  /** The process environment. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
}

/** Everything that is wrong with the settings, one mistake a line. */
export class SettingsError extends Error {
  constructor(readonly mistakes: readonly string[]) {
    super(mistakes.join('\n'));
    this.name = 'SettingsError';
  }
}

/**
 * Merge and validate `sources`.
 *
 * @throws SettingsError with every mistake
 */
export function parseSettings(sources: SettingsSources): ClusterSettings {
  const { given, mistakes } = gather(sources);
  return check(given, mistakes);
}

/**
 * Validate settings that are given in code.
 *
 * @param source names that code in messages
 * @throws SettingsError with every mistake
 */
export function checkSettings(values: Readonly<Record<string, unknown>>, source: string): ClusterSettings {
  const defaults: Readonly<Record<string, unknown>> = schema.parse({});
  // `values` may come from parseSettings(), whose defaults must not count as the user's choices
  const given = Object.entries(values).filter(([key, value]) => value !== undefined && value !== defaults[key]);
  const unknown = given.filter(([key]) => !(key in variables));
  return check(
    new Map(given.filter(([key]) => key in variables).map(([key, value]) => [key, { value, written: value, source }])),
    unknown.map(([key]) => `${key} (${source}): no such setting; remove it, or choose one of ${list(settingNames)}`),
  );
}

function check(given: ReadonlyMap<string, Given>, mistakes: string[]): ClusterSettings {
  const result = schema.safeParse(mapValues(Object.fromEntries(given), (entry) => entry.value));
  if (!result.success) mistakes.push(...result.error.issues.map((issue) => describe(issue, given)));
  else
    mistakes.push(
      ...portMistakes(result.data, given),
      ...memoryMistakes(result.data, given),
      ...archivingMistakes(result.data, given),
    );
  if (mistakes.length > 0 || !result.success) throw new SettingsError(mistakes);
  return result.data;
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

interface Given {
  readonly value: unknown;
  /** The value as the user wrote it, before conversion. */
  readonly written: unknown;
  readonly source: string;
}

function gather(sources: SettingsSources): { given: Map<string, Given>; mistakes: string[] } {
  const given = new Map<string, Given>();
  const mistakes: string[] = [];
  for (const [key, value] of Object.entries(sources.context ?? {})) {
    if (key in variables) {
      const typed = typeof value === 'string' ? fromText(key as Key, value) : value;
      given.set(key, { value: typed, written: value, source: `context of cdktf.json` });
    } else if (!otherContext.has(key)) {
      mistakes.push(
        `${key} (context of cdktf.json): no such setting; remove it, or choose one of ${list(settingNames)}`,
      );
    }
  }
  const keys = new Map(Object.entries(variables).map(([key, variable]) => [variable, key as Key]));
  for (const [origin, values] of [
    ['.env', sources.envFile],
    ['environment', sources.environment],
  ] as const) {
    for (const [variable, text] of Object.entries(values ?? {})) {
      if (origin === '.env' && variable in variables) {
        mistakes.push(`${variable} (.env): not the name of a variable; write ${variables[variable as Key]}`);
      }
      if (text === undefined || !variable.startsWith('PGRAFT_') || otherVariables.test(variable)) continue;
      const key = keys.get(variable);
      if (key === undefined) {
        mistakes.push(`${variable} (${origin}): no such variable; unset it, or choose one of ${list(keys.keys())}`);
      } else if (text !== '') {
        given.set(key, { value: fromText(key, text), written: text, source: `${variable}, ${origin}` });
      }
    }
  }
  remember(given, sources.remembered);
  return { given, mistakes };
}

/** Remembered settings override every source except the environment. */
function remember(given: Map<string, Given>, remembered: SettingsSources['remembered']): void {
  const prefix = given.get('prefix')?.value ?? schema.shape.prefix.parse(undefined);
  if (remembered === undefined || typeof prefix !== 'string' || prefixMistake(prefix) !== undefined) return;
  for (const [key, value] of Object.entries(remembered(prefix))) {
    if (given.get(key)?.source.endsWith(', environment')) continue;
    given.set(key, { value, written: value, source: `settings.json of cluster ${prefix}` });
  }
}

/** Convert text to the setting's type. Invalid text is returned unchanged, for the schema to reject. */
function fromText(key: Key, text: string): unknown {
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

function describe(issue: z.core.$ZodIssue, given: ReadonlyMap<string, Given>): string {
  const [key, ...rest] = issue.path.map(String);
  const entry = given.get(key ?? '');
  const inner =
    rest.length === 0
      ? entry?.written
      : rest.reduce((value, name) => (value as Record<string, unknown> | undefined)?.[name], entry?.value);
  return mistake([key, ...rest.map((name) => JSON.stringify(name))].join(' '), inner, entry?.source, issue.message);
}

function mistake(name: string, value: unknown, source: string | undefined, cause: string): string {
  return `${name} = ${JSON.stringify(value)} (${source ?? 'default'}): ${cause}`;
}

function numberMistake(value: unknown, low: number, high: number): string | undefined {
  if (typeof value !== 'number') return 'not a number';
  if (value < low) return `below ${low}`;
  if (value > high) return `above ${high}`;
  return Number.isInteger(value) ? undefined : 'not whole';
}

function prefixMistake(value: string): string | undefined {
  const fix = `use small letters, digits and "-", such as pgraft`;
  if (value.length === 0) return `empty; ${fix}`;
  if (value.length > longestPrefix) {
    return `${value.length} characters, and host names have room for ${longestPrefix}; choose a shorter one`;
  }
  if (/[A-Z]/.test(value)) return `has capital letters; ${fix}`;
  if (/\s/.test(value)) return `has a space; ${fix}`;
  if (!/^[a-z0-9-]+$/.test(value)) return `has characters that a host name cannot have; ${fix}`;
  if (!/^[a-z].*(?<!-)$/.test(value)) return `does not start with a letter or ends with "-"; ${fix}`;
  return undefined;
}

function postgresSettingMistake(name: string, value: unknown): string | undefined {
  if (!['string', 'number', 'boolean'].includes(typeof value)) {
    return 'not text, a number, true or false; write the value as in postgresql.conf';
  }
  if (!/^[a-z_][a-z0-9_]*(\.[a-z_][a-z0-9_]*)?$/.test(name)) {
    return 'not the name of a PostgreSQL setting; write it as in postgresql.conf, in small letters';
  }
  // eslint-disable-next-line no-control-regex -- a line feed would begin another setting
  if (/[\u0000-\u001f\u007f]/.test(String(value))) return 'has a control character; write the value on one line';
  const reason = ownedPostgresSetting(name);
  return reason === undefined ? refusedValue(name, String(value)) : `belongs to the cluster (${reason}); remove it`;
}

/** A sharedMemory above the memory limit has no effect. That is a mistake only if the user chose the value. */
function memoryMistakes({ memory, sharedMemory }: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  const chosen = given.get('sharedMemory');
  if (chosen === undefined || memory === undefined || sharedMemory <= memory) return [];
  const cause = `above memory = ${memory}, towards which it counts, so it limits nothing; choose at most ${memory}`;
  return [mistake('sharedMemory', chosen.written, chosen.source, cause)];
}

/** With two archivers, each would miss the segments that the other has taken. */
function archivingMistakes({ backup, postgresSettings }: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  const own = archivingSettings(postgresSettings);
  if (backup === undefined || own.length === 0) return [];
  const { written, source } = given.get('backup') ?? {};
  return [
    mistake(
      'backup',
      written,
      source,
      `postgresSettings has ${own.join(', ')}, and backups archive by themselves; remove one of them`,
    ),
  ];
}

/** Check the port ranges of the servers. Each setting is already valid on its own. */
function portMistakes(settings: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  const { nodes, postgresPort, raftPort } = settings;
  const mistakes: string[] = [];
  const about = (key: Key, cause: string) =>
    mistake(key, given.get(key)?.written ?? settings[key], given.get(key)?.source, cause);
  for (const key of ['postgresPort', 'raftPort'] as const) {
    const last = settings[key] + nodes - 1;
    if (last > lastPort) {
      const cause = `${nodes} servers would need ports up to ${last}, above ${lastPort}; choose at most ${lastPort - nodes + 1}`;
      mistakes.push(about(key, cause));
    }
  }
  if (Math.abs(postgresPort - raftPort) < nodes) {
    const ranges = `${raftPort}-${raftPort + nodes - 1} overlaps postgresPort's ${postgresPort}-${postgresPort + nodes - 1}`;
    mistakes.push(about('raftPort', `${ranges}; choose ports at least ${nodes} apart`));
  }
  if (raftPort <= postgresPortInside && postgresPortInside < raftPort + nodes) {
    const cause = `${raftPort}-${raftPort + nodes - 1} holds ${postgresPortInside}, PostgreSQL's port inside each container`;
    mistakes.push(about('raftPort', `${cause}; choose a range without it`));
  }
  return mistakes.length > 0 ? mistakes : sharedPortMistakes(settings, about);
}

/** Check the health, pooler and exporter ports. A clash with a server's port is reported against these settings. */
function sharedPortMistakes(settings: ClusterSettings, about: (key: Key, cause: string) => string): string[] {
  const all = hostPorts(clusterTopology(settings));
  return (['healthPort', 'pooler', 'exporter'] as const).flatMap((setting) => {
    const own = all.filter((one) => one.setting === setting);
    const taken = (port: number) => all.find((other) => other.port === port && other.setting !== setting);
    const wrong = own.find(({ port }) => port > lastPort || taken(port) !== undefined);
    if (wrong === undefined) return [];
    const other = taken(wrong.port);
    const cause = other === undefined ? `above ${lastPort}` : `that of ${other.use} of ${other.container}`;
    return [about(setting, `port ${wrong.port} of ${wrong.container} would be ${cause}; choose another one`)];
  });
}

function list(names: Iterable<string>): string {
  return [...names].join(', ');
}

function mapValues<V, W>(record: Readonly<Record<string, V>>, change: (value: V) => W): Record<string, W> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value)]));
}
