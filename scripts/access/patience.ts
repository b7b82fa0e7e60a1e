/** How long a query is waited for: until its deadline if the server is silent, and longer if it is only slow. */
import { setTimeout as sleep } from 'node:timers/promises';
import { addressOf, type Endpoint } from '../../cluster/endpoints.js';
import { codeOf } from '../lib/errors.js';

/** Milliseconds in which a server that is not busy answers a small query. */
export const shortDeadline = 900;

/** In milliseconds. */
export interface Limits {
  /** A slow server is waited for this long in all. */
  readonly slow: number;
  /** From then on the wait is mentioned. */
  readonly notable: number;
  /** A login is repeated this long at a server without a free connection. */
  readonly full: number;
  /** Between two signs of life. */
  readonly recheck: number;
  /** A silent server is not asked for a sign again this long, so that it does not hold up every poll. */
  readonly silent: number;
}

const usualLimits: Limits = { slow: 30_000, notable: 2_500, full: 5_000, recheck: 2_000, silent: 10_000 };

/** The SQLSTATE too_many_connections. */
export const tooManyConnections = '53300';

class TooSlowError extends Error {}

/** Whether a query has failed because the server is full or too slow. It runs, then. */
export function isBusy(error: unknown): boolean {
  return error instanceof TooSlowError || codeOf(error) === tooManyConnections;
}

export interface Watcher {
  /** Whether the server shows a sign of life. It must end by itself, and never throws. */
  readonly isAlive: (endpoint: Endpoint, end: AbortSignal) => Promise<boolean>;
  /** Called once for each server. @param limit milliseconds for which it is waited for */
  readonly onSlow: (endpoint: Endpoint, limit: number) => void;
}

export class Patience {
  /** By address: until when a server gets no more than its deadline. An answer ends that. */
  readonly #givenUp = new Map<string, { readonly until: number; readonly isAlive: boolean }>();
  readonly #slow = new Set<string>();

  constructor(
    private readonly watcher: Watcher,
    readonly limits = usualLimits,
  ) {}

  /** Whether a query has waited notably for that server. */
  wasSlow(endpoint: Endpoint): boolean {
    return this.#slow.has(addressOf(endpoint));
  }

  /** Does not cancel `work`. @param deadline milliseconds @throws Error when the server is silent or too slow */
  async wait<T>(endpoint: Endpoint, deadline: number, work: Promise<T>): Promise<T> {
    const ended = new AbortController();
    try {
      const answer = await Promise.race([work, this.#giveUp(endpoint, deadline, ended.signal)]);
      this.#givenUp.delete(addressOf(endpoint));
      return answer;
    } finally {
      ended.abort();
    }
  }

  async #giveUp(endpoint: Endpoint, deadline: number, signal: AbortSignal): Promise<never> {
    const { slow, notable, recheck, silent } = this.limits;
    const key = addressOf(endpoint);
    const start = performance.now();
    const waited = () => performance.now() - start;
    const unanswered = () => new Error(`PostgreSQL did not answer within ${Math.round(deadline)} ms`);
    await sleep(deadline, undefined, { signal });
    if (deadline >= slow) throw unanswered();
    const known = this.#givenUp.get(key);
    if (known !== undefined && start < known.until) throw known.isAlive ? tooSlow(deadline) : unanswered();
    while (waited() < slow) {
      const isAlive = await this.watcher.isAlive(endpoint, signal);
      signal.throwIfAborted();
      if (!isAlive) {
        this.#givenUp.set(key, { until: performance.now() + silent, isAlive });
        throw unanswered();
      }
      if (waited() >= notable && !this.#slow.has(key)) {
        this.#slow.add(key);
        this.watcher.onSlow(endpoint, slow);
      }
      const next = this.#slow.has(key) ? slow : notable;
      await sleep(Math.max(Math.min(recheck, next - waited()), 0), undefined, { signal });
    }
    // or a server that hangs would cost each of a command's queries the whole wait
    this.#givenUp.set(key, { until: performance.now() + slow, isAlive: true });
    throw tooSlow(slow);
  }
}

function tooSlow(waited: number): TooSlowError {
  return new TooSlowError(`it runs, but is too slow: PostgreSQL did not answer within ${Math.round(waited)} ms`);
}
