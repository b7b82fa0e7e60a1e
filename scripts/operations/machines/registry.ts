/**
 * Pulls and pushes one image on one engine. The docker command of this computer sends its login along with each request,
 * so this program never sees that, and the engine does not keep it.
 *
 * Only a pull tells an absent tag from a refusal. `docker manifest inspect` says "no such manifest" for both, and asks from
 * this computer, which may not reach the registry.
 */
import * as z from 'zod';
import type { Engine } from '../../access/engine.js';
import { UserError } from '../../lib/errors.js';
import { architectureOf } from './copy-image.js';
import { whyUnusable } from './try-image.js';

export interface Wanted {
  /** The name on the machines. */
  readonly image: string;
  readonly repository: string;
}

/** What the registry has answered to an engine. */
export type Answer = { readonly engine: Engine } & (
  | { readonly kind: 'present'; readonly name: string; readonly layers: string }
  | { readonly kind: 'absent'; readonly name: string }
  // with isPulled, the registry has done its part, and the problem is the image's or the engine's
  | { readonly kind: 'unknown'; readonly problem: string; readonly isPulled?: boolean }
);

/** Milliseconds. A deploy does not need a comparison, so a registry that hangs must not hold it up for long. */
const deadlines = { transfer: 1_200_000, comparison: 120_000, local: 60_000 };

/** The engine's words for the registry's 404. "Repository does not exist or may require 'docker login'" is a refusal. */
const absence = [
  // Docker's classic image store
  /^(manifest for \S+ not found: )?manifest unknown\b/,
  /^(repository \S+ not found: )?name unknown\b/,
  // the same with Harbor, which has an error code of its own
  /^unknown: (artifact|repository) \S+ not found$/,
  // the containerd store, which blames the manifest list if the repository's name has the word "platform"
  /^(?:no matching manifest for \S+ in the manifest list entries: )?failed to resolve reference "(\S+)": \1: not found$/,
];

/** `postgres-pgraft:17-abc` is `<repository>:17-abc-amd64`, and `postgres-pgraft-pooler:abc` is `<repository>:pooler-abc-amd64`. */
function registryName({ image, repository }: Wanted, architecture: string): string {
  return `${repository}:${image.replace(/^postgres-pgraft[-:]/, '').replace(':', '-')}-${architecture}`;
}

/** Gives the engine the registry's image under the local name, if there is one and the engine can run it. */
export async function pullImage(wanted: Wanted, engine: Engine): Promise<Answer> {
  return ask(wanted, engine, deadlines.transfer, async (name) => {
    const problem = await whyUnusable(name, engine);
    if (problem !== undefined) throw new UserError(problem);
    await run(engine, ['tag', name, wanted.image]);
  });
}

/** Leaves the engine's images as they were. Docker downloads only the layers that it lacks. */
export async function lookAtImage(wanted: Wanted, engine: Engine): Promise<Answer> {
  return ask(wanted, engine, deadlines.comparison);
}

/** Call it right after the answer `absent`: a registry replaces a tag without asking. @throws UserError */
export async function pushImage(image: string, { engine, name }: Answer & { kind: 'absent' }): Promise<void> {
  await layersOf(image, engine);
  await run(engine, ['tag', image, name]);
  try {
    await run(engine, ['push', name], deadlines.transfer);
  } finally {
    await dropName(name, engine);
  }
}

const inspected = z.object({ architecture: z.string(), layers: z.array(z.string()) });

/**
 * The checksums of the unpacked layers. An image's id would not do: it is the checksum of the configuration in Docker's
 * classic store, and that of the manifest in the containerd store.
 *
 * @throws UserError also if the image is incomplete, or for another architecture than the engine
 */
export async function layersOf(image: string, engine: Engine): Promise<string> {
  const format = '{"architecture": {{json .Architecture}}, "layers": {{json .RootFS.Layers}}}';
  const found = inspected.safeParse(JSON.parse(await run(engine, ['image', 'inspect', '--format', format, image])));
  // Docker 28 describes no image of which a compressed layer is missing
  if (!found.success || found.data.architecture === '')
    throw new UserError(
      `Docker has only a part of image ${image}: before version 29.9, a pull skips the layers that it has in another compression, so update Docker`,
    );
  const own = await architectureOf(engine);
  if (found.data.architecture !== own)
    throw new UserError(`image ${image} was not built for the processor architecture ${own}`);
  return found.data.layers.join();
}

async function ask(
  wanted: Wanted,
  engine: Engine,
  deadline: number,
  use?: (name: string) => Promise<unknown>,
): Promise<Answer> {
  let isPulled = false;
  try {
    const name = registryName(wanted, await architectureOf(engine));
    const { ok, stdout, problem } = await engine.run(['pull', name], { deadline }, 'docker pull');
    // once the pull has begun, the tag is there, and it is a part of its image that is unknown
    const isAbsent = !stdout.includes('Pulling from') && absence.some((words) => words.test(causeIn(problem)));
    if (!ok)
      return isAbsent ? { engine, kind: 'absent', name } : { engine, kind: 'unknown', problem: causeIn(problem) };
    isPulled = true;
    try {
      const layers = await layersOf(name, engine);
      await use?.(name);
      return { engine, kind: 'present', name, layers };
    } finally {
      await dropName(name, engine);
    }
  } catch (error) {
    if (error instanceof UserError) return { engine, kind: 'unknown', problem: error.message, isPulled };
    throw error;
  }
}

/** A deploy could never remove an old image that has a second name. */
async function dropName(name: string, engine: Engine): Promise<void> {
  await engine.run(['image', 'rm', name], { deadline: deadlines.local });
}

async function run(engine: Engine, args: readonly string[], deadline = deadlines.local): Promise<string> {
  const { ok, stdout, problem } = await engine.run(args, { deadline }, `docker ${args[0] ?? ''}`);
  if (!ok) throw new UserError(causeIn(problem));
  return stdout;
}

/** Without the query of a URL, which may have the user's name or a signature. */
function causeIn(problem: string): string {
  return problem
    .replace(/^(.*; )?Error response from daemon: /, '')
    .replaceAll(/(https?:\/\/[^\s"?]*)\?[^\s"]*/g, '$1');
}
