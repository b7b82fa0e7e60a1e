/** Copies an image between engines, through this process: the machines need no registry and no keys for each other. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { UnreachableError } from '../../access/docker-errors.js';
import { dockerOn, type Engine } from '../../access/engine.js';
import { localEngine } from '../../access/engines.js';
import { collectErrors } from '../../lib/child-errors.js';
import { waitForExit } from '../../lib/command.js';
import { messageOf, unless, UserError } from '../../lib/errors.js';
import { sizeText } from '../../status/format.js';
import { discardImage, whyUnusable } from './try-image.js';

/** Milliseconds. An engine unpacks the image after its last byte, without a sign of life. */
const deadlines = { silence: 600_000, progress: 2_000 };

/** As images name it, such as `amd64`. */
export async function architectureOf(engine: Engine): Promise<string> {
  return (await engine.rows(['version', '--format', '{{.Server.Arch}}'])).flat().join();
}

/** The local engine, if it has `image` for the architecture of `target`. The operator's machine needs no engine. */
export async function localSource(image: string, target: Engine, local = localEngine()): Promise<Engine | undefined> {
  const wanted = await architectureOf(target);
  const rows = await unless(UnreachableError, local.rows(['image', 'inspect', '--format', '{{.Architecture}}', image]));
  return rows?.[0]?.[0] === wanted ? local : undefined;
}

/** Reads the image once, for all targets. @throws UserError naming each machine that cannot run it afterwards */
export async function copyImage(
  image: string,
  { source, targets }: { readonly source: Engine; readonly targets: readonly Engine[] },
  progress: (line: string) => void,
): Promise<void> {
  await Promise.all([source, ...targets].map(async (engine) => engine.open()));
  const save = source.spawn(['save', image]);
  const saved = problemOf(save);
  const loads = targets.map((engine) => ({ engine, child: engine.spawn(['load', '--quiet']) }));
  const stop = () => {
    for (const child of [save, ...loads.map(({ child }) => child)]) child.kill('SIGKILL');
    save.stdout.destroy();
  };
  const silence = setTimeout(stop, deadlines.silence);
  let bytes = 0;
  const reporting = setInterval(() => {
    progress(`waiting for the image: ${sizeText(bytes)} copied`);
  }, deadlines.progress);
  const inputs = loads.map(({ child }) => child.stdin);
  const sending = send(save.stdout, inputs, (length) => {
    bytes += length;
    silence.refresh();
  });
  const loaded = loads.map(async ({ engine, child }) => {
    child.stdout.resume();
    return { engine, problem: await problemOf(child) };
  });
  const results = await Promise.all(loaded).finally(() => {
    clearTimeout(silence);
    clearInterval(reporting);
    stop();
  });
  await sending;
  const tried = results.map(async ({ engine, problem }) => ({
    engine,
    problem:
      problem ??
      (await tryCopy(image, source, engine).catch((error: unknown) => staysText(messageOf(error), image, engine))),
  }));
  const failed = (await Promise.all(tried)).filter(({ problem }) => problem !== undefined);
  if (failed.length === 0) return;
  const unread = await saved;
  if (unread !== undefined && !unread.startsWith(silently))
    throw new UserError(`image ${image} cannot be read from ${source.name}: ${unread}; deploy again`);
  const lines = failed.map(
    ({ engine, problem = '' }) =>
      `image ${image} cannot be copied to ${engine.name}: ${problem}; see "${dockerOn(engine)} system df"`,
  );
  throw new UserError(lines.join('\n       '));
}

/** Undefined if the target can run the image that it has loaded. */
async function tryCopy(image: string, source: Engine, target: Engine): Promise<string | undefined> {
  const problem = await whyUnusable(image, target);
  if (problem === undefined) return undefined;
  if (!(await discardImage(image, target))) return staysText(problem, image, target);
  return `${problem}; if Docker on ${source.name} is older than 29.9 and has pulled the image, update it and pull again, or else the disk may be full`;
}

/** A deploy copies no image that an engine has, so it would take this one for sound. */
function staysText(problem: string, image: string, target: Engine): string {
  return `${problem}; the image stays there and may be broken, so once no container uses it, run "${dockerOn(target)} image rm ${image}" and deploy again`;
}

/** Unlike pipe(), it goes on when one of several readers fails. Each process reports its failure itself. */
async function send(output: Readable, inputs: readonly Writable[], onSent: (bytes: number) => void): Promise<void> {
  for (const input of inputs) input.on('error', () => undefined);
  try {
    for await (const part of output as AsyncIterable<Buffer>) {
      await Promise.all(inputs.map(async (input) => new Promise((resolve) => input.write(part, resolve))));
      onSent(part.length);
    }
  } catch {
    // the copy was stopped, and a load that lacks the rest fails
  }
  for (const input of inputs) input.end();
}

const silently = 'docker ended with status';

/** Undefined if it succeeds. */
async function problemOf(child: ChildProcessWithoutNullStreams): Promise<string | undefined> {
  const errors = collectErrors(child);
  const status = await waitForExit(child);
  return status === 0 ? undefined : messageOf(errors()) || `${silently} ${status}`;
}
