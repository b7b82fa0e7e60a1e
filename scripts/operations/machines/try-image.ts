/** The containerd store lists an image that it cannot unpack, and `docker load` succeeds. Only a container proves the image. */
import type { Engine } from '../../access/engine.js';

/** Milliseconds. */
const deadline = 120_000;

/** Undefined if a container of the image has run. */
export async function whyUnusable(image: string, engine: Engine): Promise<string | undefined> {
  const { ok, problem } = await engine.runContainer({ image, entrypoint: 'true', command: [] }, { deadline });
  return ok ? undefined : `the image starts no container: ${problem}`;
}

/** A deploy copies no image that an engine has, so an unusable one must go. @returns whether it is gone */
export async function discardImage(image: string, engine: Engine): Promise<boolean> {
  // Docker refuses that itself only for the image's last tag
  if ((await engine.containers({ ancestor: [image] })).length > 0) return false;
  // its parents are the builder's cache
  return (await engine.run(['image', 'rm', '--no-prune', image], { deadline })).ok;
}
