/** Tells docker's failures apart, and turns them into messages with a cause and a fix. Pure. */
import { permissionFix, versionFix } from '../../base/docker.mjs';
import type { Machine } from '../../cluster/hosts.js';
import { UserError } from '../lib/errors.js';
import type { Ended, Outcome } from '../lib/shell.js';

/** An engine did not answer, so nothing is known about its objects. Never take them for absent. */
export class UnreachableError extends UserError {}

/** The result of a docker command whose engine was reached. */
export interface DockerOutcome extends Outcome {
  /**
   * - `absent`: the engine says that there is no such object.
   * - `stopped`: the engine says that the container does not run.
   * - `unanswered`: the command did not run to its end, so its failure says nothing about what it was asked.
   *
   * @default - the command succeeded, or failed by itself
   */
  readonly failure?: 'absent' | 'stopped' | 'unanswered';
}

/** docker exec exits silently with this code if the engine went away or did not record the command's exit code. */
export const unknownExitCode = 255;

export function isUnanswered({ failure, timedOut }: DockerOutcome): boolean {
  return failure === 'unanswered' || timedOut === true;
}

/** The engine says that a volume's disk or folder is not there. */
export function isMountFailure({ problem }: Pick<DockerOutcome, 'problem'>): boolean {
  return /error while mounting volume|failed to mount local volume/.test(problem);
}

/** How the docker CLI begins an error of the engine, or of its own lookup. */
const fromDocker = /^(?:docker: )?(?:Error response from daemon|Error): /;
const noSuchObject = /: no such (?:container|image|network|object|volume)\b|: network \S+ not found$/i;
const notRunning = /container \S+ is (?:not running|restarting)/i;
/** From this status on, docker could not start the command, or a signal ended it. */
const firstStatusOfDocker = 125;

/** Why a docker command failed. One error of another kind is enough to make the objects unknown. */
export function failureOf({ exitCode, stderr }: Ended): DockerOutcome['failure'] {
  // docker network rm ends its errors with its exit status
  const lines = stderr.split('\n').filter((line) => !/^(exit status \d+)?$/.test(line.trim()));
  const all = (pattern: RegExp) =>
    lines.length > 0 && lines.every((line) => fromDocker.test(line) && pattern.test(line));
  if (exitCode === null) return 'unanswered';
  if (all(noSuchObject)) return 'absent';
  if (all(notRunning)) return 'stopped';
  return exitCode >= firstStatusOfDocker || lines.some((line) => fromDocker.test(line)) ? 'unanswered' : undefined;
}

/** An unreachable engine, in the wording of Docker 20.10 and of 29, or a connection lost during a request. */
const unreachableEngine =
  /^unexpected EOF$|^(read|write) unix \S*->\S+: (read|write): |cannot connect to the docker daemon|failed to connect to the docker api|error during connect|is the docker daemon running/i;

/** How a docker command begins in advice about an object on `machine`; undefined stands for the local engine. */
export function dockerAt(machine: Pick<Machine, 'ssh'> | undefined): string {
  return machine === undefined ? 'docker' : `docker -H ssh://${machine.ssh}`;
}

export const engineFix = 'start Docker, or see "docker info" for what is wrong with it';

/**
 * Cause and fix if docker's error `problem` is about access to `engine`; undefined for other errors.
 *
 * @param otherEngine the fix if the user probably means another engine
 */
export function engineProblem(engine: string, problem: string, otherEngine?: string): string | undefined {
  const right = permissionFix(problem);
  if (right !== undefined) return `this user has no right to use ${engine}: ${problem}; ${otherEngine ?? right}`;
  const version = versionFix(problem);
  if (version !== undefined) return `the docker command here does not fit ${engine}: ${problem}; ${version}`;
  return unreachableEngine.test(problem) ? silence(engine, problem, otherEngine) : undefined;
}

export function silence(engine: string, problem: string, fix = engineFix): string {
  return `${engine} does not answer: ${problem}; ${fix}`;
}
