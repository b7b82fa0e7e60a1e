/** Checks before anything is created: the cluster's ports and Docker names must be free. */
import { createServer } from 'node:net';
import { commandName, projectNoun } from '../../base/commands.mjs';
import type { HookCluster } from '../../cluster/hook-input.js';
import { statePath } from '../../cluster/state-path.js';
import { variableOf, type ClusterSettings } from '../../cluster/settings/schema.js';
import { clusterLabel, hostPorts, type ClusterTopology } from '../../cluster/topology.js';
import { isDeployUnfinished } from './deploy-record.js';
import { projectDirectory } from './paths.js';
import { protectedPorts } from './protection.js';
import { $ } from './shell.js';
import { deployedIds } from './terraform-state.js';
import { onTheirEngines, rowsOfAll, type Engines } from '../access/engines.js';

/** A running container that publishes ports on the host. */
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
}

/** A port that is in use. */
export interface BusyPort {
  readonly port: number;
  /** The container or process that listens on it, if known. */
  readonly holder: string | undefined;
}

/** A cluster to be created. The fixes differ for one in a user's stack, which reads no variables and has no `adopt`. */
type Declared = ClusterTopology & Pick<HookCluster, 'ownStack'>;

export interface ObstacleOptions {
  /** Ignore the leftovers of a killed first deploy, because a sweep will remove them. */
  readonly sweepComes?: boolean;
  /** The prefixes of the clusters that the same deploy deletes. Their ports count as free, unless they are protected. */
  readonly deleted?: readonly string[];
  /** A call of listObjects() that is shared with another check. @default - its own */
  readonly listing?: Promise<NamedObject[]>;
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
  { sweepComes = false, deleted = [], listing = listObjects(docker) }: ObstacleOptions = {},
): Promise<string[]> {
  const { prefix } = topology;
  const [busy, objects, reserved] = await Promise.all([
    findPortObstacles(topology, docker, deleted),
    listing,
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
  const { prefix, bindAddress } = topology;
  const publishers = await listPublishers(docker);
  const yielding = publishers.filter(({ cluster }) => cluster === prefix || deleted.includes(cluster));
  const available = new Set(yielding.flatMap(({ ports }) => ports));
  const toTry = hostPorts(topology).flatMap(({ port }) => (available.has(port) ? [] : [port]));
  return portObstacles(await busyPorts(toTry, bindAddress, publishers), topology);
}

/** The same for the ports of the poolers alone, and for protected clusters that keep a port which is new to them. */
export async function findPoolerObstacles(topology: Declared, docker: Engines): Promise<string[]> {
  const poolers = { ...topology, nodes: [], exporter: undefined };
  const [busy, reserved] = await Promise.all([findPortObstacles(poolers, docker), protectedPorts(docker)]);
  if (reservedObstacles(reserved, poolers).length === 0) return busy;
  const own = [...(reserved.get(topology.prefix) ?? []), ...(await boundPorts(topology.prefix, docker))];
  const others = [...reserved].map(([prefix, ports]) => [prefix, ports.filter((port) => !own.includes(port))] as const);
  return [...busy, ...reservedObstacles(new Map(others), poolers)];
}

/** The host ports of a cluster's containers. `docker ps` shows none for those that are stopped. */
async function boundPorts(prefix: string, docker: Engines): Promise<number[]> {
  const list = ['ps', '--all', '--filter', `label=${clusterLabel}=${prefix}`, '--format', '{{.Names}}'];
  const format = '{{range .HostConfig.PortBindings}}{{range .}}{{.HostPort}} {{end}}{{end}}';
  const rows = await onTheirEngines(
    docker,
    (await rowsOfAll(docker, list)).flat(),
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

function settingName(key: keyof ClusterSettings, { ownStack }: Declared): string {
  return ownStack ? `the prop ${key}` : variableOf(key);
}

/** Objects that are labelled for cluster `prefix` but missing from this checkout's Terraform state. */
export async function findUnmanaged(prefix: string, docker: Engines): Promise<NamedObject[]> {
  return unmanagedAmong(await listObjects(docker), prefix);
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
  const { prefix, network, nodes, poolers = [], exporter } = topology;
  const names = {
    network: [network],
    container: [...nodes, ...poolers, ...(exporter === undefined ? [] : [exporter])].map(({ container }) => container),
    volume: nodes.map(({ volume }) => volume),
  };
  return objects
    .filter(({ kind, name, cluster }) => names[kind].includes(name) && cluster !== prefix)
    .map(
      ({ kind, name }) =>
        `there is a ${kind} ${name} that does not belong to this cluster (it lacks the label ${clusterLabel}=${prefix}); ` +
        `remove it with "docker ${kind} rm ${name}" if it may go, or choose another prefix with ${settingName('prefix', topology)}`,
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
      'name or its backend back, or move the state along (the default is the file terraform.<stack>.tfstate), choose another prefix'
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
export function removalCommands(objects: readonly Pick<NamedObject, 'kind' | 'name'>[]): string[] {
  const commands = {
    container: 'docker container rm --force',
    volume: 'docker volume rm',
    network: 'docker network rm',
  };
  return (Object.keys(commands) as NamedObject['kind'][]).flatMap((kind) => {
    const names = objects.filter((object) => object.kind === kind).map(({ name }) => name);
    return names.length === 0 ? [] : [`${commands[kind]} ${names.join(' ')}`];
  });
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

export async function listPublishers(docker: Engines): Promise<Publisher[]> {
  const rows = await rowsOfAll(docker, ['ps', '--format', `{{.Names}}\t${labelColumn}\t{{.Ports}}`]);
  return rows.map(([container = '', cluster = '', ports = '']) => ({
    container,
    cluster,
    ports: publishedPorts(ports),
  }));
}

/** Every container, network and volume of the Docker engine. */
export async function listObjects(docker: Engines): Promise<NamedObject[]> {
  const columns = (name: string, id: string) => ['--format', `{{${name}}}\t{{${id}}}\t${labelColumn}`];
  const [containers, networks, volumes] = await Promise.all([
    rowsOfAll(docker, ['ps', '--all', '--no-trunc', ...columns('.Names', '.ID')]),
    rowsOfAll(docker, ['network', 'ls', '--no-trunc', ...columns('.Name', '.ID')]),
    rowsOfAll(docker, ['volume', 'ls', ...columns('.Name', '.Name')]),
  ]);
  const named = (kind: NamedObject['kind'], rows: string[][]) =>
    rows.map(([name = '', id = '', cluster = '']) => ({ kind, name, id, cluster }));
  return [...named('container', containers), ...named('network', networks), ...named('volume', volumes)];
}

async function busyPorts(
  ports: readonly number[],
  address: string,
  publishers: readonly Publisher[],
): Promise<BusyPort[]> {
  const tried = await Promise.all(ports.map(async (port) => ({ port, free: await isFree(port, address) })));
  const busy = tried.filter(({ free }) => !free).map(({ port }) => port);
  return Promise.all(busy.map(async (port) => ({ port, holder: await holderOf(port, publishers) })));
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

async function holderOf(port: number, publishers: readonly Publisher[]): Promise<string | undefined> {
  const publisher = publishers.find(({ ports }) => ports.includes(port));
  if (publisher !== undefined) return `container ${publisher.container}`;
  const ss = await $({ timeout: limit, input: '' })`ss -Hltnp ${`sport = :${port}`}`;
  const [, name, pid] = /users:\(\("([^"]+)",pid=(\d+)/.exec(ss.stdout) ?? [];
  if (name !== undefined) return `process ${pid ?? '?'} (${name})`;
  const lsof = await $({ timeout: limit, input: '' })`lsof -nP -sTCP:LISTEN -Fpc ${`-iTCP:${port}`}`;
  const [, lsofPid, lsofName] = /^p(\d+)\nc(.+)$/m.exec(lsof.stdout) ?? [];
  return lsofName === undefined ? undefined : `process ${lsofPid ?? '?'} (${lsofName})`;
}
