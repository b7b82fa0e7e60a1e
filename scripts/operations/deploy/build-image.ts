/** Builds the images with the docker command and reports progress. */
import { hookCluster } from '../../../cluster/container-definition.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import {
  companionContext,
  companionTag,
  imageContext,
  imageTag,
  latestImage,
  type Companion,
} from '../../../cluster/image-tag.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { statePath } from '../../../cluster/state-path.js';
import { hasImage } from '../../lib/capacity.js';
import { engineProblem } from '../../access/docker-command.js';
import { UserError } from '../../lib/errors.js';
import { programDirectory, projectDirectory } from '../../lib/paths.js';
import type { Report } from '../../lib/report.js';
import { outcomeOf, type Shell } from '../../lib/shell.js';
import { deployedObjects } from '../../lib/terraform-state.js';

const limit = 1_200_000;
/** How many lines of a failed build are shown. */
const shownLines = 40;
/** How Docker's builders, the classic one and BuildKit, announce a step. */
const step = /^(?:Step \d+\/\d+ : |#\d+ \[[^\]]*\d+\/\d+\] )(.+)$/;

interface BuildTools {
  readonly $: Shell;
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
export async function rebuildDeployedImage(settings: ClusterSettings, tools: BuildTools): Promise<void> {
  const image = imageTag(programDirectory, settings.packages, settings.postgresRelease);
  const deployed = await deployedObjects(statePath(projectDirectory, settings.prefix));
  if (deployed.some(({ name }) => name === image)) await buildImage(hookCluster(settings, image).server, tools);
}

/** Like buildImage, for the pooler or the exporter. */
export async function buildCompanionImage(companion: Companion, tools: BuildTools): Promise<void> {
  const image = companionTag(companion, programDirectory);
  const context = companionContext(companion, programDirectory);
  await build(`the ${companion}'s image is built`, { image, context, options: [] }, tools);
}

interface Build {
  readonly image: string;
  readonly context: string;
  readonly options: readonly string[];
}

async function build(title: string, { image, context, options }: Build, { $, report }: BuildTools): Promise<void> {
  if (await hasImage(image, $)) return;
  await report.step(title, async (progress) => {
    const building = $({
      timeout: limit,
      input: '',
    })`docker build ${['--force-rm', '--tag', image, ...options, context]}`;
    const onData = (part: Buffer) => {
      for (const line of part.toString().split('\n')) {
        const [, what] = step.exec(line) ?? [];
        if (what !== undefined) progress(`waiting for the image: ${what}`);
      }
    };
    building.stdout.on('data', onData);
    building.stderr.on('data', onData);
    const output = await building;
    const { ok, problem } = outcomeOf(output, 'docker build', limit);
    if (ok && !(await hasImage(image, $)))
      throw new UserError(
        `no server was changed: docker build has left no image ${image}; run docker buildx use default, then deploy again`,
      );
    if (!ok)
      throw new UserError(
        `no server was changed: ${engineProblem(problem) ?? `the image cannot be built:${endOf(output)}`}`,
      );
  });
}

/** The last lines of the output, indented for an error message. */
function endOf({ stdout, stderr }: { readonly stdout: string; readonly stderr: string }): string {
  const lines = `${stdout.trimEnd()}\n${stderr.trimEnd()}`.split('\n').slice(-shownLines);
  return lines.map((line) => `\n    ${line}`).join('');
}
