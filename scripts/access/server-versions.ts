/**
 * The version of pgraft-cluster that is recorded in each server's volume. The commands need nothing of our image but a
 * shell, because an upgrade records its version before it replaces a server.
 */
import { isVersion } from '../../base/version.mjs';
import { latestImage } from '../../cluster/image-tag.js';
import { maximumNodes, volumeName } from '../../cluster/topology.js';
import { cut } from '../lib/command-line.js';
import { isMountFailure, type DockerOutcome } from './docker-errors.js';
import { answeringObjects, type Container, type Docker } from './docker.js';
import { volumeDirectory } from './server-facts.js';

/** Outside the data directory, so that a clone or a rewind keeps it. pgraft_get_cluster_version() reads it too. */
export const versionFile = `${volumeDirectory}/cluster/version`;

const reading = '! test -e "$1" || cat "$1"';
const writing =
  'umask 077 && mkdir -p "${1%/*}" && echo "$2" >"$1.new" && sync "$1.new" && mv "$1.new" "$1" && sync "${1%/*}"';

/** Milliseconds. A server that hangs must not hold up a switchover for long. */
const deadlines = { running: 15_000, temporary: 60_000 };

export interface ServerVolume {
  readonly id: number;
  readonly volume: string;
  readonly container: Container | undefined;
  /** Where it has no running container, the first of these that its engine has runs a temporary one. */
  readonly images: readonly string[];
}

export type VolumeVersion = ServerVolume &
  (
    | { readonly known: true; readonly version: string | undefined }
    | {
        readonly known: false;
        readonly problem: string;
        /** No container can start with it: there is no image, or its disk is gone. */
        readonly isUnusable?: boolean;
      }
  );

/**
 * The servers' volumes on the engines that answer.
 *
 * @param image the declared one, which may not be built
 * @throws UnreachableError if no engine answers
 */
export async function listServerVolumes(prefix: string, docker: Docker, image?: string): Promise<ServerVolume[]> {
  const { containers, volumes } = await answeringObjects(prefix, docker);
  return Array.from({ length: maximumNodes }, (_, index) => index + 1).flatMap((id) => {
    const [volume, container] = [volumeName(prefix, id), containers.find(({ node }) => node === id)];
    // a volume that was recreated by hand has no label
    if (container === undefined && !volumes.includes(volume)) return [];
    const images = [container?.image, image, ...containers.map((one) => one.image), latestImage];
    return [{ id, volume, container, images: [...new Set(images.filter((tag) => tag !== undefined))] }];
  });
}

/** Undefined if the file is missing. @throws Error if its text is no version */
export function parseVersionFile(text: string): string | undefined {
  const version = text.trimEnd();
  if (version === '') return undefined;
  if (isVersion(version)) return version;
  throw new Error(`${versionFile} holds ${JSON.stringify(cut(version))}, which is no version; remove that file`);
}

/** @param onlyRunning start no temporary container */
export async function readVolumeVersion(
  server: ServerVolume,
  docker: Docker,
  onlyRunning = false,
): Promise<VolumeVersion> {
  const args = ['-c', reading, 'sh', versionFile];
  const outcome = onlyRunning ? await inContainer(server, args, docker) : await inVolume(server, args, 'ro', docker);
  if (outcome === undefined && onlyRunning) return { ...server, known: false, problem: 'its server does not run' };
  if (outcome === undefined) return { ...server, known: false, problem: noImage, isUnusable: true };
  if (!outcome.ok) return { ...server, known: false, problem: outcome.problem, isUnusable: isMountFailure(outcome) };
  try {
    return { ...server, known: true, version: parseVersionFile(outcome.stdout) };
  } catch (error) {
    return { ...server, known: false, problem: (error as Error).message };
  }
}

/** Atomic and durable. @returns why it failed, if it did */
export async function writeVolumeVersion(
  server: ServerVolume,
  version: string,
  docker: Docker,
): Promise<string | undefined> {
  const outcome = await inVolume(server, ['-c', writing, 'sh', versionFile, version], 'rw', docker);
  if (outcome === undefined) return noImage;
  return outcome.ok ? undefined : outcome.problem;
}

const noImage = 'its engine has no image of the servers';

async function inContainer(
  { container }: ServerVolume,
  args: readonly string[],
  docker: Docker,
): Promise<DockerOutcome | undefined> {
  if (container?.status !== 'running') return undefined;
  return docker.exec(container.container, ['sh', ...args], { deadline: deadlines.running });
}

/** Undefined if nothing can run there. */
async function inVolume(
  server: ServerVolume,
  command: readonly string[],
  mode: 'ro' | 'rw',
  docker: Docker,
): Promise<DockerOutcome | undefined> {
  const own = await inContainer(server, command, docker);
  // without `failure` the command has run, and another container would fare no better
  if (own !== undefined && own.failure === undefined) return own;
  const engine = docker.engineOf(server.volume);
  const volumes = [`${server.volume}:${volumeDirectory}:${mode}`];
  for (const image of server.images) {
    if (!(await engine.hasImage(image))) continue;
    return engine.runContainer({ image, entrypoint: 'sh', command, volumes }, { deadline: deadlines.temporary });
  }
  return own;
}
