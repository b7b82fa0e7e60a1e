/** Finds a machine with room for a rehearsal, which runs unattended beside live servers. */
import type { Docker } from '../../access/docker.js';
import { UnreachableError } from '../../access/docker-errors.js';
import type { Engine } from '../../access/engine.js';
import { activeEngines, answeringEngines, onlyEngines } from '../../access/engines.js';
import { snippets } from '../../access/image/snippets.js';
import { UserError } from '../../lib/errors.js';
import type { Archive } from '../../state/archives.js';
import { sizeText } from '../../status/format.js';
import { readFreeSpace, reserve } from './database/room.js';

interface Need {
  readonly archive: Archive;
  readonly image: string;
  /** The result of sizeOfRestore(). */
  readonly bytes: number;
}

/** Milliseconds. */
const deadline = 60_000;

/** `docker` with only the first engine that has room. @throws UserError if none is known to have it */
export async function engineWithRoom(docker: Docker, need: Need): Promise<Docker> {
  // only the first engine has a store that is a volume, and a machine that is leaving gets no image
  const candidates =
    need.archive.s3 === undefined ? [docker.engines[0]] : (await answeringEngines(activeEngines(docker))).engines;
  const problems: string[] = [];
  for (const engine of candidates) {
    const problem = await whyNoRoom(engine, need);
    if (problem === undefined) return onlyEngines(docker, (one) => one === engine);
    problems.push(problem);
  }
  throw new UserError(
    `the rehearsal has not begun, because it could fill the disk of a live server. It needs ${sizeText(need.bytes + reserve)}: ${sizeText(need.bytes)} for the data and its WAL, ${sizeText(reserve)} to spare. ${problems.join('. ')}. Make room where Docker keeps its containers (/var/lib/docker, or /var/lib/containerd with the containerd image store), or fix what prevents the measurement, then run this again`,
  );
}

/**
 * A rehearsal writes into its container's own layer. With the containerd store, that may be on another disk than the
 * volumes, so a container like it is asked, and no server. The reserve always counts, because the id of an overlay does
 * not tell whether a server shares its disk.
 */
async function whyNoRoom(engine: Engine, { image, bytes }: Need): Promise<string | undefined> {
  const [entrypoint = '', ...command] = snippets.freeSpaceInLayer.words;
  const { ok, stdout, problem } = await engine
    .runContainer({ image, entrypoint, command }, { deadline })
    .catch((error: unknown) => {
      if (error instanceof UnreachableError) return { ok: false, stdout: '', problem: error.message };
      throw error;
    });
  const { free } = readFreeSpace(stdout);
  if (!ok || Number.isNaN(free))
    return `The free space on ${engine.name} is not known (${ok ? `stat has printed "${stdout.trim()}"` : problem})`;
  return free >= bytes + reserve ? undefined : `A container on ${engine.name} has ${sizeText(free)} free`;
}
