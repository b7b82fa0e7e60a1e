import { setTimeout as sleep } from 'node:timers/promises';

/** Time as an argument, so that waits are tested without waiting. */
export interface Clock {
  /** Milliseconds on a monotonic clock. */
  now(): number;
  /** Resolves after `ms` milliseconds. */
  sleep(ms: number): Promise<void>;
}

export const systemClock: Clock = {
  now: () => performance.now(),
  sleep: async (ms) => {
    await sleep(ms);
  },
};

/**
 * Wait at most `ms` milliseconds for `work`. This does not cancel the work, which needs a deadline of its own.
 *
 * @throws Error saying that `what` did not answer
 */
export async function within<T>(ms: number, what: string, work: Promise<T>): Promise<T> {
  const controller = new AbortController();
  const late = sleep(ms, undefined, { signal: controller.signal }).then(() => {
    throw new Error(`${what} did not answer within ${Math.round(ms)} ms`);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    controller.abort();
    late.catch(() => undefined);
    work.catch(() => undefined);
  }
}

/**
 * Ignore a condition until it persists. Call the result at every poll: it returns true once the condition has held
 * continuously for `ms` milliseconds.
 */
export function debounce(ms: number, clock: Clock): (holds: boolean) => boolean {
  let since: number | undefined;
  return (holds) => {
    since = holds ? (since ?? clock.now()) : undefined;
    return since !== undefined && clock.now() - since >= ms;
  };
}
