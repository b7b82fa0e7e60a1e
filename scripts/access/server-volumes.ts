/** Runs a shell on the servers' volumes: in the server's container, or in a temporary one where that does not run. */
import { latestImage } from '../../cluster/image-tag.js';
import { postgresVersions } from '../../cluster/postgres-version.js';
import { possibleIds, volumeName } from '../../cluster/topology.js';
import { caught } from '../lib/errors.js';
import { UnreachableError, type DockerOutcome } from './docker-errors.js';
import { type ClusterObjects, type Container, type Docker } from './docker.js';
import type { Engine } from './engine.js';
import { volumeDirectory } from './image/paths.js';

/** Milliseconds. A server that hangs must not hold up a switchover for long. */
export const volumeDeadlines = { running: 15_000, temporary: 60_000 };

export interface ServerVolume {
  readonly id: number;
  readonly volume: string;
  readonly container: Container | undefined;
  /** Where it has no running container, a temporary one prefers these. */
  readonly images: readonly string[];
}

/** The servers' volumes on the engines that answer. @param image the declared one, which may not be built */
export function serverVolumes(prefix: string, { containers, volumes }: ClusterObjects, image?: string): ServerVolume[] {
  return possibleIds.flatMap((id) => {
    const [volume, container] = [volumeName(prefix, id), containers.find(({ node }) => node === id)];
    // a volume that was recreated by hand has no label
    if (container === undefined && !volumes.includes(volume)) return [];
    const images = [container?.image, image, ...containers.map((one) => one.image)];
    return [{ id, volume, container, images: [...new Set(images.filter((tag) => tag !== undefined))] }];
  });
}

export const noImage = 'its engine has no image of the servers';

/** Undefined if nothing can run there. @param command the arguments of `sh` */
export async function changeVolume(
  server: ServerVolume,
  command: readonly string[],
  docker: Docker,
  input?: string,
): Promise<DockerOutcome | undefined> {
  const { container } = server;
  const own =
    container?.status === 'running'
      ? await docker.exec(container.container, ['sh', ...command], { deadline: volumeDeadlines.running, input })
      : undefined;
  // without `failure` the command has run, and another container would fare no better
  if (own !== undefined && own.failure === undefined) return own;
  return (await runOnVolume(server, command, 'rw', docker, input)) ?? own;
}

/** In a temporary container. Undefined if its engine has no image. @param command the arguments of `sh` */
export async function runOnVolume(
  server: ServerVolume,
  command: readonly string[],
  mode: 'ro' | 'rw',
  docker: Docker,
  input?: string,
): Promise<DockerOutcome | undefined> {
  const engine = docker.engineOf(server.volume);
  const volumes = [`${server.volume}:${volumeDirectory}:${mode}`];
  const image = await imageOn(engine, server.images);
  if (image === undefined) return undefined;
  const options = { deadline: volumeDeadlines.temporary, input };
  return engine.runContainer({ image, entrypoint: 'sh', command, volumes }, options);
}

/** A machine that dies after the listing is one server less, like one that was silent before. */
export async function orUnanswered<T>(request: Promise<T>): Promise<T | (DockerOutcome & { readonly code?: never })> {
  const outcome = await request.catch(caught(UnreachableError));
  if (!(outcome instanceof UnreachableError)) return outcome;
  return { ok: false, stdout: '', problem: outcome.message, failure: 'unanswered' };
}

/** Any image of the servers has a shell. One that was loaded or pulled lacks the tag of the latest. */
async function imageOn(engine: Engine, preferred: readonly string[]): Promise<string | undefined> {
  const tagged = await preferredOrLatest(engine, preferred);
  if (tagged !== undefined) return tagged;
  const filters = postgresVersions.map(latestImage).flatMap((image) => ['--filter', `reference=${image}-*`]);
  const [[newest] = []] = await engine.rows(['image', 'ls', '--format', '{{.Repository}}:{{.Tag}}', ...filters]);
  return newest;
}

export async function preferredOrLatest(
  engine: Engine,
  preferred: readonly string[] = [],
): Promise<string | undefined> {
  for (const image of [...preferred, ...postgresVersions.map(latestImage)])
    if (await engine.hasImage(image)) return image;
  return undefined;
}
