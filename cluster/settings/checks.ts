/** Validates settings. All mistakes are reported together, each with the value, its source, the cause and the fix. Pure. */
import { oldestVersion } from '../postgres-version.js';
import type { z } from 'zod';
import { commandName } from '../../base/commands.mjs';
import { shownJson, withoutKeysAndLogins } from '../../base/redact.mjs';
import { portsInside } from '../endpoints.js';
import { eachMachine, isActive, machineIdOf, machinesOf } from '../hosts.js';
import { whyNotPreferable } from '../preferred-primary.js';
import { whyNoReportReplicas } from '../report-replicas.js';
import { clusterTopology, hostPorts, type HostPort } from '../topology.js';
import { archivingSettings } from './backup.js';
import { referenceMistakes } from './catalog.js';
import { isSetting, schema, settingNames, type ClusterSettings, type Key } from './schema.js';
import { standbyMistake } from './standby.js';
import { isInRange } from './subnet.js';
import { lastPort } from './types.js';

export interface Given {
  readonly value: unknown;
  /** The value as the user wrote it, before conversion. */
  readonly written: unknown;
  readonly source: string;
}

/** Everything that is wrong with the settings, one mistake a line. */
export class SettingsError extends Error {
  readonly mistakes: readonly string[];

  constructor(mistakes: readonly string[]) {
    const shown = mistakes.map(withoutKeysAndLogins);
    super(shown.join('\n'));
    this.mistakes = shown;
    this.name = 'SettingsError';
  }
}

/**
 * Validate settings that are given in code.
 *
 * @param source names that code in messages
 * @throws SettingsError with every mistake
 */
export function checkSettings(settings: Readonly<Record<string, unknown>>, source: string): ClusterSettings {
  // the result of parseSettings() has `backup: false` in this form
  const { declinesBackup, isHealthPortPicked, ...rest } = settings;
  const values: typeof settings = declinesBackup === true ? { ...rest, backup: rest['backup'] ?? false } : rest;
  const defaults: Readonly<Record<string, unknown>> = schema.parse({});
  // `values` may come from parseSettings(), whose defaults must not count as the user's choices
  const isChosen = (key: string, value: unknown) =>
    value !== defaults[key] || (key === 'nodes' && values['hosts'] !== undefined);
  const given = Object.entries(values).filter(([key, value]) => value !== undefined && isChosen(key, value));
  const unknown = given.filter(([key]) => !isSetting(key));
  const checked = check(
    new Map(given.filter(([key]) => isSetting(key)).map(([key, value]) => [key, { value, written: value, source }])),
    unknown.map(
      ([key]) => `${key} (${source}): no such setting; remove it, or choose one of ${settingNames.join(', ')}`,
    ),
    { inCode: true },
  );
  return isHealthPortPicked === true ? { ...checked, isHealthPortPicked } : checked;
}

/** @param inCode the settings are the props of a construct */
export function check(given: ReadonlyMap<string, Given>, mistakes: string[], { inCode = false } = {}): ClusterSettings {
  const result = schema.safeParse(Object.fromEntries([...given].map(([key, { value }]) => [key, value])));
  if (!result.success) {
    throw new SettingsError([...mistakes, ...result.error.issues.map((issue) => describe(issue, given))]);
  }
  const hasHosts = result.data.hosts !== undefined;
  const settings: ClusterSettings = {
    ...result.data,
    nodes: machinesOf(result.data)?.filter(isActive).length ?? result.data.nodes,
    protectData: result.data.protectData ?? hasHosts,
    ...(hasHosts && given.get('backup')?.value === false && { declinesBackup: true }),
  };
  mistakes.push(
    ...portMistakes(settings, given),
    ...memoryMistakes(settings, given),
    ...releaseMistakes(settings, given),
    ...archivingMistakes(settings, given),
    ...logicalMistakes(settings, given),
    ...hostsMistakes(settings, given, inCode),
    ...firewallMistakes(settings, given),
    ...preferenceMistakes(settings, given),
    ...[standbyMistake(settings) ?? []]
      .flat()
      .map((cause) => mistake('standbyOf', given.get('standbyOf')?.written, given.get('standbyOf')?.source, cause)),
    ...reportMistakes(settings, given),
    ...tlsMistakes(settings, given),
    ...subnetMistakes(settings, given),
    ...referenceMistakes(settings).map(({ path: [key, ...rest], value, cause }) =>
      mistake([key, ...rest.map((name) => JSON.stringify(name))].join(' '), value, given.get(key)?.source, cause),
    ),
  );
  if (mistakes.length > 0) throw new SettingsError(mistakes);
  return settings;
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
  // only the innermost name tells what the value is: a role may be called token_service
  const innermost = /([^"]*)"?$/.exec(name)?.[1] ?? name;
  // a certificate may have been given in place of its path
  const given = `${name} = ${shownJson(innermost, value)}`.replaceAll(/-----BEGIN[^"]*/g, '-----BEGIN…');
  // the URL of the heartbeat may have been given in place of its variable
  const isSecret = name === 'heartbeat' && !/^heartbeat = "?\w*"?$/.test(given);
  return `${isSecret ? 'heartbeat = …' : given} (${source ?? 'default'}): ${cause}`;
}

/** A sharedMemory above the memory limit has no effect. That is a mistake only if the user chose the value. */
function memoryMistakes({ memory, sharedMemory }: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  const chosen = given.get('sharedMemory');
  if (chosen === undefined || memory === undefined || sharedMemory <= memory) return [];
  const cause = `above memory = ${memory}, towards which it counts, so it limits nothing; choose at most ${memory}`;
  return [mistake('sharedMemory', chosen.written, chosen.source, cause)];
}

/** An image also has the older version, so a release of that one stays valid through an upgrade. */
function releaseMistakes(settings: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  const { postgresVersion: version, postgresRelease: release } = settings;
  if (release === undefined || [oldestVersion, version].some((one) => release.startsWith(`${one}.`))) return [];
  const cause = `no release of PostgreSQL ${version}, the postgresVersion; set that to the cluster's version, or write a version of the package postgresql-${version}`;
  return [mistake('postgresRelease', release, given.get('postgresRelease')?.source, cause)];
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

/** What `logicalReplication` sets on each server. Slots follow the primary only with these values. */
const logicalSettings: Readonly<Record<string, RegExp | undefined>> = {
  wal_level: /^logical$/i,
  hot_standby_feedback: /^(on|true|yes|1)$/i,
  sync_replication_slots: undefined,
  synchronized_standby_slots: undefined,
};

function logicalMistakes(settings: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  const own = Object.entries(settings.postgresSettings)
    .filter(([name, value]) => Object.hasOwn(logicalSettings, name) && logicalSettings[name]?.test(value) !== true)
    .map(([name, value]) => `${name} = ${value}`);
  if (settings.logicalReplication !== true || own.length === 0) return [];
  const { written, source } = given.get('logicalReplication') ?? {};
  const cause = `postgresSettings has ${own.join(', ')}, which logicalReplication sets by itself; remove that from postgresSettings`;
  return [mistake('logicalReplication', written, source, cause)];
}

function tlsMistakes(settings: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  const about = (key: Key, cause: string) => mistake(key, given.get(key)?.written, given.get(key)?.source, cause);
  const { hosts, tls, requireTls, postgresSettings } = settings;
  if (hosts === undefined && tls === undefined) {
    const cause = 'a certificate is presented over TLS, which the cluster does not have; set tls, too';
    return [
      ...(requireTls === true ? [about('requireTls', 'without tls no client could connect; set tls, too')] : []),
      ...Object.entries(settings.roles ?? {})
        .filter(([, { clientCertificate }]) => clientCertificate === true)
        .map(([role]) =>
          mistake(`roles ${JSON.stringify(role)} "clientCertificate"`, true, given.get('roles')?.source, cause),
        ),
    ];
  }
  const turnedOff = (['tls', 'requireTls'] as const).filter((key) => given.get(key)?.value === false);
  const own = Object.keys(postgresSettings).filter((name) => /^ssl(_|$)/.test(name));
  const clash = `postgresSettings has ${own.join(', ')}, and the cluster sets up TLS by itself; remove those, and name a certificate of your own in tls`;
  return [
    ...(hosts === undefined ? [] : turnedOff.map((key) => about(key, 'with hosts TLS is always required; remove it'))),
    ...(own.length === 0 ? [] : [about(tls === undefined ? 'hosts' : 'tls', clash)]),
  ];
}

function firewallMistakes({ firewall, hosts }: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  if (firewall === undefined || hosts !== undefined) return [];
  const cause =
    'that is for the machines of hosts; remove it, and choose with bindAddress where the ports are published';
  return [mistake('firewall', given.get('firewall')?.written, given.get('firewall')?.source, cause)];
}

/** Recorded hosts lack the machines that have gone, and must not keep a command from the cluster. */
function preferenceMistakes(settings: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  if (given.get('hosts')?.source.startsWith('cluster.json') === true) return [];
  const { preferredPrimary } = settings;
  const cause = preferredPrimary && whyNotPreferable({ ...clusterTopology(settings), preferredPrimary });
  return cause ? [mistake('preferredPrimary', preferredPrimary, given.get('preferredPrimary')?.source, cause)] : [];
}

function reportMistakes(settings: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  const { reportReplicas } = settings;
  if (reportReplicas === undefined || given.get('hosts')?.source.startsWith('cluster.json') === true) return [];
  const { nodes, machines = nodes } = clusterTopology(settings);
  const cause = whyNoReportReplicas(
    reportReplicas,
    machines.map(({ id }) => id),
  );
  return cause ? [mistake('reportReplicas', reportReplicas, given.get('reportReplicas')?.source, cause)] : [];
}

function subnetMistakes({ subnet, dockerProvider }: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  if (subnet === undefined || dockerProvider !== 'embedded') return [];
  const cause =
    "the embedded provider cannot choose one; remove it, and set default-address-pools in Docker's daemon.json";
  return [mistake('subnet', subnet, given.get('subnet')?.source, cause)];
}

/** What does not go with `hosts`. */
function hostsMistakes(settings: ClusterSettings, given: ReadonlyMap<string, Given>, inCode: boolean): string[] {
  const { hosts, nodes, backup, bindAddress, subnet, dockerProvider, shrinkBelowMajority } = settings;
  if (hosts === undefined) {
    const cause = 'that is for hosts; write an address of this machine, such as 127.0.0.1';
    return bindAddress === eachMachine
      ? [mistake('bindAddress', bindAddress, given.get('bindAddress')?.source, cause)]
      : [];
  }
  const hidden = machinesOf(settings)?.find(({ address }) => subnet !== undefined && isInRange(address, subnet));
  const counted = given.get('nodes');
  // an unchanged checkout has nodes in its cdktf.json
  const isCounted = counted !== undefined && !/(cdktf|settings)\.json/.test(counted.source);
  const removal = inCode
    ? 'delete the cluster with its data: first deploy protectData: false without these marks, then set shrinkBelowMajority'
    : `run ${commandName('destroy')}`;
  const causes: Partial<Record<Key, string | false>> = {
    hosts:
      nodes === 0 && !(inCode && shrinkBelowMajority) && `every machine is leaving or lost; add one, or ${removal}`,
    nodes:
      isCounted &&
      counted.value !== nodes &&
      `hosts has ${nodes} active machines, and each has one server; leave nodes out`,
    backup:
      backup !== undefined &&
      backup.s3 === undefined &&
      'with hosts, a volume would scatter the archive over the machines; add "s3" with a bucket and an endpoint',
    bindAddress:
      !['127.0.0.1', '0.0.0.0', eachMachine].includes(bindAddress) &&
      'with hosts it is for the poolers and the exporter of every machine; choose 127.0.0.1 or 0.0.0.0, or "machine" for the address of each',
    subnet:
      hidden !== undefined &&
      `it has ${hidden.address} of machine ${hidden.id}, which the others would no longer reach; choose another range`,
    dockerProvider:
      dockerProvider === 'embedded' &&
      'hosts needs the provider kreuzwerker/docker, and the embedded one has no SSH; choose registry, and run node setup.mjs ' +
        "where Terraform's registry or conda-forge can be reached",
  };
  return Object.entries(causes).flatMap(([key, cause]) =>
    typeof cause === 'string' ? [mistake(key, given.get(key)?.written, given.get(key)?.source, cause)] : [],
  );
}

/** Check the port ranges of the servers. Each setting is already valid on its own. */
function portMistakes(settings: ClusterSettings, given: ReadonlyMap<string, Given>): string[] {
  const { nodes, postgresPort, raftPort } = settings;
  const mistakes: string[] = [];
  const about = (key: Key, cause: string) =>
    mistake(key, given.get(key)?.written ?? settings[key], given.get(key)?.source, cause);
  if (settings.hosts !== undefined) {
    if (postgresPort !== raftPort) return sharedPortMistakes(settings, about);
    return [about('raftPort', 'the same as postgresPort; choose another one')];
  }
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
  if (raftPort <= portsInside.postgres && portsInside.postgres < raftPort + nodes) {
    const cause = `${raftPort}-${raftPort + nodes - 1} holds ${portsInside.postgres}, PostgreSQL's port inside each container`;
    mistakes.push(about('raftPort', `${cause}; choose a range without it`));
  }
  return mistakes.length > 0 ? mistakes : sharedPortMistakes(settings, about);
}

/** Check the health, pooler and exporter ports. A clash with a server's port is reported against these settings. */
function sharedPortMistakes(settings: ClusterSettings, about: (key: Key, cause: string) => string): string[] {
  const topology = clusterTopology(settings);
  // all machines have the same ports
  const isOnFirst = ({ container }: HostPort) => machineIdOf(settings.prefix, container) === topology.nodes[0]?.id;
  const all = hostPorts(topology).filter((one) => topology.machines === undefined || isOnFirst(one));
  return (['healthPort', 'pooler', 'exporter'] as const).flatMap((setting) => {
    const own = all.filter((one) => one.setting === setting);
    const taken = (one: HostPort) => all.find((other) => other.port === one.port && other !== one);
    const wrong = own.find((one) => one.port > lastPort || taken(one) !== undefined);
    if (wrong === undefined) return [];
    const other = taken(wrong);
    const cause = other === undefined ? `above ${lastPort}` : `that of ${other.use} of ${other.container}`;
    return [about(setting, `port ${wrong.port} of ${wrong.container} would be ${cause}; choose another one`)];
  });
}
