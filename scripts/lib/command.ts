import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { SettingsError } from '../../cluster/settings/checks.js';
import { fileProblem } from '../../base/file-problem.mjs';
import { withoutKeysAndLogins } from '../../base/redact.mjs';
import { InterruptedError, messageOf, UserError } from './errors.js';
import { printError } from './hook-errors.mjs';
import { withSourceFrames } from './source-frames.mjs';
import { terminalLines } from './terminal-text.js';

/**
 * The one top-level handler: run a command and set the exit status.
 *
 * @param work gives the exit status, or nothing for 0
 */
export async function main(work: () => Promise<number | undefined> | number | undefined): Promise<void> {
  try {
    process.exitCode = (await work()) ?? 0;
  } catch (error) {
    process.exitCode = error instanceof InterruptedError ? statusOf({ exitCode: null, signal: error.signal }) : 1;
    explain(error);
  }
}

const ignore = () => undefined;

/**
 * Lets this process go on when its output can no longer be written, as after `| head` or when its terminal is closed.
 * Otherwise it would end in the middle of a change, and a Terraform below it would die of its broken pipe.
 */
export function outliveOutput(): void {
  for (const stream of [process.stdout, process.stderr]) stream.off('error', ignore).on('error', ignore);
}

/** Prints a message for an error that the user can fix, or a stack trace for a bug. */
export function explain(error: unknown): void {
  if (error instanceof SettingsError) {
    for (const mistake of error.mistakes) printError(mistake);
  } else if (error instanceof UserError) {
    printError(terminalLines(error.message));
  } else if (error instanceof Error) {
    const problem = fileProblem(error);
    if (problem === undefined)
      console.error(terminalLines(withoutKeysAndLogins(withSourceFrames(error.stack ?? error.message))));
    else printError(withoutKeysAndLogins(problem));
  } else {
    printError(messageOf(error));
  }
}

/** The exit status of a child process. As in the shell, death by signal n is 128 + n. */
export function statusOf({ exitCode, signal }: { exitCode: number | null; signal: NodeJS.Signals | null }): number {
  if (exitCode !== null) return exitCode;
  return signal === null ? 1 : 128 + constants.signals[signal];
}

/** Waits for `child` to end. @returns its exit status @throws when it cannot be started */
export async function waitForExit(child: ChildProcess): Promise<number> {
  const [exitCode, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
  return statusOf({ exitCode, signal });
}
