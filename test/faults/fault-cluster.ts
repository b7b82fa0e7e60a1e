/** A cluster of its own to break: servers in containers without Terraform, formed in seconds, asked without blocking the load. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type pg from 'pg';
import { addressOf, portsInside, type Endpoint } from '../../cluster/endpoints.js';
import { endpointLabel, healthLabel } from '../../cluster/hosts.js';
import type { Rig, TestHost } from '../hosts/rig.js';
import { ensureImage } from '../support/image.js';
import {
  configurationLines,
  docker as command,
  NodeContainer,
  secrets,
  type Place,
} from '../support/node-container.js';
import { queryOnce } from '../support/query.js';
import { releasePorts, takePorts } from '../support/ports.js';
import { logTail } from '../support/server-logs.js';
import { docker, mustRun } from '../support/shell.js';
import { encrypted, type Login } from '../support/primary-connection.js';
import { backupsVolume, clusterLabel, nodeLabel, nodeName } from '../../cluster/topology.js';
import { eventually } from '../support/eventually.js';
import { removeAbandoned } from './abandoned.js';
import { makeDisk, removeDisks } from './disks.js';
import { inTurn } from './turns.js';

const firstPort = 18_400;
const lastPort = 18_499;
const queryDeadline = 5_000;
const commandDeadline = 60_000;
const volumeDirectory = '/var/lib/postgresql';

export const application: Login = { user: 'app', password: secrets.application_password, database: 'app' };

export const superuser: Login = { user: 'postgres', password: secrets.superuser_password, database: 'postgres' };

/** What pgraft_get_cluster_status() says, as far as it is asked here. */
export interface Status {
  readonly node_id: number;
  readonly current_term: number;
  readonly state: string;
  readonly role: string;
  readonly writable: boolean;
  readonly synchronous_in_force: boolean;
  readonly promotion_term: number | null;
  readonly promotion_node_id: number | null;
  readonly message: string | null;
  /** Every member that this server knows, as `FaultCluster.membership` has it. */
  readonly members: string | null;
}

const statusQuery = `
  SELECT node_id, current_term::float8, state, role, writable, synchronous_in_force,
         promotion_term::float8, promotion_node_id, message, (
           SELECT string_agg(
             format('%s=%s:%s%s', m.node_id, address, port, CASE WHEN voter THEN '' ELSE ' spare' END), ', ' ORDER BY m.node_id)
           FROM pgraft_get_nodes() m) AS members
  FROM pgraft_get_cluster_status()`;

/** Options of docker that put Raft's directory on a volume of its own, if there is one. */
function mountOf(raftVolume: string | undefined): string[] {
  return raftVolume === undefined ? [] : ['--volume', `${raftVolume}:${volumeDirectory}/pgraft`];
}

function commonOptions(
  { prefix }: Place,
  id: number,
  { logicalReplication, maxCopyRate }: FaultClusterOptions,
): string[] {
  // a health check that begins just as its container is paused blocks the engine for good (seen with Docker 20.10)
  const unchecked = '--no-healthcheck';
  const logical = logicalReplication === true ? ['--env', 'PGRAFT_LOGICAL_REPLICATION=on'] : [];
  const rate = maxCopyRate === undefined ? [] : ['--env', `PGRAFT_MAX_COPY_RATE=${maxCopyRate}`];
  // so that our scripts find it
  return [unchecked, ...logical, ...rate, '--label', `${clusterLabel}=${prefix}`, '--label', `${nodeLabel}=${id}`];
}

export class FaultServer {
  private constructor(
    readonly node: NodeContainer,
    /** Where this process reaches it. */
    readonly endpoint: Endpoint,
    private readonly image: string,
    /** Mounted where Raft's directory is. */
    readonly raftVolume: string | undefined,
    readonly host?: TestHost,
  ) {}

  static declare(place: Place, id: number, port: number, given: FaultClusterOptions): FaultServer {
    const { raftDisk, settings, dockerOptions = [] } = given;
    const options = [...commonOptions(place, id, given), ...dockerOptions, '--publish', `127.0.0.1:${port}:5432`];
    const raftVolume = raftDisk === undefined ? undefined : `${place.prefix}-${nodeName(id)}-raft`;
    options.push(...mountOf(raftVolume), '--volume', `${backupsVolume(place.prefix)}:/var/lib/pgbackrest`);
    return new FaultServer(
      new NodeContainer({ place, name: nodeName(id), id, options, settings }),
      { host: '127.0.0.1', port },
      place.image,
      raftVolume,
    );
  }

  /** As the stack declares it with `hosts`. Its id is the host's. */
  static async onHost(place: Place, rig: Rig, host: TestHost, given: HostedOptions): Promise<FaultServer> {
    const { settings, tls } = given;
    const { id, address } = host;
    const { postgres, health } = portsInside;
    const labels = [`${endpointLabel}=${addressOf({ host: address, port: postgres })}`, `${healthLabel}=${health}`];
    const variables = [
      `PGRAFT_POSTGRES_ADDRESS=${address}`,
      `PGRAFT_HEALTH_ADDRESS=${address}:${health}`,
      `PGPORT=${postgres}`,
      'PGRAFT_CONFIRM_MEMBERSHIP=yes',
      ...(tls === undefined ? [] : ['PGRAFT_TLS=required']),
    ];
    const options = [
      ...commonOptions(place, id, given),
      ...labels.flatMap((label) => ['--label', label]),
      ...variables.flatMap((variable) => ['--env', variable]),
    ];
    const node = new NodeContainer({ place, name: nodeName(id), id, options, settings, host });
    const endpoint = await rig.forward(host, postgres);
    return new FaultServer(node, tls === undefined ? endpoint : encrypted(endpoint), place.image, undefined, host);
  }

  get id(): number {
    return this.node.id;
  }

  get name(): string {
    return this.node.name;
  }

  get container(): string {
    return this.node.hostname;
  }

  get port(): number {
    return this.endpoint.port;
  }

  /** As the cluster's membership names it. */
  get member(): string {
    return `${this.id}=${this.node.address}:${this.node.raftPort}`;
  }

  /** One statement in a connection of its own. @throws pg's error, with `code` */
  async query<Row extends pg.QueryResultRow>(
    text: string,
    values: readonly unknown[] = [],
    login = superuser,
    deadline = queryDeadline,
  ): Promise<Row[]> {
    return queryOnce<Row>(this.endpoint, login, text, values, deadline);
  }

  async status(): Promise<Status> {
    const [row] = await this.query<Status & pg.QueryResultRow>(statusQuery);
    if (row === undefined) throw new Error('pgraft_get_cluster_status() has no row');
    return row;
  }

  /** Standard output of a command inside the container. */
  async exec(...args: string[]): Promise<string> {
    const command = [...this.node.engine, 'exec', this.container, ...args];
    const ended = await inTurn([this.container], async () => mustRun('docker', command, { deadline: commandDeadline }));
    return ended.stdout.trim();
  }

  /** A shell script with this server's volume, which works whatever its container does: in one of its own, as root. */
  async onVolume(script: string): Promise<void> {
    const volumes = ['--volume', `${this.node.volume}:${volumeDirectory}`, ...mountOf(this.raftVolume)];
    const alone = ['--rm', '--network', 'none', '--user', 'root', '--workdir', volumeDirectory];
    await docker(...this.node.engine, 'run', ...alone, ...volumes, '--entrypoint', 'sh', this.image, '-ec', script);
  }

  /** A shell script that may change what is mounted in its container: as root of this machine, which has to be the engine's. */
  async inMountNamespace(script: string): Promise<void> {
    if (this.host !== undefined) throw new Error(`the process ids of ${this.name} are not this machine's`);
    const pid = await docker('inspect', '--format', '{{.State.Pid}}', this.container);
    const inside = ['--target', pid, '--mount', '--pid', '--', 'sh', '-ec', script];
    await mustRun('nsenter', inside, { deadline: commandDeadline });
  }

  /** created, running, paused, restarting, exited or dead. */
  async containerState(): Promise<string> {
    const ended = await mustRun('docker', [
      ...this.node.engine,
      'inspect',
      '--format',
      '{{.State.Status}}',
      this.container,
    ]);
    return ended.stdout.trim();
  }

  /** @param since @default - all that the container has said */
  async log(since?: Date): Promise<string> {
    const from = since === undefined ? [] : ['--since', since.toISOString()];
    const args = [...this.node.engine, 'logs', '--timestamps', ...from, this.container];
    return (await mustRun('docker', args, { deadline: commandDeadline })).output;
  }
}

export interface Disks {
  readonly disk?: number | undefined;
  readonly raftDisk?: number | undefined;
}

export interface FaultClusterOptions extends Disks {
  /** Tag of the servers' image. */
  readonly image?: string | undefined;
  readonly settings?: string | undefined;
  /** As the cluster's setting of that name. @default false */
  readonly logicalReplication?: boolean | undefined;
  /** Likewise. @default - no limit */
  readonly maxCopyRate?: number | undefined;
  /** More options of `docker run`. @default - none */
  readonly dockerOptions?: readonly string[];
}

export interface HostedOptions extends Omit<FaultClusterOptions, keyof Disks | 'dockerOptions'> {
  /** What `pgraft-node tls` reads. Undefined for plaintext, which no deploy makes: it is for comparisons. */
  readonly tls: string | undefined;
}

export class FaultCluster {
  private static made = 0;
  /** What else is handed to a server whose volume is empty. */
  alsoTell: (server: FaultServer) => Promise<void> = async () => Promise.resolve();

  private constructor(
    readonly network: string,
    readonly servers: readonly FaultServer[],
    /** Of backups, for all servers. */
    readonly store: string,
    /** It has the servers, one on each of its first hosts. They then have neither that network nor that store. */
    readonly rig?: Rig,
    private readonly tls?: string,
  ) {}

  /**
   * Make the servers and let them form their group. What a killed run has left behind is removed first.
   *
   * @param image @default - that of this checkout
   * @param disk megabytes of each server's own disk. @default - volumes on the engine's
   * @param raftDisk megabytes of a disk of its own for each server's Raft directory. @default - it is on the server's volume
   * @param settings lines of postgresql.conf. @default - those of NodeContainer
   */
  static async form(nodes: number, options: FaultClusterOptions = {}): Promise<FaultCluster> {
    await removeAbandoned();
    const { disk, raftDisk, image = ensureImage() } = options;
    FaultCluster.made += 1;
    const prefix = `pgf-${process.pid}-${FaultCluster.made}`;
    const network = `${prefix}-network`;
    const ports = await takePorts(firstPort, lastPort, nodes);
    const place = { prefix, network, image };
    const servers = ports.map((port, index) => FaultServer.declare(place, index + 1, port, options));
    const cluster = new FaultCluster(network, servers, backupsVolume(prefix));
    try {
      command(['network', 'create', network]);
      for (const { node, raftVolume } of servers) {
        if (disk !== undefined) makeDisk(node.volume, disk);
        if (raftDisk !== undefined && raftVolume !== undefined) makeDisk(raftVolume, raftDisk);
      }
      await cluster.#bootstrap();
    } catch (error) {
      cluster.remove();
      throw error;
    }
    return cluster;
  }

  /** A server on each host that the rig has now. Whoever has opened the rig closes it. */
  static async formOn(rig: Rig, options: HostedOptions): Promise<FaultCluster> {
    const { image = ensureImage(), tls } = options;
    FaultCluster.made += 1;
    const prefix = `pgf-${process.pid}-${FaultCluster.made}`;
    const place = { prefix, network: `${prefix}-network`, image };
    await Promise.all(rig.hosts.map(async (host) => host.load(image)));
    const servers = await Promise.all(rig.hosts.map(async (host) => FaultServer.onHost(place, rig, host, options)));
    const cluster = new FaultCluster(place.network, servers, backupsVolume(prefix), rig, tls);
    await cluster.#bootstrap();
    return cluster;
  }

  get endpoints(): Endpoint[] {
    return this.servers.map(({ endpoint }) => endpoint);
  }

  get names(): string[] {
    return this.servers.map(({ container }) => container);
  }

  /** What every server shows as its members when all are voters. */
  get membership(): string {
    return this.servers.map(({ member }) => member).join(', ');
  }

  /** Hand a server whose volume is empty what the others have, without the token that lets a group form. */
  async configure(server: FaultServer): Promise<void> {
    const input = configurationLines({ initial_cluster: this.#initialCluster });
    const args = [...server.node.engine, 'exec', '--interactive', server.container, 'pgraft-node'];
    if (this.tls !== undefined)
      await mustRun('docker', [...args, 'tls'], { input: this.tls, deadline: commandDeadline });
    await mustRun('docker', [...args, 'configure'], { input, deadline: commandDeadline });
    await this.alsoTell(server);
  }

  /** What each server says of itself; undefined for one that does not answer. */
  async statuses(): Promise<(Status | undefined)[]> {
    return Promise.all(this.servers.map(async (server) => server.status().catch(() => undefined)));
  }

  /** The server that accepts commits now. */
  async primary(deadline = 30_000): Promise<FaultServer> {
    const look = async () => (await this.statuses()).findIndex((status) => status?.writable === true);
    const index = await eventually('a primary', look, (position) => position >= 0, deadline);
    return this.servers[index] as FaultServer;
  }

  others(than: FaultServer): FaultServer[] {
    return this.servers.filter((server) => server !== than);
  }

  /** The whole output of every server, in a file each. */
  async saveLogs(directory: string): Promise<void> {
    for (const server of this.servers) {
      // a container that is gone must not cost the logs of the others
      writeFileSync(join(directory, `${server.name}.log`), await server.log().catch(String));
    }
  }

  /** The end of each server's log, and the directory in which the whole logs are kept. */
  async logs(about = 'faults'): Promise<string> {
    const directory = mkdtempSync(join(tmpdir(), `pgraft-${about}-`));
    await this.saveLogs(directory);
    const tails = this.servers.map(({ name }) => logTail(name, readFileSync(join(directory, `${name}.log`), 'utf8')));
    return [...tails, `--- logs of all servers: ${directory}`].join('\n');
  }

  /** Containers, volumes and network, in whatever state they are. */
  remove(): void {
    const volumes = this.servers.flatMap(({ node, raftVolume }) => {
      node.dispose();
      if (raftVolume === undefined) return [node.volume];
      command(['volume', 'rm', '--force', raftVolume]);
      return [node.volume, raftVolume];
    });
    if (this.rig !== undefined) return;
    command(['volume', 'rm', '--force', this.store]);
    removeDisks((volume) => volumes.includes(volume));
    command(['network', 'rm', this.network]);
    releasePorts(this.endpoints.map(({ port }) => port));
  }

  get #initialCluster(): string {
    return this.servers.map(({ node }) => node.member).join(',');
  }

  async #bootstrap(): Promise<void> {
    const nodes = this.servers.map(({ node }) => node);
    const configuration = { initial_cluster: this.#initialCluster, formation_token: 'f0'.repeat(16) };
    for (const node of nodes) node.create();
    for (const node of nodes) {
      await node.reaches({ phase: 'waiting' }, 30_000);
      if (this.tls !== undefined) node.exec(['pgraft-node', 'tls'], this.tls);
      node.configure(configuration);
    }
    const [first, ...standbys] = nodes;
    first?.exec(['pgraft-node', 'initialize']);
    await first?.reaches({ phase: 'running' }, 180_000);
    for (const standby of standbys) standby.exec(['pgraft-node', 'clone', first?.address ?? '', '5432']);
  }
}
