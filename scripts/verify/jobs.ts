/** Runs the reads of a verification in parallel, within the limits on its load. */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Estimate, Work } from './estimate.js';
import type { Load } from './load.js';

/** Milliseconds; a timer cannot be much longer. */
const longestSleep = 2 ** 30;

export class Jobs {
  #running = 0;
  readonly #waiting: (() => void)[] = [];
  /** When the rate allows the next read. */
  #due = 0;

  /** @param stop aborted by the first error, so that it does not wait for a check that takes hours */
  constructor(
    private load: Load,
    readonly estimate: Estimate,
    private readonly stop: AbortController,
  ) {
    setMaxListeners(0, stop.signal);
  }

  /** Call it before any job runs. */
  limitTo(jobs: number): void {
    this.load = { ...this.load, jobs };
  }

  /** Runs `read` as one job, which sends one statement at a time to each server. It must not wait for another job. */
  async run<T>(work: Work, read: () => Promise<T>): Promise<T> {
    if (this.#running < this.load.jobs) this.#running += 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      await this.#keepRate(Object.values(work).reduce((sum, bytes) => sum + bytes, 0));
      const result = await read();
      this.estimate.spend(work);
      return result;
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else next();
    }
  }

  /**
   * Works on as many items at once as there are jobs, and takes each only when its turn has come.
   *
   * @param reached is called in the order of the items, when one and all before it are done
   */
  async each<T, R>(
    items: Iterable<T>,
    work: (item: T) => Promise<R>,
    reached?: (item: T, result: R) => void,
  ): Promise<void> {
    const iterator = items[Symbol.iterator]();
    const begun: { done?: () => void }[] = [];
    const worker = async () => {
      while (!this.stop.signal.aborted) {
        const next = iterator.next();
        if (next.done === true) return;
        const entry: (typeof begun)[number] = {};
        begun.push(entry);
        const result = await work(next.value);
        entry.done = () => reached?.(next.value, result);
        while (begun[0]?.done !== undefined) begun.shift()?.done?.();
      }
    };
    const fail = (error: unknown) => {
      this.stop.abort(error);
    };
    await Promise.all(Array.from({ length: this.load.jobs }, async () => worker().catch(fail)));
    this.stop.signal.throwIfAborted();
  }

  /** A statement cannot be slowed down, so the next one waits for as long as this one should have taken. */
  async #keepRate(bytes: number): Promise<void> {
    const { signal } = this.stop;
    const start = Math.max(this.#due, performance.now());
    this.#due = start + (1000 * bytes) / (this.load.maxRate ?? Infinity);
    while (performance.now() < start && !signal.aborted) {
      await sleep(Math.min(start - performance.now(), longestSleep), undefined, { signal }).catch(() => undefined);
    }
    signal.throwIfAborted();
  }
}
