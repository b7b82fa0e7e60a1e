/** With `imageRepository`: gets an image that no machine has. A machine builds it only after the registry's word that it is absent. */
import type { Engine } from '../../access/engine.js';
import { UserError } from '../../lib/errors.js';
import { pullImage, pushImage, type Answer, type Wanted } from './registry.js';

interface Pulled {
  /** These have the image now. */
  readonly present: readonly Engine[];
  /** These were told that the tag is absent, so they reach the registry. */
  readonly absent: readonly Engine[];
}

/** @throws UserError if the registry has answered none of the engines */
export async function pullOnAll(wanted: Wanted, engines: readonly Engine[]): Promise<Pulled> {
  const answers = await Promise.all(engines.map(async (engine) => pullImage(wanted, engine)));
  const told = (kind: Answer['kind']) => answers.filter((one) => one.kind === kind).map(({ engine }) => engine);
  if (told('unknown').length < engines.length) return { present: told('present'), absent: told('absent') };
  throw new UserError(
    `image ${wanted.image} cannot be pulled from ${wanted.repository}, and was not built: ${problemsIn(answers)}; ` +
      `${fixFor(answers, wanted.repository)}, or remove imageRepository to build the images without it`,
  );
}

/**
 * Pushes the image that the engine has just got. If another deploy was faster, the engine takes that one's image.
 *
 * @throws UserError; the engine then lacks the image, so that the next deploy does not run what the registry lacks
 */
export async function pushNewImage(wanted: Wanted, engine: Engine): Promise<void> {
  try {
    const answer = await pullImage(wanted, engine);
    if (answer.kind === 'unknown') throw new UserError(answer.problem);
    if (answer.kind === 'absent') await pushImage(wanted.image, answer);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    // its parents are the builder's cache
    await engine.run(['image', 'rm', '--no-prune', wanted.image], { deadline: 60_000 });
    throw new UserError(
      `image ${wanted.image} is not in ${wanted.repository}, and ${engine.name} cannot push it: ${error.message}; ` +
        'deploy with a login that may push, or first let the deploy of another cluster, which has such a login, push the same image',
    );
  }
}

/** Each cause once, with the first engine that has met it. */
export function problemsIn(answers: readonly Answer[]): string {
  const failed = answers.filter((answer) => answer.kind === 'unknown');
  return failed
    .filter(({ problem }, index) => failed.findIndex((one) => one.problem === problem) === index)
    .map(({ engine, problem }) => `${engine.name} says: ${problem}`)
    .join('; ');
}

function fixFor(answers: readonly Answer[], repository: string): string {
  const unreached = answers.filter((answer) => answer.kind === 'unknown').filter(({ isPulled }) => isPulled !== true);
  if (unreached.length === 0) return 'correct that';
  // before 29.5, the containerd store does not use /etc/docker/certs.d when it asks for a token
  if (unreached.some(({ problem }) => problem.includes('signed by unknown authority')))
    return "add the registry's CA to the machine's own trusted certificates (docs/guide/images.md#set-it-up)";
  return `see that Docker reaches the registry, and that "docker login ${repository.split('/')[0] ?? ''}" was run on this computer`;
}
