import { systemClock } from '../../scripts/lib/clock.js';
import { messageOf } from '../../scripts/lib/errors.js';
import { found, notYet, waitUntil } from '../../scripts/lib/wait.js';

const probeLimit = 400;
/** Milliseconds, where what is looked for must not be found late. */
export const closely = 75;
/** Milliseconds, where the result counts and not its time: more than a busy machine needs. Limits belong in bench/. */
export const wide = 60_000;

/**
 * Look until what is seen is accepted.
 *
 * @param what completes the sentence "waited 3s for ..."
 * @param deadline in milliseconds
 * @param longestPause between two looks, in milliseconds; it grows with the wait @default 500
 * @returns what was accepted
 * @throws Error with what was last seen
 */
export async function eventually<T>(
  what: string,
  look: () => T | Promise<T>,
  accepts: (seen: T) => boolean,
  deadline: number,
  longestPause?: number,
): Promise<T> {
  const probe = async () => {
    const seen = await look();
    return accepts(seen) ? found(seen) : notYet(shown(seen));
  };
  const fix = "read the servers' logs";
  return waitUntil(what, probe, { deadline, fix, clock: systemClock, ...(longestPause && { longestPause }) });
}

function shown(value: unknown): string {
  if (value === undefined) return 'nothing';
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return text.length > probeLimit ? `…${text.slice(-probeLimit)}` : text;
}

/** The product was slower than it promises. That is a wrong result: a longer wait or a second try is no mend. */
export class BrokenPromise extends Error {
  override readonly name = 'BrokenPromise';
}

/**
 * Look until `probe` gives something other than undefined or false, for what has to happen fast: found too late is not found.
 *
 * @param what completes the sentence "waited 3s for ..."
 * @param milliseconds counted from the call
 * @returns what the probe gave, and after how many milliseconds
 * @throws BrokenPromise with what was last seen
 */
export async function happensWithin<T>(
  what: string,
  milliseconds: number,
  probe: () => Promise<T | undefined | false>,
): Promise<{ value: T; took: number }> {
  const start = performance.now();
  const look = async () => {
    const value = await probe();
    const took = Math.round(performance.now() - start);
    return value === undefined || value === false ? undefined : { value, took };
  };
  const broken = `promised within ${milliseconds} ms: ${what}`;
  const seen = await eventually(what, look, Boolean, milliseconds, closely).catch((error: unknown) => {
    throw new BrokenPromise(`${broken}; ${messageOf(error)}`);
  });
  if (seen === undefined) throw new Error(`${what}: accepted without having been seen`);
  if (seen.took > milliseconds) throw new BrokenPromise(`${broken}; it took ${seen.took} ms`);
  return seen;
}
