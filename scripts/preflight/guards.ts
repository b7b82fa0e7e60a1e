/** Checks before anything is created: the cluster's ports and Docker names must be free. */
import { createServer } from 'node:net';
import { commandName, projectNoun } from '../../base/commands.mjs';
import type { HookCluster } from '../../cluster/hook-input.js';
import { portOf, type Endpoint } from '../../cluster/endpoints.js';
import { endpointLabel, healthLabel, type Machine } from '../../cluster/hosts.js';
import { statePath } from '../../cluster/state-path.js';
import { variableOf, type Key } from '../../cluster/settings/schema.js';
import { clusterLabel, exportersOf, hostPorts, type ClusterTopology } from '../../cluster/topology.js';
import { isDeployUnfinished } from '../state/deploy-record.js';
import { onEachMachine } from './each-machine.js';
import { projectDirectory } from '../lib/paths.js';
import { protectedPorts } from '../access/protection.js';
import { $ } from '../lib/shell.js';
import { deployedIds } from '../state/terraform-state.js';
import { fromAll, onTheirEngines, type Engines } from '../access/engines.js';
import { dockerAt } from '../access/docker-errors.js';
import type { Engine } from '../access/engine.js';
import type { Listed } from '../access/engine-lists.js';
import { isListenedOn, listenersOn } from '../access/machine-facts.js';
import { boundAddress } from '../../cluster/hosts.js';

/** A running container that has ports on the host. */
export interface Publisher {
  readonly container: string;
  /** The label pgraft.cluster; empty if missing. */
  readonly cluster: string;
  readonly ports: readonly number[];
}

/** An object in Docker by name. */
export interface NamedObject {
  readonly kind: 'container' | 'network' | 'volume';
  readonly name: string;
  /** Docker's id; a volume has only its name. */
  readonly id: string;
  /** The label pgraft.cluster; empty if missing. */
  readonly cluster: string;
  /** @default - it is on the local engine */
  readonly machine?: Machine | undefined;
}

/** A port that is in use. */
export interface BusyPort {
  readonly port: number;
  /** The container or process that listens on it, if known. */
  readonly holder: string | undefined;
}

/** A cluster to be created. The fixes differ for one in a user's stack, which reads no variables. */
type Declared = ClusterTopology & Pick<HookCluster, 'ownStack'>;

export interface ObstacleOptions {
  /** Ignore the leftovers of a killed first deploy, because a sweep will remove them. */
  readonly sweepComes?: boolean;
  /** The prefixes of the clusters that the same deploy deletes. Their ports count as free, unless they are protected. */
  readonly deleted?: readonly string[];
}

/**
 * One message for each obstacle to creating the missing parts of the cluster. Objects in its Terraform state are not
 * obstacles.
 *
 * @throws UserError when the Docker engine does not answer, or Terraform's state is damaged
 */
export async function findObstacles(
  topology: Declared,
  docker: Engines,
  { sweepComes = false, deleted = [] }: ObstacleOptions = {},
): Promise<string[]> {
  if (docker.machines !== undefined)
    return onEachMachine(topology, docker, async (part, one) => findObstacles(part, one, { sweepComes, deleted }));
  const { prefix } = topology;
  const [busy, objects, reserved] = await Promise.all([
    findPortObstacles(topology, docker, deleted),
    listObjects(docker),
    protectedPorts(docker),
  ]);
  // Terraform silently adopts an existing volume, which is safe only if our own unfinished deploy created it
  const unmanaged = (await unmanagedAmong(objects, prefix)).filter(
    ({ kind }) => kind !== 'volume' || !isDeployUnfinished(prefix),
  );
  const isNew = !objects.some(({ cluster }) => cluster === prefix);
  return [
    ...busy,
    ...(isNew ? reservedObstacles(reserved, topology) : []),
    ...nameObstacles(objects, topology),
    ...unmanagedObstacles(sweepComes ? [] : unmanaged, topology),
  ];
}

/** One message for each of the cluster's ports that something else listens on. @param deleted see ObstacleOptions */
export async function findPortObstacles(
  topology: Declared,
  docker: Engines,
  deleted: readonly string[] = [],
): Promise<string[]> {
  if (docker.machines !== undefined)
    return onEachMachine(topology, docker, async (part, one) => findPortObstacles(part, one, deleted));
  const { prefix, bindAddress, nodes } = topology;
  const publishers = await listPublishers(docker);
  const yielding = publishers.filter(({ cluster }) => cluster === prefix || deleted.includes(cluster));
  const available = new Set(yielding.flatMap(({ ports }) => ports));
  const toTry = hostPorts(topology).flatMap(({ port, container }) => {
    const host =
      nodes.find((node) => node.container === container)?.address ??
      boundAddress(bindAddress, docker.engines[0].machine);
    return available.has(port) ? [] : [{ host, port }];
  });
  return portObstacles(await busyPorts(toTry, docker.engines[0], publishers), topology);
}

/** The same for the ports of the poolers alone, and for protected clusters that keep a port which is new to them. */
export async function findPoolerObstacles(topology: Declared, docker: Engines): Promise<string[]> {
  if (docker.machines !== undefined) return onEachMachine(topology, docker, findPoolerObstacles);
  const poolers = { ...topology, nodes: [], exporter: undefined, exporters: undefined };
  const [busy, reserved] = await Promise.all([findPortObstacles(poolers, docker), protectedPorts(docker)]);
  if (reservedObstacles(reserved, poolers).length === 0) return busy;
  const own = [...(reserved.get(topology.prefix) ?? []), ...(await boundPorts(topology.prefix, docker))];
  const others = [...reserved].map(([prefix, ports]) => [prefix, ports.filter((port) => !own.includes(port))] as const);
  return [...busy, ...reservedObstacles(new Map(others), poolers)];
}

/** The host ports of a cluster's containers. `docker ps` shows none for those that are stopped. */
async function boundPorts(prefix: string, docker: Engines): Promise<number[]> {
  const own = await fromAll(docker, async (engine) => engine.containers({ label: [`${clusterLabel}=${prefix}`] }));
  const format = '{{range .HostConfig.PortBindings}}{{range .}}{{.HostPort}} {{end}}{{end}}';
  const rows = await onTheirEngines(
    docker,
    own.map(({ name }) => name),
    (name) => name,
    async (engine, names) => engine.rows(['container', 'inspect', '--format', format, ...names]),
  );
  return (rows.flat(2).join(' ').match(/\d+/g) ?? []).map(Number);
}

/**
 * One message for each protected cluster that has ports of this one. Its clients would write to an empty database, and
 * it could not come back.
 */
export function reservedObstacles(reserved: ReadonlyMap<string, readonly number[]>, topology: Declared): string[] {
  return [...reserved].flatMap(([other, ports]) => {
    const shared = hostPorts(topology).filter(({ port }) => other !== topology.prefix && ports.includes(port));
    if (shared.length === 0) return [];
    const settings = new Set(shared.map(({ setting }) => settingName(setting, topology)));
    return (
      `cluster ${other} has protectData and keeps its ports (${shared.map(({ port }) => port).join(', ')}), also while it ` +
      `has no servers; if the prefix was changed, set it back to ${other}, else choose other ports with ${[...settings].join(', ')}`
    );
  });
}

function settingName(key: Key, { ownStack }: Declared): string {
  return ownStack ? `the prop ${key}` : variableOf(key);
}

/** Objects that are labelled for cluster `prefix` but missing from this checkout's Terraform state. */
export async function findUnmanaged(prefix: string, docker: Engines): Promise<NamedObject[]> {
  return unmanagedAmong(await listObjects(docker), prefix);
}

/** The unmanaged objects of a machine that has no network of the state. A machine that was given up may have kept them. */
export async function findUnproven(prefix: string, docker: Engines): Promise<NamedObject[]> {
  const objects = (await listObjects(docker)).filter(({ cluster }) => cluster === prefix);
  const unmanaged = await unmanagedAmong(objects, prefix);
  const networks = objects.filter((one) => one.kind === 'network' && !unmanaged.includes(one));
  return unmanaged.filter(({ machine }) => !networks.some((network) => network.machine?.id === machine?.id));
}

async function unmanagedAmong(objects: readonly NamedObject[], prefix: string): Promise<NamedObject[]> {
  const deployed = await deployedIds(statePath(projectDirectory, prefix));
  return objects.filter(({ cluster, id }) => cluster === prefix && !deployed.has(id));
}

/** One message for each busy port. */
export function portObstacles(busy: readonly BusyPort[], topology: Declared): string[] {
  const wanted = hostPorts(topology);
  return busy.flatMap(({ port, holder }) => {
    const own = wanted.find((one) => one.port === port);
    if (own === undefined) return [];
    const setting = settingName(own.setting, topology);
    const fix =
      own.use === 'the session address'
        ? `another port with "sessionPort" in ${setting}`
        : `other ports with ${setting}`;
    return (
      `port ${port} (${own.use} of ${own.container}) is in use${holder === undefined ? '' : ` by ${holder}`}; ` +
      `stop that, or choose ${fix}`
    );
  });
}

/** One message for each foreign object that has one of the cluster's names. */
export function nameObstacles(objects: readonly NamedObject[], topology: Declared): string[] {
  const { prefix, network, nodes, poolers = [] } = topology;
  const names = {
    network: [network],
    container: [...nodes, ...poolers, ...exportersOf(topology)].map(({ container }) => container),
    volume: nodes.map(({ volume }) => volume),
  };
  return objects
    .filter(({ kind, name, cluster }) => names[kind].includes(name) && cluster !== prefix)
    .map(
      ({ kind, name, machine }) =>
        `there is a ${kind} ${name} that does not belong to this cluster (it lacks the label ${clusterLabel}=${prefix}); ` +
        `remove it with "${dockerAt(machine)} ${kind} rm ${name}" if it may go, or choose another prefix with ${settingName('prefix', topology)}`,
    );
}

/**
 * The message for objects that have the cluster's label but are not in the state. A container or network would fail the
 * deploy halfway, and a volume would be adopted together with its data.
 */
export function unmanagedObstacles(
  unmanaged: readonly NamedObject[],
  { ownStack }: Pick<Declared, 'ownStack'> = {},
): string[] {
  const [first] = unmanaged;
  if (first === undefined) return [];
  const advice = ownStack
    ? "state of this stack does not know that: it belongs to another stack, or this stack was renamed or has lost its state. Put the stack's " +
      'name or its backend back, or move the state along (the default is the file terraform.<stack>.tfstate). If no state has the ' +
      `cluster, as after a first deploy that was killed, run ${commandName('adopt', '--stack <stack>')}. Otherwise choose another prefix`
    : `state of this ${projectNoun} does not know that: it belongs to another ${projectNoun}, or that state was lost. Work in ` +
      `that ${projectNoun}, take the cluster over into this one with ${commandName('adopt')}, choose another prefix with PGRAFT_PREFIX`;
  return [
    `${listed(unmanaged)} ${unmanaged.length === 1 ? 'is' : 'are'} labelled as part of cluster ${first.cluster}, and the Terraform ` +
      `${advice}, or, if it may go with all its data, run: ${removalCommands(unmanaged).join(' && ')}`,
  ];
}

/** Formats as `container a, volume b`. */
export function listed(objects: readonly Pick<NamedObject, 'kind' | 'name'>[]): string {
  return objects.map(({ kind, name }) => `${kind} ${name}`).join(', ');
}

/** The docker commands that remove `objects`, in the order that Docker requires. */
export function removalCommands(objects: readonly Pick<NamedObject, 'kind' | 'name' | 'machine'>[]): string[] {
  const commands = { container: 'container rm --force', volume: 'volume rm', network: 'network rm' };
  return [...new Set(objects.map(({ machine }) => dockerAt(machine)))].flatMap((docker) =>
    (Object.keys(commands) as NamedObject['kind'][]).flatMap((kind) => {
      const own = objects.filter((object) => object.kind === kind && dockerAt(object.machine) === docker);
      return own.length === 0 ? [] : [`${docker} ${commands[kind]} ${own.map(({ name }) => name).join(' ')}`];
    }),
  );
}

/** Parse the host ports of docker's Ports column: `127.0.0.1:5432->5432/tcp, 0.0.0.0:7001-7002->7001-7002/tcp`. */
export function publishedPorts(text: string): number[] {
  return [...text.matchAll(/:(\d+)(?:-(\d+))?->/g)].flatMap(([, first, last]) => {
    const from = Number(first);
    const to = Number(last ?? first);
    return Array.from({ length: to - from + 1 }, (_, index) => from + index);
  });
}

const limit = 10_000;

const labelColumn = `{{.Label "${clusterLabel}"}}`;

export async function listPublishers({ engines }: Engines): Promise<Publisher[]> {
  return (await Promise.all(engines.map(publishersOn))).flat();
}

async function publishersOn(engine: Engine): Promise<Publisher[]> {
  const labels = [endpointLabel, healthLabel].map((name) => `{{.Label "${name}"}}`);
  const rows = await engine.rows(['ps', '--format', ['{{.Names}}', labelColumn, '{{.Ports}}', ...labels].join('\t')]);
  return Promise.all(
    rows.map(async ([container = '', cluster = '', ports = '', endpoint = '', health = '']) => {
      if (endpoint === '') return { container, cluster, ports: publishedPorts(ports) };
      // a server of hosts listens on the machine's own network, and publishes nothing
      const inspected = JSON.stringify(await engine.inspect([container]));
      const [, raft] = /"PGRAFT_LISTEN_ADDRESS=[^"]*:(\d+)"/.exec(inspected) ?? [];
      return { container, cluster, ports: [portOf(endpoint), raft, health].map(Number).filter((port) => port > 0) };
    }),
  );
}

/** Every container, network and volume of the Docker engines. */
export async function listObjects({ engines }: Engines): Promise<NamedObject[]> {
  return (await Promise.all(engines.map(objectsOn))).flat();
}

async function objectsOn(engine: Engine): Promise<NamedObject[]> {
  const { machine } = engine;
  const label = { cluster: clusterLabel };
  const [containers, networks, volumes] = await Promise.all([
    engine.containers({}, label),
    engine.networks({}, label),
    engine.volumes({}, label),
  ]);
  const named = (kind: NamedObject['kind'], listed: readonly Listed<'cluster'>[]) =>
    listed.map(({ name, id, labels: { cluster } }) => ({ kind, name, id, cluster, ...(machine && { machine }) }));
  return [...named('container', containers), ...named('network', networks), ...named('volume', volumes)];
}

async function busyPorts(
  wanted: readonly Endpoint[],
  engine: Engine,
  publishers: readonly Publisher[],
): Promise<BusyPort[]> {
  if (wanted.length === 0) return [];
  if (engine.machine !== undefined) {
    const listeners = await listenersOn(engine);
    const busy = wanted.filter((endpoint) => isListenedOn(listeners, endpoint));
    return busy.map(({ port }) => ({ port, holder: publisherOf(port, publishers) }));
  }
  const tried = await Promise.all(wanted.map(async ({ host, port }) => ({ port, free: await isFree(port, host) })));
  const busy = tried.filter(({ free }) => !free).map(({ port }) => port);
  return Promise.all(
    busy.map(async (port) => ({ port, holder: publisherOf(port, publishers) ?? (await processOf(port)) })),
  );
}

/** Whether the port is unused. Other errors, such as a non-local address, are left for Docker to report. */
export async function isFree(port: number, address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => {
      resolve(error.code !== 'EADDRINUSE');
    });
    server.listen({ port, host: address, exclusive: true }, () => {
      server.close(() => {
        resolve(true);
      });
    });
  });
}

function publisherOf(port: number, publishers: readonly Publisher[]): string | undefined {
  const publisher = publishers.find(({ ports }) => ports.includes(port));
  return publisher && `container ${publisher.container}`;
}

async function processOf(port: number): Promise<string | undefined> {
  const ss = await $({ timeout: limit, input: '' })`ss -Hltnp ${`sport = :${port}`}`;
  const [, name, pid] = /users:\(\("([^"]+)",pid=(\d+)/.exec(ss.stdout) ?? [];
  if (name !== undefined) return `process ${pid ?? '?'} (${name})`;
  const lsof = await $({ timeout: limit, input: '' })`lsof -nP -sTCP:LISTEN -Fpc ${`-iTCP:${port}`}`;
  const [, lsofPid, lsofName] = /^p(\d+)\nc(.+)$/m.exec(lsof.stdout) ?? [];
  return lsofName === undefined ? undefined : `process ${lsofPid ?? '?'} (${lsofName})`;
}
