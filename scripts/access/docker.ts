/** A cluster's objects in Docker, over all its engines. */
import * as z from 'zod';
import { portOf, portsInside, publishedEndpoint, type Endpoint } from '../../cluster/endpoints.js';
import { endpointLabel, healthLabel, isLost, type Machine } from '../../cluster/hosts.js';
import { reportVariable } from '../../cluster/report-replicas.js';
import {
  clusterLabel,
  definitionLabel,
  exporterLabel,
  isDeclaredVariable,
  networkName,
  nodeLabel,
  packagesLabel,
  poolerLabel,
  releaseLabel,
  rewindLabel,
  sessionLabel,
} from '../../cluster/topology.js';
import type { Leads } from '../../cluster/pooler.js';
import { messageOf, unlessInterrupted, UserError } from '../lib/errors.js';
import { required } from '../lib/shell.js';
import { creatingCommand } from '../lib/own-stack.js';
import { declaredMachines } from './declared-machines.js';
import { backupFolderFix } from './backup-folder.js';
import { UnreachableError, type DockerOutcome } from './docker-errors.js';
import { dockerOn, type Engine } from './engine.js';
import { lostText, onlyEngines, onTheirEngines, openEngines, type Engines } from './engines.js';
import { connectArguments } from './reconnect.js';
import type { RunOptions } from './transport.js';

/** A server's container. */
export interface Container {
  /** Docker's id. */
  readonly id: string;
  readonly container: string;
  /** Id and name of the node. */
  readonly node: number;
  readonly name: string;
  /** created, running, paused, restarting, removing, exited or dead. */
  readonly status: string;
  /** healthy, unhealthy or starting; undefined without a health check. */
  readonly health: string | undefined;
  /** When it came into this status (ISO 8601). */
  readonly since: string;
  /** The id of the machine that it is on. @default - it is on the local engine */
  readonly machine?: number;
  /** Where its engine's machine reaches its PostgreSQL; undefined when not published. */
  readonly postgres: Endpoint | undefined;
  /** Host port of the health endpoint; undefined when not published. */
  readonly healthPort?: number | undefined;
  /** Networks that it is connected to. */
  readonly networks: readonly string[];
  /** The cluster's network, or the one of that name that it was on, is gone. It cannot start then. @default false */
  readonly lostNetwork?: boolean;
  /** The cluster's network exists, and the container is not on it. Docker.start() connects it. @default false */
  readonly offNetwork?: boolean;
  /** Docker's error from the last attempt to start it. @default - that succeeded */
  readonly startError?: string;
  /** Hash of the container definition, from its label; undefined if an older version created the container. */
  readonly definition?: string | undefined;
  /** The image tag and the variables that the container was declared with, without those of its image. */
  readonly image?: string | undefined;
  readonly environment?: readonly string[] | undefined;
  /** The requested PostgreSQL release, from its label. */
  readonly release?: string | undefined;
  /** The Debian packages that were added to its image, from its label. @default - none */
  readonly packages?: readonly string[];
  /** How its image rewinds, from its label. @default - the image is older than that label */
  readonly rewind?: string;
  /** From its variables. @default - it was declared to vote */
  readonly reportReplica?: true;
}

/** A container that routes clients to the servers. */
export interface Pooler extends Pick<
  Container,
  'container' | 'status' | 'postgres' | 'lostNetwork' | 'offNetwork' | 'startError' | 'machine'
> {
  readonly leads: Leads;
  /** Where this machine reaches the session address. @default - it is for reads, or an older version created it */
  readonly session?: Endpoint;
  /** From its label. @default - its session port was declared, or an older version created it */
  readonly sessionChoice?: string;
  /** Pool size: server connections for each role and database. */
  readonly connections: number;
  /** Its IP addresses on every network; its server connections come from the first. @default - it is not running */
  readonly addresses?: readonly string[];
}

/** The container that exports the servers' metrics. */
export interface Exporter extends Pick<
  Container,
  'container' | 'status' | 'lostNetwork' | 'offNetwork' | 'startError' | 'machine'
> {
  /** Where this machine reaches it; undefined when not published. */
  readonly host: string | undefined;
  /** Host port; undefined when not published. */
  readonly port: number | undefined;
  /** With `hosts`: other machines do not reach it. @default false */
  readonly isOnLoopback?: boolean;
}

/** A machine of `hosts`, as it was found. */
export interface MachineView extends Machine {
  /** Why it is unreachable, with the fix. A lost machine is never asked, and always has one. @default - it answers */
  readonly problem?: string;
}

/** The Docker objects of a cluster. */
export interface ClusterObjects {
  /** The servers. */
  readonly containers: readonly Container[];
  /** @default - there are none */
  readonly poolers?: readonly Pooler[];
  /** The first of `exporters`. @default - there is none */
  readonly exporter?: Exporter | undefined;
  /** With `hosts`, each machine has one. @default - there is only `exporter` */
  readonly exporters?: readonly Exporter[];
  /** Nothing is known of the objects on those with a problem. @default - the cluster runs on the local engine */
  readonly machines?: readonly MachineView[];
  readonly volumes: readonly string[];
  readonly networks: readonly string[];
}

/** The host by which the poolers and the exporter reach a server. */
export function hostForCompanions({ container, machine, postgres }: Container): string {
  return (machine === undefined ? undefined : postgres?.host) ?? container;
}

/** All containers, the servers first. */
export function containersOf({
  containers,
  poolers = [],
  exporter,
  exporters = exporter === undefined ? [] : [exporter],
}: Omit<ClusterObjects, 'volumes' | 'networks'>): Pick<
  Container,
  'container' | 'status' | 'lostNetwork' | 'offNetwork'
>[] {
  return [...containers, ...poolers, ...exporters];
}

/** Whether Docker.start() brings it back: it has stopped, or runs without its network. */
export function needsStart({ status, lostNetwork, offNetwork }: ReturnType<typeof containersOf>[number]): boolean {
  return status === 'exited' ? lostNetwork !== true : status === 'running' && offNetwork === true;
}

export interface Docker extends Engines {
  /** Everything that carries the label of cluster `prefix`. @throws UnreachableError unless every engine answers */
  objects(prefix: string): Promise<ClusterObjects>;
  /**
   * Runs a command in a container.
   *
   * @throws UnreachableError only when the engine itself does not answer
   */
  exec(
    container: string,
    command: readonly string[],
    options: Pick<RunOptions, 'input' | 'deadline' | 'onOutput' | 'end'>,
  ): Promise<DockerOutcome>;
  /** First connects those that are not on the cluster's network, even if they run. One that fails keeps no other stopped. */
  start(containers: readonly string[]): Promise<void>;
  /** Uses each container's own stop timeout. A leader transfers leadership first. */
  stop(containers: readonly string[]): Promise<void>;
}

export function openDocker(engines: Engines = openEngines()): Docker {
  return {
    ...engines,
    async objects(prefix) {
      const { found, unreachable } = await listCluster(prefix, engines);
      if (unreachable.length > 0) throw new UnreachableError(unreachable.map(({ problem }) => problem).join('; '));
      return found;
    },
    async exec(container, command, options) {
      return engines.engineOf(container).exec(container, command, options);
    },
    async start(containers) {
      const outcomes = await onTheirEngines(engines, containers, String, async (engine, own) =>
        Promise.allSettled([startOn(engine, own)]),
      );
      for (const outcome of outcomes.flat()) if (outcome.status === 'rejected') throw outcome.reason;
    },
    async stop(containers) {
      await onTheirEngines(engines, containers, String, async (engine, own) =>
        runDetached(engine, ['stop', ...own], 120_000, () => `see ${dockerOn(engine)} ps`),
      );
    },
  };
}

async function startOn(engine: Engine, containers: readonly string[]): Promise<void> {
  const run = async (args: readonly string[], remove = 'rm') =>
    runDetached(engine, args, 60_000, (problem) => {
      const recreate = `${creatingCommand(declaredMachines().prefix)} recreates it and keeps the data`;
      const fix = `fix that; or remove the container ("${dockerOn(engine)} ${remove} <name>"): ${recreate}`;
      return backupFolderFix(problem) ?? fix;
    });
  const connect = async (name: string) => {
    const one = parseInspection(JSON.parse(await run(['container', 'inspect', name]))).find(lacksNetworkEntry);
    if (one === undefined) return;
    const { [clusterLabel]: prefix = '', [nodeLabel]: node } = one.Config.Labels;
    // Such a container serves no client, and the exporter's HAProxy reads the name servers only when it starts.
    if (node === undefined && container(one).status !== 'exited') await run(['stop', name]);
    // the aliases that the constructs declare
    const alias = node === undefined ? engine.machine && name.replace(/-\d+$/, '') : prefix;
    await run(connectArguments(prefix, name, alias), 'rm --force');
  };
  const problems: string[] = [];
  const note = (error: unknown) => {
    unlessInterrupted(error);
    if (error instanceof UnreachableError) throw error;
    problems.push(messageOf(error));
  };
  const ready: string[] = [];
  for (const name of containers) await connect(name).then(() => ready.push(name), note);
  if (ready.length > 0) await run(['start', ...ready]).catch(note);
  if (problems.length > 0) throw new UserError(problems.join('\n       '));
}

/** Detached, so that Ctrl-C cannot interrupt a server's restart. @returns the output */
async function runDetached(
  engine: Engine,
  args: readonly string[],
  deadline: number,
  fix: (problem: string) => string,
): Promise<string> {
  const outcome = await engine.run(args, { deadline, detached: true }, `docker ${args[0] ?? ''}`);
  required(outcome, `docker ${args.join(' ')}`, fix(outcome.problem));
  return outcome.stdout;
}

/**
 * Like `docker.objects()`, for what has to go on beside a dead machine. The result's `machines` tell what is unknown.
 *
 * @throws UnreachableError if no engine answers
 */
export async function answeringObjects(prefix: string, docker: Docker): Promise<ClusterObjects> {
  if (docker.machines === undefined) return docker.objects(prefix);
  const { found, unreachable } = await listCluster(prefix, docker);
  if (unreachable.length < docker.engines.length) return found;
  throw new UnreachableError(unreachable.map(({ problem }) => problem).join('; '));
}

/** The names of the servers that run on the machines that answer. @throws as answeringObjects() */
export async function runningServers(prefix: string, docker: Docker): Promise<string[]> {
  const { containers } = await answeringObjects(prefix, docker);
  return containers.filter(({ status }) => status === 'running').map(({ container }) => container);
}

/** `docker` without the engines that did not answer for `objects`. What it does not find may be on those. */
export function answering(docker: Docker, { machines }: Pick<ClusterObjects, 'machines'>): Docker {
  if (machines === undefined) return docker;
  const silent = machines.filter(({ problem }) => problem !== undefined).map(({ id }) => id);
  const rest = onlyEngines(docker, ({ machine }) => machine === undefined || !silent.includes(machine.id));
  return openDocker(rest);
}

export interface Listing {
  /** The objects on the engines that answered. One that is not here is absent only if `unreachable` is empty. */
  readonly found: ClusterObjects;
  /** The engines that did not answer, each with the cause and the fix. */
  readonly unreachable: readonly { readonly engine: Engine; readonly problem: string }[];
}

/** Asks all engines at once for what carries the label of cluster `prefix`. */
export async function listCluster(prefix: string, { engines, machines }: Engines): Promise<Listing> {
  const answers = await Promise.all(
    engines.map(async (engine) =>
      objectsOn(engine, prefix).catch((error: unknown) => {
        if (error instanceof UnreachableError) return { engine, problem: error.message };
        throw error;
      }),
    ),
  );
  const parts = answers.filter((answer) => 'containers' in answer);
  const unreachable = answers.filter((answer) => 'problem' in answer);
  const exporters = parts.flatMap(({ exporter }) => exporter ?? []);
  const viewOf = (machine: Machine): MachineView => {
    const own = unreachable.find(({ engine }) => engine.machine?.id === machine.id);
    const problem = isLost(machine) ? lostText(machine) : own?.problem;
    return { ...machine, ...(problem !== undefined && { problem }) };
  };
  const found = {
    containers: parts.flatMap(({ containers }) => containers).sort((a, b) => a.node - b.node),
    poolers: parts.flatMap(({ poolers = [] }) => poolers),
    exporter: exporters[0],
    ...(machines !== undefined && { exporters, machines: machines.map(viewOf) }),
    volumes: parts.flatMap(({ volumes }) => volumes),
    networks: parts.flatMap(({ networks }) => networks),
  };
  return { found, unreachable };
}

async function objectsOn(engine: Engine, prefix: string): Promise<ClusterObjects> {
  const labelled = { label: [`${clusterLabel}=${prefix}`] };
  const [containers, volumes, networks] = await Promise.all([
    engine.containers(labelled).then(async (listed) => engine.inspect(listed.map(({ id }) => id))),
    engine.volumeNames(labelled),
    // unfiltered, because a network without the label is not gone
    engine.networks({}, { cluster: clusterLabel }),
  ]);
  const ids = new Map(networks.map(({ name, id }) => [name, id]));
  const own = networks.filter(({ labels }) => labels.cluster === prefix).map(({ name }) => name);
  return { ...readContainers(containers, ids, engine.machine?.id), volumes, networks: own };
}

const binding = z.object({ HostIp: z.string(), HostPort: z.string() });
const attachment = z.object({ IPAddress: z.string(), GlobalIPv6Address: z.string(), NetworkID: z.string() }).partial();
const inspected = z.object({
  Id: z.string(),
  Name: z.string(),
  State: z.object({
    Status: z.string(),
    StartedAt: z.string(),
    FinishedAt: z.string(),
    Error: z.string().optional(),
    Health: z.object({ Status: z.string() }).nullish(),
  }),
  Config: z.object({
    Image: z.string().optional(),
    Labels: z.record(z.string(), z.string()),
    Env: z.array(z.string()).nullish(),
  }),
  HostConfig: z.object({ PortBindings: z.record(z.string(), z.array(binding).nullable()).nullish() }),
  NetworkSettings: z.object({
    Networks: z.record(z.string(), attachment.nullable()).nullish(),
  }),
});

type Containers = Pick<ClusterObjects, 'containers' | 'exporter'> & Required<Pick<ClusterObjects, 'poolers'>>;

/** The ids of the engine's networks, by name. */
type NetworkIds = ReadonlyMap<string, string>;

function parseInspection(answer: unknown): z.infer<typeof inspected>[] {
  const result = z.array(inspected).safeParse(answer);
  if (!result.success) {
    throw new UserError(
      `this version of pgraft-cluster cannot read the answer of docker inspect: ${z.prettifyError(result.error)}\nTry a newer pgraft-cluster, or report this message with the output of docker version`,
    );
  }
  return result.data;
}

/** Containers from the answer of Engine.inspect(), servers in the order of their nodes. */
export function readContainers(answer: readonly unknown[], networks: NetworkIds, machine?: number): Containers {
  const all = parseInspection(answer);
  const labelled = (label: string) => all.filter(({ Config }) => Config.Labels[label] !== undefined);
  const [poolers, exporters] = [labelled(poolerLabel), labelled(exporterLabel)];
  const servers = all.filter((one) => !poolers.includes(one) && !exporters.includes(one));
  const place = (one: z.infer<typeof inspected>) => ({
    ...(machine !== undefined && { machine }),
    ...(hasLostNetwork(one, networks) ? { lostNetwork: true } : lacksNetworkEntry(one) && { offNetwork: true }),
  });
  return {
    containers: servers.map((one) => ({ ...container(one), ...place(one) })).sort((a, b) => a.node - b.node),
    poolers: poolers.map((one) => ({ ...pooler(one), ...place(one) })),
    exporter: exporters.map((one) => ({ ...exporter(one, machine), ...place(one) }))[0],
  };
}

/** Docker removes a network that no running container is on. A stopped one keeps its id, so a new network is no help. */
function hasLostNetwork({ Config, State, NetworkSettings }: z.infer<typeof inspected>, networks: NetworkIds): boolean {
  // it is on its machine's own network
  if (Config.Labels[endpointLabel] !== undefined) return false;
  const name = networkName(Config.Labels[clusterLabel] ?? '');
  const own = NetworkSettings.Networks?.[name]?.NetworkID ?? '';
  if (own === '') return !networks.has(name);
  return State.Status === 'exited' && own !== networks.get(name);
}

function lacksNetworkEntry({ Config: { Labels }, NetworkSettings }: z.infer<typeof inspected>): boolean {
  const prefix = Labels[clusterLabel];
  // a server of hosts is on its machine's own network
  if (prefix === undefined || Labels[endpointLabel] !== undefined) return false;
  return NetworkSettings.Networks?.[networkName(prefix)] === undefined;
}

function exporter(one: z.infer<typeof inspected>, machine: number | undefined): Exporter {
  const { container: name, status, startError } = container(one);
  const { host, port } = publishedAt(one, portsInside.exporter) ?? {};
  const bound = one.HostConfig.PortBindings?.[`${portsInside.exporter}/tcp`]?.[0]?.HostIp;
  return {
    container: name,
    status,
    ...(startError !== undefined && { startError }),
    host,
    port,
    ...(machine !== undefined && bound === '127.0.0.1' && { isOnLoopback: true }),
  };
}

function publishedAt({ HostConfig }: z.infer<typeof inspected>, port: number): Endpoint | undefined {
  const published = HostConfig.PortBindings?.[`${port}/tcp`]?.[0];
  return published && publishedEndpoint(published.HostIp, Number(published.HostPort));
}

function pooler(one: z.infer<typeof inspected>): Pooler {
  const { container: name, status, startError } = container(one);
  const state = { container: name, status, ...(startError !== undefined && { startError }) };
  const postgres = publishedAt(one, portsInside.pool);
  const networks = Object.values(one.NetworkSettings.Networks ?? {});
  const addresses = networks.flatMap((network) => [network?.IPAddress || [], network?.GlobalIPv6Address || []].flat());
  const place = addresses.length > 0 && { addresses };
  const leads = one.Config.Labels[poolerLabel] === 'standby' ? 'standby' : 'primary';
  const size = one.Config.Env?.flatMap((variable) => /^PGRAFT_POOL_SIZE=(\d+)$/.exec(variable)?.[1] ?? [])[0];
  const published = publishedAt(one, portsInside.session);
  const session = published && { session: published };
  const sessionChoice = one.Config.Labels[sessionLabel];
  const choice = sessionChoice !== undefined && { sessionChoice };
  return { ...state, postgres, ...session, ...choice, leads, ...place, connections: Number(size) };
}

/** A server of `hosts` publishes nothing: it listens on its machine's address, as its labels say. */
function portsOf(one: z.infer<typeof inspected>): { postgres: Endpoint | undefined; healthPort: number | undefined } {
  const { [endpointLabel]: endpoint = '', [healthLabel]: health } = one.Config.Labels;
  const port = portOf(endpoint);
  if (port === undefined) {
    return { postgres: publishedAt(one, portsInside.postgres), healthPort: publishedAt(one, portsInside.health)?.port };
  }
  const host = endpoint.slice(0, endpoint.lastIndexOf(':'));
  return { postgres: { host, port }, healthPort: health === undefined ? undefined : Number(health) };
}

function container(one: z.infer<typeof inspected>): Container {
  const { Id, Name, State, Config, NetworkSettings } = one;
  const full = Name.replace(/^\//, '');
  const prefix = Config.Labels[clusterLabel] ?? '';
  const { postgres, healthPort } = portsOf(one);
  const up = State.Status === 'running' || State.Status === 'paused';
  return {
    id: Id,
    container: full,
    node: Number(Config.Labels[nodeLabel]),
    name: full.startsWith(`${prefix}-`) ? full.slice(prefix.length + 1) : full,
    status: State.Status,
    health: State.Health?.Status,
    since: up || State.Status === 'created' ? State.StartedAt : State.FinishedAt,
    ...(!up && State.Error !== undefined && State.Error !== '' && { startError: State.Error }),
    postgres,
    ...(healthPort !== undefined && { healthPort }),
    networks: Object.keys(NetworkSettings.Networks ?? {}),
    definition: Config.Labels[definitionLabel],
    image: Config.Image,
    environment: Config.Env?.filter(isDeclaredVariable),
    ...(Config.Env?.includes(`${reportVariable}=yes`) === true && { reportReplica: true }),
    release: Config.Labels[releaseLabel],
    ...(Config.Labels[packagesLabel] !== undefined && { packages: Config.Labels[packagesLabel].split(',') }),
    ...(Config.Labels[rewindLabel] !== undefined && { rewind: Config.Labels[rewindLabel] }),
  };
}
