/** The declared containers and cluster as plain values, and the hashes that detect changes in them. Pure. */
import { createHash } from 'node:crypto';
import { declaredPackages } from './declared-packages.js';
import { addressOf, portsInside } from './endpoints.js';
import type { HookCluster } from './hook-input.js';
import { endpointLabel, healthLabel } from './hosts.js';
import { buildArgumentsOf } from './image-tag.js';
import { reportVariable } from './report-replicas.js';
import { ownHeartbeat } from './settings/heartbeat.js';
import {
  declaredLimits,
  postgresConfLines,
  reloadableLines,
  senderLimit,
  splitPostgresSettings,
} from './settings/postgres.js';
import { settingNames, settingTable, type ClusterSettings } from './settings/schema.js';
import { declaredTls } from './tls.js';
import {
  clusterLabel,
  clusterTopology,
  definitionLabel,
  nodeLabel,
  packagesLabel,
  patchLabel,
  peerEndpoint,
  releaseLabel,
  type ClusterTopology,
  type NodeSpec,
} from './topology.js';

/** Seconds from SIGTERM to SIGKILL: enough for a leadership transfer and a fast shutdown. */
const stopSeconds = 60;

/** A node's container, without its volume, its network and its memory limit, which Docker changes in place. */
export function containerDefinition(spec: NodeSpec, settings: ClusterSettings, image: string) {
  const { packages } = declaredPackages(settings);
  const definition = {
    name: spec.container,
    hostname: spec.hostname,
    image,
    env: environment(spec, settings),
    restart: 'unless-stopped',
    // with must_run true a mere plan deletes a stopped container
    mustRun: false,
    stopTimeout: stopSeconds,
    destroyGraceSeconds: stopSeconds,
    shmSize: settings.sharedMemory,
    logDriver: 'json-file',
    logOpts: { 'max-size': '10m', 'max-file': '3' },
    labels: [
      { label: clusterLabel, value: settings.prefix },
      { label: nodeLabel, value: String(spec.id) },
      // Docker changes a limit in place but cannot lift one: a changed label replaces the container
      ...(settings.memory === undefined ? [] : [{ label: 'pgraft.memory', value: 'limited' }]),
      // the image tag contains these only as a hash
      ...(settings.patchDate === undefined ? [] : [{ label: patchLabel, value: settings.patchDate }]),
      ...(settings.postgresRelease === undefined ? [] : [{ label: releaseLabel, value: settings.postgresRelease }]),
      ...(packages.length === 0 ? [] : [{ label: packagesLabel, value: packages.join(',') }]),
      ...(spec.address === undefined ? [] : addressLabels(spec)),
    ],
    // the machine's firewall applies to a server in its network, but not to a published port
    ...(spec.address === undefined ? { ports: publishedPorts(spec, settings) } : { networkMode: 'host' }),
    ...declaredAttributes(settings),
  };
  const hash = definitionHash(definition);
  return { ...definition, labels: [...definition.labels, { label: definitionLabel, value: hash }] };
}

/** The settings that are attributes of the container as they are. One that is unset leaves no mark on the definition. */
function declaredAttributes(settings: ClusterSettings): Record<string, string> {
  return Object.fromEntries(
    settingNames.flatMap((key) => {
      const [{ attribute }, value] = [settingTable[key], settings[key]];
      if (attribute === undefined || value === undefined) return [];
      return [[attribute, typeof value === 'string' ? value : JSON.stringify(value)]];
    }),
  );
}

/** The definition hash of each declared node, by id. Its container has the same hash in a label. */
export function declaredDefinitions(
  { nodes }: ClusterTopology,
  settings: ClusterSettings,
  image: string,
): Record<string, string> {
  return Object.fromEntries(
    nodes.map((spec) => {
      const { labels } = containerDefinition(spec, settings, image);
      return [String(spec.id), labels.find(({ label }) => label === definitionLabel)?.value ?? ''];
    }),
  );
}

/** Never add secrets: `docker inspect` shows these. Reloadable settings are sent to the running servers instead. */
function environment(spec: NodeSpec, settings: ClusterSettings): string[] {
  return [
    `PGRAFT_NODE_ID=${spec.id}`,
    `PGRAFT_NAME=${spec.name}`,
    `PGRAFT_LISTEN_ADDRESS=${addressOf({ host: spec.address ?? '0.0.0.0', port: spec.raftPort })}`,
    `PGRAFT_ADVERTISE_ADDRESS=${spec.raftAddress}`,
    `PGRAFT_PRELOAD_LIBRARIES=${settings.preloadLibraries.join(',')}`,
    `PGRAFT_POSTGRES_SETTINGS=${postgresConfLines(splitPostgresSettings(settings.postgresSettings).restart)}`,
    ...(settings.logicalReplication === true ? ['PGRAFT_LOGICAL_REPLICATION=on'] : []),
    ...(settings.maxConsumers === undefined ? [] : [`PGRAFT_MAX_CONSUMERS=${settings.maxConsumers}`]),
    ...(settings.maxCopyRate === undefined ? [] : [`PGRAFT_MAX_COPY_RATE=${settings.maxCopyRate}`]),
    ...(spec.reportReplica === true ? [`${reportVariable}=yes`] : []),
    ...machineEnvironment(spec),
  ];
}

function machineEnvironment({ address: host, postgresPort, healthPort = portsInside.health }: NodeSpec): string[] {
  if (host === undefined) return [];
  return [
    `PGRAFT_POSTGRES_ADDRESS=${host}`,
    `PGRAFT_HEALTH_ADDRESS=${addressOf({ host, port: healthPort })}`,
    `PGPORT=${postgresPort}`,
    'PGRAFT_TLS=required',
    // a lost machine may come back with a server that does not know of its removal
    'PGRAFT_CONFIRM_MEMBERSHIP=yes',
  ];
}

/** Commands find these in the published ports of a server that has some. */
function addressLabels(spec: NodeSpec) {
  return [
    { label: endpointLabel, value: addressOf(peerEndpoint(spec)) },
    { label: healthLabel, value: String(spec.healthPort ?? portsInside.health) },
  ];
}

function publishedPorts({ postgresPort, raftPort, healthPort }: NodeSpec, { bindAddress }: ClusterSettings) {
  return [
    published(portsInside.postgres, postgresPort, bindAddress),
    published(raftPort, raftPort, bindAddress),
    ...(healthPort === undefined ? [] : [published(portsInside.health, healthPort, bindAddress)]),
  ];
}

function published(internal: number, external: number, ip: string) {
  return { internal, external, ip, protocol: 'tcp' };
}

/** Identifies the inputs of a trial. Servers get a configuration only after a trial with the same hash has passed. */
export function trialHash({
  server,
  reloadable,
  backup,
}: Pick<HookCluster, 'server' | 'reloadable' | 'backup'>): string {
  // the place of a file has no effect on the image
  const tried = { ...server, packageFiles: undefined };
  return definitionHash([tried, reloadable, ...(backup === undefined ? [] : [backup.s3 ?? 'volume'])]);
}

/** A short hash of the definition's JSON. */
export function definitionHash(definition: object): string {
  return createHash('sha256').update(JSON.stringify(definition)).digest('hex').slice(0, 12);
}

/** The description of the declared cluster that every hook receives. @param image tag of the node image */
export function hookCluster(settings: ClusterSettings, image: string): HookCluster {
  const topology = clusterTopology(settings);
  const [first] = topology.nodes;
  if (first === undefined) throw new Error('a cluster has one server at least');
  const { memory = 0 } = settings;
  const attributes = declaredAttributes(settings);
  const tls = declaredTls(settings, topology);
  const { files } = declaredPackages(settings);
  const heartbeat = ownHeartbeat(settings);
  return {
    ...topology,
    ...(settings.firewall !== undefined && { firewall: settings.firewall }),
    ...(settings.preferredPrimary !== undefined && { preferredPrimary: settings.preferredPrimary }),
    definitions: declaredDefinitions(topology, settings, image),
    server: {
      image,
      buildArguments: buildArgumentsOf(settings),
      memory,
      environment: containerDefinition(first, settings, image).env,
      ...(Object.keys(attributes).length > 0 && { attributes }),
      ...(files.length > 0 && { packageFiles: files }),
      ...(settings.imageRepository !== undefined && { repository: settings.imageRepository }),
    },
    reloadable: reloadableLines(settings),
    ...(settings.backup !== undefined && { backup: settings.backup }),
    ...(settings.declinesBackup && { declinesBackup: true }),
    ...(settings.standbyOf !== undefined && { standbyOf: settings.standbyOf }),
    ...(heartbeat !== undefined && { heartbeat }),
    ...(tls !== undefined && { tls }),
    limits: declaredLimits({ ...settings.postgresSettings, ...senderLimit(settings.maxConsumers) }),
    ...(settings.dropDatabases !== undefined && { dropDatabases: [...settings.dropDatabases] }),
    ...(settings.maxUpgradePause !== undefined && { maxUpgradePause: settings.maxUpgradePause }),
    ...(settings.upgradeWithoutBackup === true && { upgradeWithoutBackup: true }),
    shrinkBelowMajority: settings.shrinkBelowMajority,
    protectData: settings.protectData,
  };
}
