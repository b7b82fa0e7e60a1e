import { $ as zx, kill, type ProcessOutput } from 'zx/core';
import { serverMessage } from '../../base/commands.mjs';
import { UserError } from './errors.js';

/** A word of a command that the user is to type into bash or zsh. */
export { quote } from 'zx/core';

// When its input is a socket, as Node's pipes are, bash assumes a remote login and reads ~/.bashrc, which may be slow
// or block. It does not do so as a nested shell.
if (!(Number(process.env['SHLVL']) >= 1)) process.env['SHLVL'] = '1';

/** zx without output or exceptions: callers check the result. A command that timed out never has exit code 0. */
export const $ = zx({ nothrow: true, quiet: true, kill: killCommand });
export type Shell = typeof $;

/**
 * docker catches SIGTERM, and `docker exec` then exits with 0. So may a script whose child was killed, which is why the
 * command is stopped before zx kills its descendants.
 */
export async function killCommand(pid: number | `${number}`): Promise<void> {
  const send = (signal: NodeJS.Signals) => {
    try {
      process.kill(Number(pid), signal);
    } catch {
      // it has ended by itself
    }
  };
  send('SIGSTOP');
  await kill(pid, 'SIGKILL').catch(() => {
    send('SIGKILL');
  });
}

/** A process that has ended. */
export type Ended = Pick<ProcessOutput, 'exitCode' | 'signal' | 'stdout' | 'stderr' | 'duration'>;

/** The result of a command. */
export interface Outcome {
  readonly ok: boolean;
  readonly stdout: string;
  /** Why it failed, on one line: its standard error, or that it took too long. */
  readonly problem: string;
  /** It was stopped at its deadline, so the failure says nothing about what it was asked. @default false */
  readonly timedOut?: true;
  /** It has said nothing, and its status is that of SIGKILL. @default false */
  readonly isKilled?: true;
}

/** Milliseconds that zx's clock and its timer may differ by. */
const rounding = 10;

/** Interpret a zx result. Only the duration tells a timeout from another signal. */
export function outcomeOf(output: Ended, what: string, limit: number): Outcome {
  const { exitCode, signal, stdout, duration } = output;
  if (duration >= limit - rounding) {
    return { ok: false, stdout, problem: `${what} took longer than ${limit} ms and was stopped`, timedOut: true };
  }
  if (exitCode === 0 && signal === null) return { ok: true, stdout, problem: '' };
  if (signal !== null) return { ok: false, stdout, problem: `${what} was ended by ${signal}` };
  const error = serverMessage(output.stderr)
    .trim()
    .replace(/\s*\n\s*/g, '; ');
  const problem = error === '' ? `${what} ended with status ${exitCode ?? 'unknown'}` : error;
  return { ok: false, stdout, problem, ...(error === '' && exitCode === 137 && { isKilled: true }) };
}

/** The output of a command that must not fail. @throws UserError with the cause and `fix` */
export function required(outcome: Outcome, what: string, fix: string): string {
  if (!outcome.ok) throw new UserError(`${what}: ${outcome.problem}; ${fix}`);
  return outcome.stdout;
}
