/** The stage `fuzz` of the image (images/server/pgraft/fuzz/Dockerfile), and the targets compiled in it. */
import { join } from 'node:path';
import { imageContext } from '../../cluster/image-tag.js';
import { UserError } from '../../scripts/lib/errors.js';
import { projectDirectory } from '../../scripts/lib/paths.js';
import { $, outcomeOf, required } from '../../scripts/lib/shell.js';
import { relaySource, relayTargets } from './targets.js';

const buildDeadline = 10 * 60_000;
/** Above libFuzzer's own memory limit, because only that one reports the offending input. */
const memory = '3g';

/** A command in the stage. */
export interface StageCommand {
  readonly stage: string;
  /** Host directories and their paths in the container. Append `:ro` for read-only. */
  readonly mounts: readonly (readonly [from: string, to: string])[];
  readonly command: readonly string[];
  /** Milliseconds. */
  readonly deadline: number;
  /** Run at the lowest CPU priority. @default false */
  readonly lowPriority?: boolean;
}

/** @returns the id of the image; made when it is not there yet */
export async function fuzzStage(): Promise<string> {
  const compilers = await build(['--target', 'compilers', imageContext(projectDirectory)]);
  const directory = join(imageContext(projectDirectory), 'pgraft', 'fuzz');
  return build(['--target', 'fuzz', '--build-arg', `COMPILERS=${compilers}`, directory]);
}

async function build(args: readonly string[]): Promise<string> {
  const output = await $({ timeout: buildDeadline })`docker build --quiet ${args}`;
  const fix = 'is Docker running, and are the Debian packages within reach?';
  return required(outcomeOf(output, 'docker build', buildDeadline), 'cannot build the fuzz stage', fix).trim();
}

/** Compile the targets incrementally into the host directory `programs`. */
export async function compileTargets(stage: string, source: string, programs: string): Promise<void> {
  const mounts = [
    [source, '/source:ro'],
    [relaySource, '/relay:ro'],
    [relayTargets, '/relay-targets:ro'],
    [programs, '/programs'],
  ] as const;
  for (const directory of ['/source/fuzz', '/relay-targets']) {
    const command = ['make', '--silent', '--jobs=2', `--directory=${directory}`, 'OUT=/programs'];
    const outcome = await inStage({ stage, mounts, command, deadline: buildDeadline });
    if (outcome.status !== 0) throw new UserError(`the fuzz targets do not compile:\n${outcome.output.slice(-4_000)}`);
  }
}

/** Run a command as the current user, who therefore owns the files that it writes. */
export async function inStage({ stage, mounts, command, deadline, lowPriority = false }: StageCommand) {
  const volumes = mounts.flatMap(([from, to]) => ['--volume', `${from}:${to}`]);
  const user = `${process.getuid?.() ?? 0}:${process.getgid?.() ?? 0}`;
  const limits = ['--network=none', `--memory=${memory}`, '--tmpfs=/tmp:exec', `--user=${user}`];
  const claim = lowPriority ? ['--cpu-shares=64'] : [];
  const last = lowPriority ? ['nice', '-n', '19'] : [];
  const output = await $({
    timeout: deadline,
  })`docker run --rm --init ${limits} ${claim} ${volumes} ${stage} ${last} ${command}`;
  return { status: output.exitCode ?? -1, output: output.stdout + output.stderr };
}
