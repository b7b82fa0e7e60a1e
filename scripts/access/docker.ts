/** A cluster's objects in Docker, over all its engines. */
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import { portsInside, publishedEndpoint, type Endpoint } from '../../cluster/endpoints.js';
import {
  clusterLabel,
  definitionLabel,
  exporterLabel,
  networkName,
  nodeLabel,
  packagesLabel,
  poolerLabel,
  releaseLabel,
  rewindLabel,
} from '../../cluster/topology.js';
import type { Leads } from '../../cluster/pooler.js';
import { UserError } from '../lib/errors.js';
import { required } from '../lib/shell.js';
import { backupFolderFix } from './backup-folder.js';
import { UnreachableError, type DockerOutcome } from './docker-errors.js';
import type { Engine } from './engine.js';
import { onTheirEngines, openEngines, type Engines } from './engines.js';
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
  /** Where this machine reaches its PostgreSQL; undefined when not published. */
  readonly postgres: Endpoint | undefined;
  /** Host port of the health endpoint; undefined when not published. */
  readonly healthPort?: number | undefined;
  /** Networks that it is connected to. */
  readonly networks: readonly string[];
  /** The cluster's network, or the one of that name that it was on, is gone. It cannot start then. @default false */
  readonly lostNetwork?: boolean;
  /** Docker's error from the last attempt to start it. @default - that succeeded */
  readonly startError?: string;
  /** Hash of the container definition, from its label; undefined if an older version created the container. */
  readonly definition?: string | undefined;
  /** The image tag and PGRAFT_ variables that the container was created with. */
  readonly image?: string | undefined;
  readonly environment?: readonly string[] | undefined;
  /** The requested PostgreSQL release, from its label. */
  readonly release?: string | undefined;
  /** The Debian packages that were added to its image, from its label. @default - none */
  readonly packages?: readonly string[];
  /** Its image recovers to the end of WAL before a rewind. Older ones could skip changes. @default false */
  readonly rewindsSafely?: boolean;
}

/** A container that routes clients to the servers. */
export interface Pooler extends Pick<Container, 'container' | 'status' | 'postgres' | 'lostNetwork'> {
  readonly leads: Leads;
  /** Where this machine reaches the session address. @default - it is for reads, or an older version created it */
  readonly session?: Endpoint;
  /** Pool size: server connections for each role and database. */
  readonly connections: number;
  /** Source IP address of its server connections; undefined while it is not running. */
  readonly address: string | undefined;
}

/** The container that exports the servers' metrics. */
export interface Exporter extends Pick<Container, 'container' | 'status' | 'lostNetwork'> {
  /** Where this machine reaches it; undefined when not published. */
  readonly host: string | undefined;
  /** Host port; undefined when not published. */
  readonly port: number | undefined;
}

/** The Docker objects of a cluster. */
export interface ClusterObjects {
  /** The servers. */
  readonly containers: readonly Container[];
  /** @default - there are none */
  readonly poolers?: readonly Pooler[];
  /** @default - there is none */
  readonly exporter?: Exporter | undefined;
  readonly volumes: readonly string[];
  readonly networks: readonly string[];
}

/** All containers, the servers first. */
export function containersOf({
  containers,
  poolers = [],
  exporter,
}: Omit<ClusterObjects, 'volumes' | 'networks'>): Pick<Container, 'container' | 'status' | 'lostNetwork'>[] {
  return [...containers, ...poolers, ...(exporter === undefined ? [] : [exporter])];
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
    options: Pick<RunOptions, 'input' | 'deadline' | 'onOutput'>,
  ): Promise<DockerOutcome>;
  start(containers: readonly string[]): Promise<void>;
  /** Uses each container's own stop timeout. A leader transfers leadership first. */
  stop(containers: readonly string[]): Promise<void>;
}

export function openDocker(engines: Engines = openEngines()): Docker {
  // detached, so that Ctrl-C cannot interrupt a server's restart
  const change = async (
    verb: string,
    containers: readonly string[],
    deadline: number,
    fix: (why: string) => string,
  ) => {
    await onTheirEngines(engines, containers, String, async (engine, own) => {
      const outcome = await engine.run([verb, ...own], { deadline, detached: true }, `docker ${verb}`);
      required(outcome, `docker ${verb} ${own.join(' ')}`, fix(outcome.problem));
    });
  };
  return {
    ...engines,
    async objects(prefix) {
      const { found, unreachable } = await listCluster(prefix, engines);
      if (unreachable.length > 0) throw new UnreachableError(unreachable.map(({ problem }) => problem).join('; '));
      return found;
    },
    async exec(container, command, options) {
      const what = `docker exec ${container} ${command.join(' ')}`;
      return engines.engineOf(container).run(['exec', '--interactive', container, ...command], options, what);
    },
    async start(containers) {
      const fix = `fix that; or remove the container ("docker rm <name>"): ${commandName('start')} recreates it and keeps the data`;
      await change('start', containers, 60_000, (problem) => backupFolderFix(problem) ?? fix);
    },
    async stop(containers) {
      await change('stop', containers, 120_000, () => 'see docker ps');
    },
  };
}

export interface Listing {
  /** The objects on the engines that answered. One that is not here is absent only if `unreachable` is empty. */
  readonly found: ClusterObjects;
  /** The engines that did not answer, each with the cause and the fix. */
  readonly unreachable: readonly { readonly engine: Engine; readonly problem: string }[];
}

/** Asks all engines at once for what carries the label of cluster `prefix`. */
export async function listCluster(prefix: string, { engines }: Engines): Promise<Listing> {
  const answers = await Promise.all(
    engines.map(async (engine) =>
      objectsOn(engine, prefix).catch((error: unknown) => {
        if (error instanceof UnreachableError) return { engine, problem: error.message };
        throw error;
      }),
    ),
  );
  const parts = answers.filter((answer) => 'containers' in answer);
  const found = {
    containers: parts.flatMap(({ containers }) => containers).sort((a, b) => a.node - b.node),
    poolers: parts.flatMap(({ poolers = [] }) => poolers),
    exporter: parts.flatMap(({ exporter }) => exporter ?? [])[0],
    volumes: parts.flatMap(({ volumes }) => volumes),
    networks: parts.flatMap(({ networks }) => networks),
  };
  return { found, unreachable: answers.filter((answer) => 'problem' in answer) };
}

async function objectsOn(engine: Engine, prefix: string): Promise<ClusterObjects> {
  const filter = ['--filter', `label=${clusterLabel}=${prefix}`];
  const [containers, volumes, networks] = await Promise.all([
    engine.rows(['container', 'ls', '--all', '--quiet', '--no-trunc', ...filter]),
    engine.rows(['volume', 'ls', '--quiet', ...filter]),
    // unfiltered, because a network without the label is not gone
    engine.rows(['network', 'ls', '--no-trunc', '--format', `{{.Name}}\t{{.ID}}\t{{.Label "${clusterLabel}"}}`]),
  ]);
  const ids = new Map(networks.map(([name = '', id = '']) => [name, id]));
  const own = networks.filter(([, , cluster]) => cluster === prefix).map(([name = '']) => name);
  const json = containers.length === 0 ? '[]' : await engine.inspect(containers.flat());
  return { ...readContainers(json, ids), volumes: volumes.flat(), networks: own };
}

const binding = z.object({ HostIp: z.string(), HostPort: z.string() });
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
    Networks: z
      .record(z.string(), z.object({ IPAddress: z.string().optional(), NetworkID: z.string().optional() }).nullable())
      .nullish(),
  }),
});

type Containers = Pick<ClusterObjects, 'containers' | 'exporter'> & Required<Pick<ClusterObjects, 'poolers'>>;

/** The ids of the engine's networks, by name. */
type NetworkIds = ReadonlyMap<string, string>;

/** Containers from the JSON of `docker container inspect`, servers in the order of their nodes. */
export function readContainers(json: string, networks: NetworkIds): Containers {
  const result = z.array(inspected).safeParse(JSON.parse(json));
  if (!result.success) {
    throw new UserError(`docker inspect answered in a form we do not know: ${z.prettifyError(result.error)}`);
  }
  const labelled = (label: string) => result.data.filter(({ Config }) => Config.Labels[label] !== undefined);
  const [poolers, exporters] = [labelled(poolerLabel), labelled(exporterLabel)];
  const servers = result.data.filter((one) => !poolers.includes(one) && !exporters.includes(one));
  const lost = (one: z.infer<typeof inspected>) => hasLostNetwork(one, networks) && { lostNetwork: true };
  return {
    containers: servers.map((one) => ({ ...container(one), ...lost(one) })).sort((a, b) => a.node - b.node),
    poolers: poolers.map((one) => ({ ...pooler(one), ...lost(one) })),
    exporter: exporters.map((one) => ({ ...exporter(one), ...lost(one) }))[0],
  };
}

/** Docker removes a network that no running container is on. A stopped one keeps its id, so a new network is no help. */
function hasLostNetwork({ Config, State, NetworkSettings }: z.infer<typeof inspected>, networks: NetworkIds): boolean {
  const name = networkName(Config.Labels[clusterLabel] ?? '');
  const own = NetworkSettings.Networks?.[name]?.NetworkID ?? '';
  if (own === '') return !networks.has(name);
  return State.Status === 'exited' && own !== networks.get(name);
}

function exporter(one: z.infer<typeof inspected>): Exporter {
  const { container: name, status } = container(one);
  const { host, port } = publishedAt(one, portsInside.exporter) ?? {};
  return { container: name, status, host, port };
}

function publishedAt({ HostConfig }: z.infer<typeof inspected>, port: number): Endpoint | undefined {
  const published = HostConfig.PortBindings?.[`${port}/tcp`]?.[0];
  return published && publishedEndpoint(published.HostIp, Number(published.HostPort));
}

function pooler(one: z.infer<typeof inspected>): Pooler {
  const { container: name, status } = container(one);
  const postgres = publishedAt(one, portsInside.pool);
  const [address] = Object.values(one.NetworkSettings.Networks ?? {}).flatMap((network) => network?.IPAddress || []);
  const leads = one.Config.Labels[poolerLabel] === 'standby' ? 'standby' : 'primary';
  const size = one.Config.Env?.flatMap((variable) => /^PGRAFT_POOL_SIZE=(\d+)$/.exec(variable)?.[1] ?? [])[0];
  const published = publishedAt(one, portsInside.session);
  const session = published && { session: published };
  return { container: name, status, postgres, ...session, leads, address, connections: Number(size) };
}

function container(one: z.infer<typeof inspected>): Container {
  const { Id, Name, State, Config, NetworkSettings } = one;
  const full = Name.replace(/^\//, '');
  const prefix = Config.Labels[clusterLabel] ?? '';
  const [postgres, health] = [publishedAt(one, portsInside.postgres), publishedAt(one, portsInside.health)];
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
    ...(health !== undefined && { healthPort: health.port }),
    networks: Object.keys(NetworkSettings.Networks ?? {}),
    definition: Config.Labels[definitionLabel],
    image: Config.Image,
    environment: Config.Env?.filter((variable) => variable.startsWith('PGRAFT_')),
    release: Config.Labels[releaseLabel],
    ...(Config.Labels[packagesLabel] !== undefined && { packages: Config.Labels[packagesLabel].split(',') }),
    ...(Config.Labels[rewindLabel] !== undefined && { rewindsSafely: true }),
  };
}
