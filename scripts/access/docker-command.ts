/** Runs docker commands, and turns their failures into messages with a cause and a fix. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { serverMessage } from '../../base/commands.mjs';
import { permissionFix } from '../../setup/docker.mjs';
import { waitForExit } from '../lib/command.js';
import { UserError, type InterruptedError } from '../lib/errors.js';
import { outcomeOf, type Outcome, type Shell } from '../lib/shell.js';

/** Cause and fix if docker's error `problem` is about access to the engine; undefined for other errors. */
export function engineProblem(problem: string): string | undefined {
  const right = permissionFix(problem);
  if (right !== undefined) return `this user has no right to use Docker: ${problem}; ${right}`;
  return unreachableEngine.test(problem) ? unanswered(problem) : undefined;
}

/** An unreachable engine, in the wording of Docker 20.10 and of 29, or a connection lost during a request. */
const unreachableEngine =
  /^unexpected EOF$|^(read|write) unix \S*->\S+: (read|write): |cannot connect to the docker daemon|failed to connect to the docker api|error during connect|is the docker daemon running/i;
const engineFix = 'start Docker, or see "docker info" for what is wrong with it';

function unanswered(problem: string): string {
  return `Docker does not answer: ${problem}; ${engineFix}`;
}

/**
 * The output of a docker command that must not fail.
 *
 * @param what begins the error message
 * @param fix ends the error message, unless the engine itself is the problem
 * @throws UserError with the cause and the fix
 */
export function dockerAnswer({ ok, stdout, problem }: Outcome, what: string, fix = engineFix): string {
  if (ok) return stdout;
  throw new UserError(engineProblem(problem) ?? `${what}: ${problem}; ${fix}`);
}

const queryLimit = 10_000;

/** The output of a quick docker query as rows of tab-separated columns. @throws UserError that begins with `what` */
export async function dockerRows(
  $: Shell,
  args: readonly string[],
  what = 'Docker does not answer',
): Promise<string[][]> {
  const output = await $({ timeout: queryLimit, input: '' })`docker ${args}`;
  return dockerAnswer(outcomeOf(output, 'docker', queryLimit), what)
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.split('\t'));
}

export async function hasVolume(name: string, $: Shell): Promise<boolean> {
  return (await dockerRows($, ['volume', 'ls', '--quiet', '--filter', `name=${name}`])).flat().includes(name);
}

/** Cause and fix if Docker does not answer within `limit` milliseconds; undefined if it does. */
export async function askWhetherDockerAnswers($: Shell, limit = queryLimit): Promise<string | undefined> {
  const asked = $({ timeout: limit, input: '' })`docker version --format ${'{{.Server.Version}}'}`;
  const outcome = outcomeOf(await asked, 'docker version', limit);
  return outcome.ok ? undefined : (engineProblem(outcome.problem) ?? unanswered(outcome.problem));
}

export interface LongCommand {
  /** Standard input. */
  readonly input: string;
  /** Called for each line of standard output. */
  readonly onLine: (line: string) => void;
  /** Terminates the command. */
  readonly end: AbortSignal;
}

/** How many of the last lines of standard error go into the error message. */
const errorLines = 4;

/** Run a long docker command and stream its output. @throws UserError with its last error lines; InterruptedError */
export async function dockerLines(args: readonly string[], { input, onLine, end }: LongCommand): Promise<void> {
  end.throwIfAborted();
  const child = spawn('docker', [...args], { stdio: ['pipe', 'pipe', 'pipe'], detached: true });
  const errors: string[] = [];
  const stop = () => child.kill('SIGTERM');
  end.addEventListener('abort', stop, { once: true });
  createInterface({ input: child.stdout }).on('line', onLine);
  createInterface({ input: child.stderr }).on('line', (line) => {
    errors.push(serverMessage(line));
    errors.splice(0, errors.length - errorLines);
  });
  // a command that fails early may exit without reading its input
  child.stdin.on('error', () => undefined);
  child.stdin.end(input);
  try {
    const status = await waitForExit(child);
    if (end.aborted) throw end.reason as InterruptedError;
    if (status === 0) return;
    const own = errors.findLast((line) => line.startsWith('pgraft-node: '))?.slice('pgraft-node: '.length);
    throw new UserError(own ?? (errors.join('; ') || `docker ended with status ${status}`));
  } finally {
    end.removeEventListener('abort', stop);
  }
}
