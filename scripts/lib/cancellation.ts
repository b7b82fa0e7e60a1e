/** Cancellation by Ctrl-C: a wait ends immediately, and its caller reports the state of the cluster. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Clock } from './clock.js';
import { InterruptedError } from './errors.js';

/** The source of signals: this process, or a fake in tests. */
export interface SignalSource {
  on(name: NodeJS.Signals, listener: (name: NodeJS.Signals) => void): unknown;
  off(name: NodeJS.Signals, listener: (name: NodeJS.Signals) => void): unknown;
}

export const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** Milliseconds in which a second signal is a duplicate: npm forwards the one that the terminal has already sent. */
const duplicateWindow = 1_000;

/** The user's requests to stop. Each signal aborts with an InterruptedError. */
export interface Cancellation {
  /** The first Ctrl-C: stop gracefully. */
  readonly end: AbortSignal;
  /** The second Ctrl-C: stop without finishing the current step. */
  readonly insist: AbortSignal;
}

/** Never aborts. */
export const noCancellation: Cancellation = { end: new AbortController().signal, insist: new AbortController().signal };

let cancellable = 0;

/** Whether withCancellation() is under way. Its work counts on Ctrl-C to end the requests that it waits for. */
export function isCancellable(): boolean {
  return cancellable > 0;
}

/** Run `work` with termination signals turned into a Cancellation. */
export async function withCancellation<T>(...call: Parameters<typeof catchingSignals<T>>): Promise<T> {
  cancellable += 1;
  try {
    return await catchingSignals(...call);
  } finally {
    cancellable -= 1;
  }
}

/** withCancellation() for work that sends no request itself, so that the requests beside it keep the Engine API. */
export async function catchingSignals<T>(
  work: (cancellation: Cancellation) => Promise<T>,
  source: SignalSource = process,
  now = () => performance.now(),
): Promise<T> {
  const end = new AbortController();
  const insist = new AbortController();
  let first = 0;
  const listener = (name: NodeJS.Signals) => {
    if (!end.signal.aborted) {
      first = now();
      end.abort(new InterruptedError(name, 'interrupted'));
    } else if (now() - first >= duplicateWindow) insist.abort(new InterruptedError(name, 'interrupted'));
  };
  for (const name of stopSignals) source.on(name, listener);
  try {
    return await work({ end: end.signal, insist: insist.signal });
  } finally {
    for (const name of stopSignals) source.off(name, listener);
  }
}

/** A clock whose sleep() throws the reason of `signal` once that is aborted. */
export function stoppableClock(clock: Clock, signal: AbortSignal): Clock {
  const sleep = async (ms: number) => {
    signal.throwIfAborted();
    return unlessAborted(signal, clock.sleep(ms));
  };
  return { now: () => clock.now(), sleep };
}

/** Wait for `work`, or throw the reason of `signal` if that aborts first. The work itself is not cancelled. */
export async function unlessAborted<T>(signal: AbortSignal, work: Promise<T>): Promise<T> {
  const done = new AbortController();
  const aborted = new Promise<never>((_, reject) => {
    const onAbort = () => {
      reject(signal.reason as Error);
    };
    if (signal.aborted) onAbort();
    else signal.addEventListener('abort', onAbort, { once: true, signal: done.signal });
  });
  try {
    return await Promise.race([work, aborted]);
  } finally {
    done.abort();
    work.catch(() => undefined);
  }
}

/** Milliseconds by which a signal may reach this process later than its children. */
const signalDelay = 50;

/** Whether the user has interrupted. Waits briefly, because a child's exit may be noticed before the signal. */
export async function isAborted(signal: AbortSignal): Promise<boolean> {
  await delay(signalDelay, undefined, { signal }).catch(() => undefined);
  return signal.aborted;
}

/** Wait for `work`. A failure after Ctrl-C counts as the interruption, because child processes get the signal too. */
export async function orInterrupted<T>(signal: AbortSignal, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    // an InterruptedError already describes the state of the cluster
    if (!(error instanceof InterruptedError) && (await isAborted(signal))) throw signal.reason as Error;
    throw error;
  }
}

/** As orInterrupted(). The message of an interruption is `describe()`: the state in which it leaves the cluster. */
export async function orInterruptedAt<T>(
  signal: AbortSignal,
  work: Promise<T>,
  describe: () => Promise<string> | string,
): Promise<T> {
  return orInterrupted(signal, work).catch(async (error: unknown) => {
    throw error instanceof InterruptedError
      ? new InterruptedError(error.signal, `interrupted: ${await describe()}`)
      : error;
  });
}
