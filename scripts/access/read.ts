/** Builds a ClusterView from Docker and SQL, querying the servers in parallel. */
import { containerName, networkName, nodeName, possibleIds, volumeName } from '../../cluster/topology.js';
import { UserError } from '../lib/errors.js';
import { UnreachableError } from './docker-errors.js';
import { answeringObjects, type ClusterObjects, type Container, type Docker } from './docker.js';
import { compiledWordings } from './image/compiled-wordings.js';
import { askState, type NodeAnswer } from './node-state.js';
import { shortDeadline } from './patience.js';
import { noAnswer, readNode, type SqlAnswer } from './read-node.js';
import { askWorker } from './read-worker.js';
import type { Sql } from './sql.js';
import { whyBusy, type ClusterView, type DockerView, type MemberView, type NodeView } from './view.js';
import type { Clock } from '../lib/clock.js';
import { creatingCommand } from '../lib/own-stack.js';

export interface Sources {
  readonly prefix: string;
  readonly provider?: ClusterView['provider'];
  readonly docker: Docker;
  /** Undefined if the superuser's password is unknown; SQL queries are then skipped. */
  readonly sql: Sql | undefined;
}

export interface Reading {
  /** Cached Docker objects to use. @default - query Docker */
  readonly objects?: ClusterObjects;
  /** Ask the entry point of a server whose PostgreSQL does not answer. @default true */
  readonly askEntryPoint?: boolean;
  /** Milliseconds for its answer. Only it knows of lost data, and a busy machine is slow to start it. @default 5000 */
  readonly entryPointDeadline?: number;
  /**
   * Ask the consensus worker of a server that is full or too slow. It tells less (see `unqueried`), which is enough to
   * describe the cluster but not to change it. @default false
   */
  readonly askWorker?: boolean;
}

/**
 * Read the cluster as it is now. Servers and machines that do not answer are part of the view; it is an error only if no
 * engine answers.
 *
 * @returns undefined when nothing in Docker carries the cluster's label
 * @throws UserError when no Docker engine answers
 */
export async function readCluster(sources: Sources, reading: Reading = {}): Promise<ClusterView | undefined> {
  const { prefix, provider, docker } = sources;
  const objects = reading.objects ?? (await answeringObjects(prefix, docker));
  const { containers, machines } = objects;
  const withoutContainer = lostNodes(prefix, objects);
  const silent = machines?.filter(({ problem }) => problem !== undefined) ?? [];
  const unknown = silent.filter(({ state }) => state === 'active').map(({ id }) => id);
  if (containers.length + withoutContainer.length + unknown.length === 0) return undefined;
  const read = await Promise.all(containers.map(async (container) => readServer(sources, container, reading)));
  const members = membersOf(read);
  const nodes = read.map(({ node }) => node);
  const view = { prefix, provider, takenAt: new Date().toISOString(), nodes, members, ...(machines && { machines }) };
  return withExpected(view, [...withoutContainer, ...unknown, ...members.map(({ id }) => id)]);
}

/** Adds those of the servers `ids` that have no container, or whose machine does not tell. */
export function withExpected(view: ClusterView, ids: readonly number[]): ClusterView {
  const { prefix, machines, nodes } = view;
  const missing = [...new Set(ids)]
    .filter((id) => !nodes.some((node) => node.id === id))
    .map((id) => {
      const problem = machines && (machines.find((machine) => machine.id === id) ?? notInHosts(id)).problem;
      return problem === undefined ? missingNode(prefix, id) : unreachableNode(prefix, id, problem);
    });
  return { ...view, nodes: [...nodes, ...missing].sort((a, b) => a.id - b.id) };
}

/** Like readCluster. @throws UserError also when there is no cluster */
export async function readExistingCluster(sources: Sources, reading: Reading = {}): Promise<ClusterView> {
  const view = await readCluster(sources, reading);
  if (view === undefined)
    throw new UserError(`there is no cluster ${sources.prefix}; ${creatingCommand(sources.prefix)} makes one`);
  return view;
}

/**
 * Milliseconds. Only the entry point tells that a server without pgraft follows a source. Without that answer, a standby
 * cluster on a busy machine would look like one that has lost its majority.
 */
const followerDeadline = 30_000;

async function readServer(
  { prefix, docker, sql }: Sources,
  container: Container,
  { askEntryPoint = true, entryPointDeadline = 5_000, askWorker: asksWorker = false }: Reading,
): Promise<{ node: NodeView; members: readonly MemberView[] }> {
  const { postgres: endpoint, node: id, name, container: full } = container;
  const running = container.status === 'running';
  const answer = await orWorker(await askSql());
  const silent = running && (!answer.postgres.accepting || !answer.raft.available) && askEntryPoint;
  const isFollower = !answer.raft.available && compiledWordings['not-loaded'].test(answer.raft.problem);
  const deadline = isFollower ? Math.max(entryPointDeadline, followerDeadline) : entryPointDeadline;
  const entryPoint = silent ? await askState(docker, full, deadline).catch(unlessMachine) : undefined;
  const { postgres, raft, members } = answer;
  const docked = dockerView(prefix, container);
  const node = { id, name, container: full, docker: docked, entryPoint, endpoint, postgres, raft };
  return { node: { ...node, ...(container.reportReplica && { reportReplica: true }) }, members };

  /** A machine may die after it was listed. The next listing shows that. */
  function unlessMachine(error: unknown): NodeAnswer {
    if (container.machine === undefined || !(error instanceof UnreachableError)) throw error;
    return { asked: false, problem: error.message };
  }

  async function askSql(): Promise<SqlAnswer> {
    if (!running) return noAnswer(`the container is ${container.status}`);
    if (endpoint === undefined) return noAnswer('its port is not published');
    if (sql === undefined) return noAnswer('the password is not known: the secrets are missing');
    return readNode(sql, endpoint, shortDeadline);
  }

  async function orWorker(ofSql: SqlAnswer): Promise<SqlAnswer> {
    if (!asksWorker || ofSql.postgres.accepting || ofSql.postgres.busy !== true) return ofSql;
    const { problem } = ofSql.postgres;
    const ofWorker = await askWorker(docker, full);
    if (ofWorker === undefined) return ofSql;
    if (!ofWorker.isRunning) return noAnswer(`it hangs or restarts; ${problem}`);
    return { ...ofWorker, postgres: { ...ofWorker.postgres, unqueried: problem } };
  }
}

function dockerView(
  prefix: string,
  { status, health, since, networks, lostNetwork, startError, healthPort, machine }: Container,
): DockerView {
  return {
    status,
    health,
    since,
    onNetwork: networks.includes(machine === undefined ? networkName(prefix) : 'host'),
    ...(lostNetwork && { lostNetwork }),
    ...(startError !== undefined && { startError }),
    ...(healthPort !== undefined && { healthPort }),
  };
}

/** Nodes of which only the volume is left. */
function lostNodes(prefix: string, { containers, volumes }: ClusterObjects): number[] {
  return possibleIds.filter(
    (id) => volumes.includes(volumeName(prefix, id)) && !containers.some(({ node }) => node === id),
  );
}

function missingNode(prefix: string, id: number): NodeView {
  const { postgres, raft } = noAnswer('the container is missing');
  return {
    id,
    name: nodeName(id),
    container: containerName(prefix, id),
    docker: { status: 'missing', health: undefined, since: undefined, onNetwork: false },
    entryPoint: undefined,
    endpoint: undefined,
    postgres,
    raft,
  };
}

function unreachableNode(prefix: string, id: number, problem: string): NodeView {
  const { postgres, raft } = noAnswer(problem);
  const node = missingNode(prefix, id);
  return { ...node, unreachable: true, docker: { ...node.docker, status: 'unreachable' }, postgres, raft };
}

/** Another operator may have added the machine of a member. */
function notInHosts(id: number): { readonly problem: string } {
  return { problem: `machine ${id} is not in hosts` };
}

/** The newest member list: the leader's, or else that of the server with the highest commit index. */
function membersOf(read: readonly { node: NodeView; members: readonly MemberView[] }[]): readonly MemberView[] {
  const reporting = read.filter(({ members }) => members.length > 0);
  // a worker's list has no times of heartbeats
  const applied = ({ node, node: { raft } }: { node: NodeView }) =>
    raft.available && whyBusy(node) === undefined
      ? raft.commitIndex + (raft.state === 'leader' ? Number.MAX_SAFE_INTEGER / 2 : 0)
      : -1;
  return reporting.sort((a, b) => applied(b) - applied(a))[0]?.members ?? [];
}

/** Milliseconds. Each Docker query spawns a process or two, which is costly while servers are starting. */
const dockerEvery = 2_000;
const entryPointEvery = 750;

/**
 * For frequent polling: runs SQL on every call, but caches the answers of Docker and the entry points.
 *
 * @param known what Docker reported a moment ago; the first calls then start no process at all
 * @returns a function that reads the cluster and throws what readCluster throws
 */
export function openWatch(
  sources: Sources,
  clock: Clock,
  known?: ClusterObjects,
): () => Promise<ClusterView | undefined> {
  const answers = new Map<number, NodeAnswer>();
  let objects = known && { value: known, at: clock.now() };
  let askedAt = objects?.at ?? -Infinity;
  return async () => {
    if (objects === undefined || clock.now() - objects.at >= dockerEvery) {
      objects = { value: await answeringObjects(sources.prefix, sources.docker), at: clock.now() };
    }
    const askEntryPoint = clock.now() - askedAt >= entryPointEvery;
    if (askEntryPoint) askedAt = clock.now();
    // a watch asks again soon, and must not be late for what SQL tells
    const entryPointDeadline = shortDeadline;
    const view = await readCluster(sources, { objects: objects.value, askEntryPoint, entryPointDeadline });
    return view && { ...view, nodes: view.nodes.map(remember) };
  };

  function remember(node: NodeView) {
    if (node.entryPoint !== undefined) answers.set(node.id, node.entryPoint);
    if (node.postgres.accepting && node.raft.available) answers.delete(node.id);
    return { ...node, entryPoint: node.entryPoint ?? answers.get(node.id) };
  }
}
