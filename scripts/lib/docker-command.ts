import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { permissionFix } from '../../setup/docker.mjs';
import { UserError, type InterruptedError } from './errors.js';
import { outcomeOf, type Outcome, type Shell } from './shell.js';

/**
 * What is wrong with Docker itself, and what to do about it; undefined where `problem`, what a docker command said, is about something
 * else.
 */
export function engineProblem(problem: string): string | undefined {
  const right = permissionFix(problem);
  if (right !== undefined) return `this user has no right to use Docker: ${problem}; ${right}`;
  return silence.test(problem) ? unanswered(problem) : undefined;
}

/** As docker has said it since version 20.10, and since 29; and where it was in the middle of something. */
const silence =
  /^unexpected EOF$|cannot connect to the docker daemon|failed to connect to the docker api|error during connect|is the docker daemon running/i;
const lookAtDocker = 'start Docker, or see "docker info" for what is wrong with it';

function unanswered(problem: string): string {
  return `Docker does not answer: ${problem}; ${lookAtDocker}`;
}

/**
 * The output of a docker command that must not fail.
 *
 * @param what what went wrong when it failed
 * @param fix what to do then, where the engine itself answers
 * @throws UserError with the cause and the fix
 */
export function dockerAnswer({ ok, stdout, problem }: Outcome, what: string, fix = lookAtDocker): string {
  if (ok) return stdout;
  throw new UserError(engineProblem(problem) ?? `${what}: ${problem}; ${fix}`);
}

/** Why Docker does not answer now, and what to do about it; undefined when it does. @param limit milliseconds */
export async function askWhetherDockerAnswers($: Shell, limit = 10_000): Promise<string | undefined> {
  const asked = $({ timeout: limit, input: '' })`docker version --format ${'{{.Server.Version}}'}`;
  const outcome = outcomeOf(await asked, 'docker version', limit);
  return outcome.ok ? undefined : (engineProblem(outcome.problem) ?? unanswered(outcome.problem));
}


export interface LongCommand {
  /** Standard input. */
  readonly input: string;
  /** Hears each line of the output. */
  readonly hear: (line: string) => void;
  /** Ends the command. */
  readonly end: AbortSignal;
}

/** Lines of the errors that are told. */
const told = 4;

/** @throws UserError with the last errors that it printed; InterruptedError */
export async function dockerLines(args: readonly string[], { input, hear, end }: LongCommand): Promise<void> {
  end.throwIfAborted();
  const child = spawn('docker', [...args], { stdio: ['pipe', 'pipe', 'pipe'], detached: true });
  const errors: string[] = [];
  const stop = () => child.kill('SIGTERM');
  end.addEventListener('abort', stop, { once: true });
  createInterface({ input: child.stdout }).on('line', hear);
  createInterface({ input: child.stderr }).on('line', (line) => {
    errors.push(line);
    errors.splice(0, errors.length - told);
  });
  // one that fails at once may end without having read it
  child.stdin.on('error', () => undefined);
  child.stdin.end(input);
  try {
    const status = await new Promise<number | null>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', resolve);
    });
    if (end.aborted) throw end.reason as InterruptedError;
    if (status === 0) return;
    const own = errors.findLast((line) => line.startsWith('pgraft-node: '))?.slice('pgraft-node: '.length);
    throw new UserError(own ?? (errors.join('; ') || `docker ended with status ${status ?? 'unknown'}`));
  } finally {
    end.removeEventListener('abort', stop);
  }
}
