/** Pulls or builds the images with the docker command, copies them to the other machines, and reports progress. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import {
  buildOptionsOf,
  companionContext,
  companionTag,
  imageContext,
  latestImage,
  patchArgumentsOf,
  patchSettingsOf,
  versionOfImage,
  type Companion,
} from '../../../cluster/image-tag.js';
import { statePath } from '../../../cluster/state-path.js';
import { messageOf, unless, UserError } from '../../lib/errors.js';
import { programDirectory, projectDirectory } from '../../lib/paths.js';
import type { Report } from '../../lib/report.js';
import { deployedObjects } from '../../state/terraform-state.js';
import { quote, required } from '../../lib/shell.js';
import { withStepLock } from '../../lib/step-lock.js';
import { activeEngines, type Engines } from '../../access/engines.js';
import type { Build, Engine } from '../../access/engine.js';
import { architectureOf, copyImage, localSource } from './copy-image.js';
import { withPackageFiles } from './package-files.js';
import { pullOnAll, pushNewImage } from './registry-images.js';
import { declaredMachines } from '../../access/declared-machines.js';
import { withLive } from '../../access/open.js';
import { readCluster } from '../../access/read.js';
import { primaryOf } from '../../access/view.js';

/** Seconds to wait for the build of another hook. */
const patience = 3_600;
/** How many lines of a failed build are shown. */
const shownLines = 40;
/** How Docker's builders, the classic one and BuildKit, announce a step. */
const step = /^(?:Step \d+\/\d+ : |#\d+ \[[^\]]*\d+\/\d+\] )(.+)$/;
/** Characters. A builder announces a RUN with its whole script. */
const longestStep = 60;

interface BuildTools {
  readonly docker: Engines;
  readonly report: Report;
  /** With `hosts`, an image is copied from here if no machine has it. @default - this machine's engine */
  readonly local?: Engine;
}

interface Wanted extends Build {
  /** Its package files are added to the context. @default - this is a companion's image */
  readonly server?: HookCluster['server'];
}

/** Beside a server, a build gets the processor time that is left over. BuildKit ignores both limits. */
const limits = ['--cpu-shares', '2', '--memory', '2g'];
/** apt's words, and the engine's for the base image. */
const noInternet = /Failed to fetch|Temporary failure resolving|dial tcp/;

/** Builds the server image unless it exists. @throws UserError with the end of the build output */
export async function buildImage(server: HookCluster['server'], tools: BuildTools): Promise<void> {
  const { image, buildArguments, repository } = server;
  const values = buildOptionsOf(buildArguments);
  const latest = latestImage(versionOfImage(image));
  const wanted = { image, server, context: imageContext(programDirectory), options: ['--tag', latest, ...values] };
  const tag = async (engine: Engine) =>
    required(
      await engine.run(['tag', image, latest], { deadline: 60_000 }),
      `docker tag on ${engine.name}`,
      'deploy again',
    );
  await Promise.all((await provide('the image', wanted, repository, tools)).map(tag));
}

/** No hook runs when only the tag of the deployed image was removed, and the provider would try to pull the image. */
export async function rebuildDeployedImage({ prefix, server }: HookCluster, tools: BuildTools): Promise<void> {
  const deployed = await deployedObjects(statePath(projectDirectory, prefix));
  if (deployed.some(({ name }) => name === server.image)) await buildImage(server, tools);
}

/** Like buildImage, for the pooler or the exporter. Several hooks call it at once, and the first does the work. */
export async function buildCompanionImage(
  { prefix, server }: Pick<HookCluster, 'prefix' | 'server'>,
  companion: Companion,
  tools: BuildTools,
): Promise<void> {
  const patch = patchSettingsOf(server);
  const image = companionTag(companion, programDirectory, patch);
  const options = buildOptionsOf(patchArgumentsOf(patch));
  const context = companionContext(companion, programDirectory);
  const work = async () => provide(`the ${companion}'s image`, { image, context, options }, server.repository, tools);
  await withStepLock(prefix, `${companion}-image`, work, patience);
}

/**
 * An image is built only if no engine has it, and only once: a later build may get other packages. For the same
 * reason a new machine gets the image of the other machines, whatever the registry has.
 *
 * @returns the engines that may have got it otherwise than by their own build
 */
async function provide(
  subject: string,
  wanted: Wanted,
  repository: string | undefined,
  tools: BuildTools,
): Promise<Engine[]> {
  const { docker, report, local } = tools;
  const { image } = wanted;
  const has = await Promise.all(docker.engines.map(async (engine) => engine.hasImage(image)));
  const having = docker.engines.filter((_, index) => has[index]);
  const lacking = activeEngines(docker).engines.filter((engine) => !having.includes(engine));
  if (lacking[0] === undefined) return [];
  const perform = async <T>(title: string, work: (progress: (line: string) => void) => Promise<T>) =>
    report.step(title, work).catch((error: unknown) => {
      throw error instanceof UserError ? new UserError(`no server was changed: ${error.message}`) : error;
    });
  const { present: pulled, absent: builders } =
    repository === undefined || having.length > 0
      ? { present: [], absent: lacking }
      : await perform(`${repository} is asked for ${subject}`, async () => pullOnAll({ image, repository }, lacking));
  const first = builders[0] ?? lacking[0];
  const build = async (progress: (line: string) => void) => {
    const busy = builders.length > 1 ? await machineOfPrimary() : undefined;
    const builder = builders.find(({ machine }) => machine?.id !== busy) ?? first;
    try {
      return await buildOn(builder, wanted, progress);
    } catch (error) {
      // the first machine is the one that needs the internet
      if (builder === first || !noInternet.test(messageOf(error))) throw error;
      report.note(
        `warning: ${builder.name} cannot reach Debian's packages, so the primary's machine builds ${subject}`,
      );
      return buildOn(first, wanted, progress);
    }
  };
  const copy = async (source: Engine, targets: readonly Engine[]) => {
    if (targets.length === 0) return;
    const names = targets.map(({ machine }) => machine?.id).join(', ');
    await perform(`${subject} is copied to machine ${names}`, async (progress) =>
      copyImage(image, { source, targets }, progress),
    );
  };
  const make = async () => {
    const own = first.machine && (await localSource(image, first, local));
    const maker = own ?? (await perform(`${subject} is built`, build));
    if (repository === undefined) return maker;
    // a machine pushes it, because this computer's engine may not reach the registry
    if (own !== undefined) await copy(own, [first]);
    const pusher = own === undefined ? maker : first;
    await perform(`${subject} is pushed`, async () => pushNewImage({ image, repository }, pusher));
    return pusher;
  };
  const source = having[0] ?? pulled[0] ?? (await make());
  const targets = lacking.filter((engine) => engine !== source && !pulled.includes(engine));
  await copy(source, targets);
  return repository === undefined ? targets : lacking;
}

/** Undefined if there is none, or it is unknown: a build may be part of the repair. */
async function machineOfPrimary(): Promise<number | undefined> {
  const reading = withLive(declaredMachines(), async (live) => readCluster(live, { askEntryPoint: false }));
  const view = await unless(UserError, reading);
  return view && primaryOf(view)?.id;
}

async function buildOn(
  engine: Engine,
  { server, ...wanted }: Wanted,
  progress: (line: string) => void,
): Promise<Engine> {
  const build = async (context: string) => runBuild(engine, { ...wanted, context }, progress);
  return server === undefined ? build(wanted.context) : withPackageFiles(server, { ...wanted, engine }, build);
}

async function runBuild(engine: Engine, wanted: Build, progress: (line: string) => void): Promise<Engine> {
  const options = [...wanted.options, ...(engine.machine === undefined ? [] : limits)];
  const { ok, log } = await engine.build({ ...wanted, options }, (text) => {
    for (const line of text.split('\n')) {
      const [, what] = step.exec(line) ?? [];
      if (what === undefined) continue;
      progress(`waiting for the image: ${what.length > longestStep ? `${what.slice(0, longestStep)}…` : what}`);
    }
  });
  if (!ok && engine.machine === undefined) throw new UserError(`the image cannot be built:${endOf(log)}`);
  if (!ok)
    throw new UserError(
      `the image cannot be built on ${engine.name}:${endOf(log)}\n${await buildHere(engine, wanted)}`,
    );
  if (!(await engine.hasImage(wanted.image)))
    throw new UserError(
      `docker build has left no image ${wanted.image}; run docker buildx use default, then deploy again`,
    );
  return engine;
}

/** Advice for machines without the internet. This computer's own images may be for another architecture. */
async function buildHere(engine: Engine, { image, options, context }: Build): Promise<string> {
  const architecture = await architectureOf(engine);
  const words = ['docker', 'build', '--platform', `linux/${architecture}`, '--tag', image, ...options, context];
  return (
    `  If it cannot reach Debian's packages, build the image for ${architecture} on this computer, and deploy again:\n` +
    `    ${words.map(quote).join(' ')}`
  );
}

/** The last lines of the output, indented for an error message. */
function endOf(log: string): string {
  const lines = log.split('\n').slice(-shownLines);
  return lines.map((line) => `\n    ${line}`).join('');
}
