/**
 * One look at a cluster: its Docker objects, and what each server answers to one request. Rules and steps decide from
 * this value with pure functions, such as recordsIn() and tlsIn(). It has secrets, so it is never written to a file.
 */
import { containerName } from '../../cluster/topology.js';
import { answeringObjects, type ClusterObjects, type Docker } from './docker.js';
import {
  allParts,
  eachPart,
  fileParts,
  requestFor,
  unknownPart,
  type Part,
  type PartAnswer,
  type PartAnswers,
} from './image/volume-reading.js';
import {
  noImage,
  orUnanswered,
  runOnVolume,
  serverVolumes,
  volumeDeadlines,
  type ServerVolume,
} from './server-volumes.js';
import type { RunOptions } from './transport.js';

export interface ObservedServer<P extends Part = Part> extends ServerVolume {
  /** What its container has answered. Every part is unknown if that does not run. */
  readonly fromContainer: PartAnswers<P>;
  /** The same, but a temporary container has read the files that its own container did not give. */
  readonly fromVolume: PartAnswers<P>;
}

/** A function that needs only some parts names them, and then takes a whole observation too. */
export interface Observation<P extends Part = Part> {
  readonly prefix: string;
  /** Its `machines` say which engines did not answer. Their servers are unknown, and are not among `servers`. */
  readonly objects: ClusterObjects;
  /** One for each volume, also of a stopped or removed container. */
  readonly servers: readonly ObservedServer<P>[];
}

interface Asking extends Pick<RunOptions, 'deadline' | 'end'> {
  /** Seconds for PostgreSQL to give the verifiers of the part `secrets`. @default 0.5, so that a hung one delays little */
  readonly verifiersWait?: number;
}

export interface ObserveOptions<P extends Part = Part> extends Partial<Omit<Asking, 'end'>> {
  /** @default - all */
  readonly parts?: readonly P[];
  /** A listing that the caller has just made. @default - the engines are asked */
  readonly objects?: ClusterObjects | undefined;
  /** The declared image, for the temporary containers. It may not be built. @default - those of the servers */
  readonly image?: string | undefined;
  /** Start no temporary container, so that a server that does not answer stays unknown. @default false */
  readonly onlyRunning?: boolean | undefined;
  /**
   * Once the answers so far satisfy this, the other servers get two more seconds, and no temporary container starts.
   *
   * @default - every server is waited for
   */
  readonly isEnough?: (seen: Observation<P>) => boolean;
}

/** Milliseconds for the servers beyond those that are enough. One may have a newer record, from a write that has failed. */
const grace = 2_000;

/** Lists the cluster's objects, and asks all servers at once. It changes nothing. @throws UnreachableError if no engine answers */
export async function observe<P extends Part = Part>(
  prefix: string,
  docker: Docker,
  options: ObserveOptions<P> = {},
): Promise<Observation<P>> {
  const { parts = allParts as readonly P[], image, onlyRunning = false, isEnough = () => false } = options;
  const objects = options.objects ?? (await answeringObjects(prefix, docker));
  const servers = serverVolumes(prefix, objects, image).map((server) => unasked(server, parts));
  const seen = { prefix, objects, servers };
  const rest = new AbortController();
  const asking = { deadline: volumeDeadlines.running, ...options, end: rest.signal };
  await Promise.all(
    servers.map(async (server, index) => {
      if (server.container?.status !== 'running' || parts.length === 0) return;
      const answers = await askParts(docker, server.container.container, parts, asking);
      servers[index] = { ...server, fromContainer: answers, fromVolume: answers };
      if (isEnough(seen))
        setTimeout(() => {
          rest.abort();
        }, grace).unref();
    }),
  );
  if (onlyRunning || isEnough(seen)) return seen;
  return { ...seen, servers: await Promise.all(servers.map(async (server) => withVolume(server, parts, docker))) };
}

/** An observation in which only the parts of `seen` are known, and those of `before` if that has the same listing. Pure. */
export function completed<P extends Part>(seen: Observation<P>, before?: Observation): Observation {
  const nothing = eachPart(allParts, () => unknownPart('it was not asked'));
  const servers = seen.servers.map((server) => {
    const old = before?.servers.find(({ id, container }) => id === server.id && container === server.container);
    return {
      ...server,
      fromContainer: { ...nothing, ...old?.fromContainer, ...server.fromContainer },
      fromVolume: { ...nothing, ...old?.fromVolume, ...server.fromVolume },
    };
  });
  return { ...seen, servers };
}

function unasked<P extends Part>(server: ServerVolume, parts: readonly P[]): ObservedServer<P> {
  const status = server.container?.status;
  // a paused server goes on where it was, so it is as unknown as one that hangs
  const failure = status === undefined ? 'absent' : ['running', 'paused'].includes(status) ? 'unanswered' : 'stopped';
  const answers = eachPart(parts, () => unknownPart(`its container is ${status ?? 'missing'}`, failure));
  return { ...server, fromContainer: answers, fromVolume: answers };
}

/** Reads the files that the server's container has not given in a temporary container. */
export async function withVolume<P extends Part>(
  server: ObservedServer<P>,
  parts: readonly P[],
  docker: Docker,
): Promise<ObservedServer<P>> {
  const lacking = parts.filter((part) => fileParts.includes(part) && !server.fromVolume[part].known);
  if (lacking.length === 0) return server;
  const { words, input, answersIn } = requestFor(lacking);
  const outcome = await orUnanswered(runOnVolume(server, words.slice(1), 'ro', docker, input));
  // the failure of its own container says more than the lack of an image
  if (outcome === undefined && server.container?.status === 'running') return server;
  const answers = outcome === undefined ? eachPart(lacking, () => unknownPart(noImage)) : answersIn(outcome);
  return { ...server, fromVolume: { ...server.fromVolume, ...answers } };
}

/** The request of observe(), to one container. */
export async function askParts<P extends Part>(
  docker: Pick<Docker, 'exec'>,
  container: string,
  parts: readonly P[],
  { verifiersWait = 0.5, deadline, end }: Asking,
): Promise<PartAnswers<P>> {
  const { words, input, answersIn } = requestFor(parts, verifiersWait);
  return answersIn(await orUnanswered(docker.exec(container, words, { deadline, end, input })));
}

export type ContainerAnswer = PartAnswer & { readonly container: string };

/** One part, as the servers' own containers have given it. Pure. @param containers @default - all that run */
export function answersIn<P extends Part>(
  { prefix, objects, servers }: Observation<P>,
  part: P,
  containers: readonly string[] = objects.containers.flatMap((one) => (one.status === 'running' ? one.container : [])),
): ContainerAnswer[] {
  return containers.map((container) => {
    const isIt = ({ id }: { readonly id: number }) => containerName(prefix, id) === container;
    const silence = objects.machines?.find(isIt)?.problem;
    const unlisted = silence === undefined ? unknownPart('its container is missing', 'absent') : unknownPart(silence);
    const server = servers.find((one) => one.container?.container === container);
    const answer: PartAnswer = server?.fromContainer[part] ?? unlisted;
    return { container, ...answer };
  });
}

/** answersIn() for a caller that knows the containers and has no observation. It lists nothing. */
export async function askEach(
  docker: Pick<Docker, 'exec'>,
  containers: readonly string[],
  part: Part,
  asking: Asking,
): Promise<ContainerAnswer[]> {
  return Promise.all(
    containers.map(async (container) => ({ container, ...(await askParts(docker, container, [part], asking))[part] })),
  );
}
