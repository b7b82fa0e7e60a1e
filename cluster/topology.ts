/**
 * From settings to servers: every name, port and address of a cluster, computed in one place.
 *
 * Names are a contract with users and with the state on disk: node i keeps its names whatever N is.
 */

import { namingOf, waysToPooler, waysToServer } from './client-hosts.js';
import {
  addressOf,
  endpointUrl,
  insideEndpoint,
  portsInside,
  serverPort,
  serversUrl,
  type Endpoint,
  type TargetSession,
} from './endpoints.js';
import { type ExporterSettings, type ExporterSpec, exporterOf } from './exporter.js';
import { isActive, machineIdOf, machinesOf, onMachine, type Hosts, type Machine } from './hosts.js';
import { type PoolerSettings, type PoolerSpec, poolersOf } from './pooler.js';
import { reportReplicasAmong, withoutReportReplicas } from './report-replicas.js';

/** The most servers a cluster can have; also the number of hook slots that are always declared. */
export const maximumNodes = 9;

/** Every id that a server, and so a machine, can have. */
export const possibleIds: readonly number[] = Array.from({ length: maximumNodes }, (_, index) => index + 1);

/** Docker label of everything that belongs to a cluster; its value is the prefix. */
export const clusterLabel = 'pgraft.cluster';

/** Docker label of a pooler's container; its value is the role that the pooler routes to. */
export const poolerLabel = 'pgraft.pooler';

/** Docker label of the pooler for writes, unless its session port is declared; its value is a `SessionChoice`. */
export const sessionLabel = 'pgraft.session';

/** Docker label of the exporter's container; its value is `prometheus`. */
export const exporterLabel = 'pgraft.exporter';

/** Docker label of a node's container; its value is the node's id. */
export const nodeLabel = 'pgraft.node';
/** On the temporary container of a restore: the volume that it writes to. */
export const restoringLabel = 'pgraft.restoring';

/** Docker label of a node's container; its value is the hash of the container's definition. */
export const definitionLabel = 'pgraft.definition';

/** Docker label of a node's container; its value lists the image's extra packages (package-names.ts), comma-separated. */
export const packagesLabel = 'pgraft.packages';

/** Docker label of a node's container; its value is the requested PostgreSQL release, if any. */
export const releaseLabel = 'pgraft.postgres';

/** Docker label of a node's container; its value is the setting patchDate, if that is set. */
export const patchLabel = 'pgraft.patched';

/** Docker label that a node's container inherits from its image; its value tells how that rewinds (images/server/Dockerfile). */
export const rewindLabel = 'pgraft.rewind';

/** Tells a node's declared variables from those of its image, with which Docker mixes them. @param variable `name=value` */
export function isDeclaredVariable(variable: string): boolean {
  return /^(PGRAFT_|PGPORT=)/.test(variable);
}

/** What the topology is computed from; `ClusterSettings` has these fields. */
export interface TopologyProps {
  /** Number of servers, 1 to 9. */
  readonly nodes: number;
  /** @default - all servers run on the local engine */
  readonly hosts?: Hosts | undefined;
  /** Their ids. @default - every server votes */
  readonly reportReplicas?: readonly number[] | undefined;
  /** Prefix of every Docker name. */
  readonly prefix: string;
  /** PostgreSQL's port of node 1 on the host. */
  readonly postgresPort: number;
  /** Raft's port of node 1, inside and on the host. */
  readonly raftPort: number;
  /** Health checks of node 1 on the host. @default - they are not published */
  readonly healthPort?: number | undefined;
  /** Host address that ports are published on. */
  readonly bindAddress: string;
  readonly pooler?: PoolerSettings | undefined;
  readonly exporter?: ExporterSettings | undefined;
}

/** One server. */
export interface NodeSpec {
  /** 1 to 9; the Raft id. */
  readonly id: number;
  /** `primary` for node 1, else `replica{id-1}`; the name says nothing about the role. */
  readonly name: string;
  readonly container: string;
  readonly volume: string;
  readonly hostname: string;
  /** The address of its machine, which it listens on. @default - it is on the cluster's network, without `hosts` */
  readonly address?: string | undefined;
  /** PostgreSQL on the host. */
  readonly postgresPort: number;
  /** Raft inside the network and on the host. */
  readonly raftPort: number;
  /** The host port for health checks, if it is published. */
  readonly healthPort?: number | undefined;
  /** The `host:port` at which peers reach this server's Raft member. */
  readonly raftAddress: string;
  /** @default - it votes */
  readonly reportReplica?: true | undefined;
}

/** A whole cluster as declared. */
export interface ClusterTopology {
  readonly prefix: string;
  readonly network: string;
  /** Network alias that all nodes share, for clients only. */
  readonly alias: string;
  readonly bindAddress: string;
  /** By rising id. With `hosts`, those of the active machines. */
  readonly nodes: readonly NodeSpec[];
  /** In all states. @default - all servers run on the local engine */
  readonly machines?: readonly Machine[] | undefined;
  /** @default - there are none */
  readonly poolers?: readonly PoolerSpec[] | undefined;
  /** @default - there is none */
  readonly exporter?: ExporterSpec | undefined;
  /** With `hosts`, in place of `exporter`: one on each active machine. @default - there are none */
  readonly exporters?: readonly ExporterSpec[] | undefined;
}

/** The name of node `id` without prefix. */
export function nodeName(id: number): string {
  return id === 1 ? 'primary' : `replica${id - 1}`;
}

/** Container (and host) name of node `id`, whether or not the node is declared now. */
export function containerName(prefix: string, id: number): string {
  return `${prefix}-${nodeName(id)}`;
}

/** Volume name of node `id`, whether or not the node is declared now. */
export function volumeName(prefix: string, id: number): string {
  return `${containerName(prefix, id)}-data`;
}

/** Name of the volume with the login credentials for application containers. */
export function credentialsVolume(prefix: string): string {
  return `${prefix}-credentials`;
}

/** Name of the default backup volume. It is not in Terraform's state, so a destroy keeps it. */
export function backupsVolume(prefix: string): string {
  return `${prefix}-backups`;
}

/** The mount point of the backup volume. */
export const backupsDirectory = '/var/lib/pgbackrest';

/** Name of the network that all nodes are on. */
export function networkName(prefix: string): string {
  return `${prefix}-network`;
}

/** The cluster that `props` describe; `props` are valid settings. */
export function clusterTopology(props: TopologyProps): ClusterTopology {
  const machines = machinesOf(props);
  if (machines !== undefined) return topologyOn(machines, props);
  const exporter = exporterOf(props);
  // of all slots, so that the session address stays where it is when the cluster grows
  const slots = Array.from({ length: maximumNodes }, (_, index) => nodeSpec(props, index + 1));
  const poolers = poolersOf(
    props,
    hostPorts({ nodes: slots, exporter }).map(({ port }) => port),
  );
  return {
    prefix: props.prefix,
    network: networkName(props.prefix),
    alias: props.prefix,
    bindAddress: props.bindAddress,
    nodes: slots.slice(0, props.nodes),
    ...(poolers.length > 0 && { poolers }),
    ...(exporter !== undefined && { exporter }),
  };
}

/** Every machine has a server and its own companions, all at the same ports. */
function topologyOn(machines: readonly Machine[], props: TopologyProps): ClusterTopology {
  const { prefix, postgresPort, raftPort, healthPort = portsInside.health } = props;
  const active = machines.filter(isActive);
  const onEach = <T extends { container: string }>(specs: readonly T[]) =>
    active.flatMap(({ id }) =>
      specs.map((spec) => ({ ...spec, container: onMachine(spec.container, id), machine: id })),
    );
  const exporter = exporterOf(props);
  const poolers = onEach(poolersOf(props, [postgresPort, raftPort, healthPort, ...(exporter ? [exporter.port] : [])]));
  return {
    prefix,
    network: networkName(prefix),
    alias: prefix,
    bindAddress: props.bindAddress,
    nodes: active.map(({ id, address }) => {
      const raftAddress = addressOf({ host: address, port: raftPort });
      return { ...nodeSpec(props, id), address, postgresPort, raftPort, healthPort, raftAddress };
    }),
    machines,
    ...(poolers.length > 0 && { poolers }),
    ...(exporter !== undefined && { exporters: onEach([exporter]) }),
  };
}

/** Where the other servers and the companions reach a server's PostgreSQL. */
export function peerEndpoint({ address, hostname, postgresPort }: NodeSpec): Endpoint {
  return address === undefined ? insideEndpoint('postgres', hostname) : { host: address, port: postgresPort };
}

/** The ids of the active machines; without `hosts`, undefined for the one engine. */
export function placesOf({ machines }: Pick<ClusterTopology, 'machines'>): (number | undefined)[] {
  return machines?.filter(isActive).map(({ id }) => id) ?? [undefined];
}

/** The exporters of a cluster, with or without `hosts`. */
export function exportersOf({
  exporter,
  exporters = [],
}: Pick<ClusterTopology, 'exporter' | 'exporters'>): readonly ExporterSpec[] {
  return exporter === undefined ? exporters : [exporter];
}

/** A port that a cluster has on the host. */
export interface HostPort {
  readonly port: number;
  readonly container: string;
  /** The service behind the port. */
  readonly use: 'PostgreSQL' | 'Raft' | 'health checks' | 'the pooler' | 'the session address' | 'the exporter';
  /** The setting that chooses it. */
  readonly setting: 'postgresPort' | 'raftPort' | 'healthPort' | 'pooler' | 'exporter';
}

/** Every port that a cluster has on the host. With `hosts`, machineIdOf() of `container` tells the machine. */
export function hostPorts({
  nodes,
  poolers = [],
  ...rest
}: Pick<ClusterTopology, 'nodes' | 'poolers' | 'exporter' | 'exporters'>): HostPort[] {
  return [
    ...nodes.flatMap(({ container, postgresPort, raftPort, healthPort }): HostPort[] => [
      { port: postgresPort, container, use: 'PostgreSQL', setting: 'postgresPort' },
      { port: raftPort, container, use: 'Raft', setting: 'raftPort' },
      ...(healthPort === undefined
        ? []
        : [{ port: healthPort, container, use: 'health checks', setting: 'healthPort' } as const]),
    ]),
    ...poolers.map(({ port, container }) => ({ port, container, use: 'the pooler', setting: 'pooler' }) as const),
    ...poolers.flatMap(({ sessionPort: port, container }): HostPort[] =>
      port === undefined ? [] : [{ port, container, use: 'the session address', setting: 'pooler' }],
    ),
    ...exportersOf(rest).map(
      ({ port, container }) => ({ port, container, use: 'the exporter', setting: 'exporter' }) as const,
    ),
  ];
}

/** The ports that two clusters both want on one machine. */
export function sharedPorts(one: ClusterTopology, other: ClusterTopology): number[] {
  const placed = (topology: ClusterTopology) =>
    hostPorts(topology).map(({ port, container }) => {
      const machine = topology.machines?.find(({ id }) => id === machineIdOf(topology.prefix, container));
      return { port, address: machine?.address };
    });
  const taken = placed(other);
  const shared = placed(one).filter(({ port, address }) =>
    taken.some((it) => it.port === port && it.address === address),
  );
  return [...new Set(shared.map(({ port }) => port))];
}

/**
 * The libpq URL of all declared nodes, for role and database `app`, without the password. Reads avoid the report
 * replicas. Writes try them too, because a recovery may have made one the primary.
 */
export function connectionUrl(
  topology: ClusterTopology,
  targetSession: TargetSession,
  naming = namingOf(undefined),
): string {
  const voters = withoutReportReplicas(topology.nodes);
  const nodes = targetSession === 'prefer-standby' && voters.length > 0 ? voters : topology.nodes;
  const endpoints = nodes.map((node) => waysToServer(topology, node, naming).outside);
  return serversUrl('app', endpoints, targetSession);
}

/** Like connectionUrl(), for the report replicas alone; undefined without any. */
export function reportUrl(topology: ClusterTopology, naming = namingOf(undefined)): string | undefined {
  const endpoints = reportReplicasAmong(topology.nodes).map((node) => waysToServer(topology, node, naming).outside);
  return endpoints.length === 0 ? undefined : serversUrl('app', endpoints, 'prefer-standby');
}

/** The URL of the session address on the host, for role and database `app`, without the password; undefined without poolers. */
export function sessionUrl(topology: ClusterTopology, naming = namingOf(undefined)): string | undefined {
  const pooler = topology.poolers?.find(({ leads }) => leads === 'primary');
  if (pooler?.sessionPort === undefined) return undefined;
  return endpointUrl('app', waysToPooler(topology, pooler, 'session', naming).outside);
}

function nodeSpec(props: TopologyProps, id: number): NodeSpec {
  const container = containerName(props.prefix, id);
  const raftPort = serverPort(props.raftPort, id);
  return {
    id,
    name: nodeName(id),
    container,
    volume: volumeName(props.prefix, id),
    hostname: container,
    postgresPort: serverPort(props.postgresPort, id),
    raftPort,
    ...(props.healthPort !== undefined && { healthPort: serverPort(props.healthPort, id) }),
    raftAddress: addressOf({ host: container, port: raftPort }),
    ...(props.reportReplicas?.includes(id) === true && { reportReplica: true }),
  };
}
