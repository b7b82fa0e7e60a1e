/**
 * Runs Terraform so that Ctrl-C stops it gracefully.
 *
 * The terminal sends SIGINT to its process group, and npm forwards it a second time. A second SIGINT makes Terraform
 * abort. So Terraform gets a process group of its own, and exactly one SIGINT: it finishes its current operations and
 * writes its state.
 */
import { spawn } from 'node:child_process';
import { stopSignals, type SignalSource } from './cancellation.js';
import { outliveOutput, waitForExit } from './command.js';

export interface Ended {
  readonly status: number;
  /** The first signal received, if any. */
  readonly interruptedBy: NodeJS.Signals | undefined;
}

export interface Command {
  readonly program: string;
  readonly args: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The descriptor of a file for its output. That of this process may be a pipe whose reader ends at Ctrl-C. */
  readonly output: number;
}

/**
 * Run the command without input and wait until it exits, even if signals arrive.
 *
 * @param notify called with a message at the first signal
 */
export async function runToCompletion(
  { program, args, cwd, env, output }: Command,
  notify: (line: string) => void,
  source: SignalSource = process,
): Promise<Ended> {
  let interruptedBy: NodeJS.Signals | undefined;
  outliveOutput();
  const child = spawn(program, [...args], { cwd, env: { ...env }, stdio: ['ignore', output, output], detached: true });
  const onSignal = (name: NodeJS.Signals) => {
    // npm forwards the signal that the terminal has already sent
    if (interruptedBy !== undefined) return;
    interruptedBy = name;
    notify('\nInterrupted. Terraform finishes what it has begun and then stops; please wait.');
    child.kill('SIGINT');
  };
  for (const name of stopSignals) source.on(name, onSignal);
  try {
    const status = await waitForExit(child);
    return { status, interruptedBy };
  } finally {
    for (const name of stopSignals) source.off(name, onSignal);
  }
}
