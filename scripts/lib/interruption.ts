/**
 * Runs a program that starts Terraform, so that Ctrl-C stops Terraform gracefully.
 *
 * The terminal sends SIGINT to its process group, and npm forwards it a second time. A second SIGINT makes Terraform
 * abort. So the program gets a process group of its own, and each terraform below it gets exactly one SIGINT: it
 * finishes its current operations and writes its state.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { stopSignals, type SignalSource } from './cancellation.js';
import { outliveOutput, waitForExit } from './command.js';
import { endReading } from './one-reading.js';
import { terraformBelow } from './processes.mjs';

/** Milliseconds between scans for a new terraform process: the program starts several in sequence. */
const scanEvery = 200;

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
  /** Name of the Terraform program that it runs, or is. */
  readonly terraform: string;
  /**
   * Called for each line of output, or the descriptor of a file to write it to. It never gets the output of this
   * process, which may be a pipe whose reader ends at Ctrl-C.
   */
  readonly output: ((line: string) => void) | number;
}

/**
 * Run the command without input and wait until it exits, even if signals arrive.
 *
 * @param notify called with a message at the first signal
 */
export async function runToCompletion(
  { program, args, cwd, env, terraform, output }: Command,
  notify: (line: string) => void,
  source: SignalSource = process,
): Promise<Ended> {
  let interruptedBy: NodeJS.Signals | undefined;
  let timer: NodeJS.Timeout | undefined;
  const asked = new Set<number>();
  outliveOutput();
  const target = typeof output === 'function' ? 'pipe' : output;
  const child = spawn(program, [...args], {
    cwd,
    env: { ...env },
    stdio: ['ignore', target, target],
    detached: true,
  });
  for (const stream of [child.stdout, child.stderr]) {
    if (stream !== null && typeof output === 'function') createInterface({ input: stream }).on('line', output);
  }
  const askToStop = () => {
    const { pid: own } = child;
    if (own === undefined) return;
    const running = program === terraform ? [{ pid: own }] : terraformBelow(own, terraform);
    for (const { pid } of running.filter((found) => !asked.has(found.pid))) {
      asked.add(pid);
      signal(pid, 'SIGINT');
    }
  };
  const onSignal = (name: NodeJS.Signals) => {
    // npm forwards the signal that the terminal has already sent
    if (interruptedBy !== undefined) return;
    interruptedBy = name;
    notify('\nInterrupted. Terraform finishes what it has begun and then stops; please wait.');
    askToStop();
    timer = setInterval(askToStop, scanEvery);
  };
  for (const name of stopSignals) source.on(name, onSignal);
  try {
    const status = await waitForExit(child);
    return { status, interruptedBy };
  } finally {
    endReading();
    clearInterval(timer);
    for (const name of stopSignals) source.off(name, onSignal);
  }
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // it has already exited
  }
}
