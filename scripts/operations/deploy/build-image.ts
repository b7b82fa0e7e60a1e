/** Builds the images with the docker command and reports progress. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import {
  companionContext,
  companionTag,
  imageContext,
  latestImage,
  type Companion,
} from '../../../cluster/image-tag.js';
import { statePath } from '../../../cluster/state-path.js';
import { UserError } from '../../lib/errors.js';
import { programDirectory, projectDirectory } from '../../lib/paths.js';
import type { Report } from '../../lib/report.js';
import { deployedObjects } from '../../lib/terraform-state.js';
import type { Engines } from '../../access/engines.js';
import type { Build, Engine } from '../../access/engine.js';

/** How many lines of a failed build are shown. */
const shownLines = 40;
/** How Docker's builders, the classic one and BuildKit, announce a step. */
const step = /^(?:Step \d+\/\d+ : |#\d+ \[[^\]]*\d+\/\d+\] )(.+)$/;

interface BuildTools {
  readonly docker: Engines;
  readonly report: Report;
}

/** Builds the server image unless it exists. @throws UserError with the end of the build output */
export async function buildImage({ image, buildArguments }: HookCluster['server'], tools: BuildTools): Promise<void> {
  const values = Object.entries(buildArguments).flatMap(([name, value]) => ['--build-arg', `${name}=${value}`]);
  await build(
    'the image is built',
    { image, context: imageContext(programDirectory), options: ['--tag', latestImage, ...values] },
    tools,
  );
}

/** No hook runs when only the tag of the deployed image was removed, and the provider would try to pull the image. */
export async function rebuildDeployedImage({ prefix, server }: HookCluster, tools: BuildTools): Promise<void> {
  const deployed = await deployedObjects(statePath(projectDirectory, prefix));
  if (deployed.some(({ name }) => name === server.image)) await buildImage(server, tools);
}

/** Like buildImage, for the pooler or the exporter. */
export async function buildCompanionImage(companion: Companion, tools: BuildTools): Promise<void> {
  const image = companionTag(companion, programDirectory);
  const context = companionContext(companion, programDirectory);
  await build(`the ${companion}'s image is built`, { image, context, options: [] }, tools);
}

async function build(title: string, wanted: Build, { docker, report }: BuildTools): Promise<void> {
  for (const engine of docker.engines) {
    if (await engine.hasImage(wanted.image)) continue;
    await report.step(title, async (progress) =>
      buildOn(engine, wanted, progress).catch((error: unknown) => {
        throw error instanceof UserError ? new UserError(`no server was changed: ${error.message}`) : error;
      }),
    );
  }
}

async function buildOn(engine: Engine, wanted: Build, progress: (line: string) => void): Promise<void> {
  const { ok, log } = await engine.build(wanted, (text) => {
    for (const line of text.split('\n')) {
      const [, what] = step.exec(line) ?? [];
      if (what !== undefined) progress(`waiting for the image: ${what}`);
    }
  });
  if (!ok) throw new UserError(`the image cannot be built:${endOf(log)}`);
  if (!(await engine.hasImage(wanted.image)))
    throw new UserError(
      `docker build has left no image ${wanted.image}; run docker buildx use default, then deploy again`,
    );
}

/** The last lines of the output, indented for an error message. */
function endOf(log: string): string {
  const lines = log.split('\n').slice(-shownLines);
  return lines.map((line) => `\n    ${line}`).join('');
}
