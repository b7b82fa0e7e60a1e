import prettyMs from 'pretty-ms';
import { within, type Clock } from './clock.js';
import { messageOf, UserError } from './errors.js';

/** The result of one probe: the awaited value, or a description of the current state. */
export type ProbeResult<T> =
  { readonly done: true; readonly value: T } | ({ readonly done: false; readonly seen: string } & Outlook);

/** Hints that shorten or extend a wait. */
export interface Outlook {
  /** Problems that do not resolve by themselves. @default - none known */
  readonly hindrances?: readonly Hindrance[];
  /** A value that changes while open-ended work, such as a copy, makes progress. @default - no such work */
  readonly moving?: string;
}

export interface Hindrance {
  /** Identifies the hindrance across probes, even if times and numbers in `cause` change. */
  readonly key: string;
  /** The server, the cause and what to do. */
  readonly cause: string;
  /** Milliseconds for which it is tolerated. */
  readonly patience: number;
}

export const found = <T>(value: T): ProbeResult<T> => ({ done: true, value });
export const notYet = (seen: string, outlook: Outlook = {}): ProbeResult<never> => ({ done: false, seen, ...outlook });

export interface WaitOptions {
  /** The timeout in milliseconds. A function is evaluated again after each probe. */
  readonly deadline: number | (() => number);
  /** The initial pause between probes in milliseconds; it grows in a long wait. @default 75 */
  readonly every?: number;
  /** Milliseconds up to which the pause grows. @default 500 */
  readonly longestPause?: number;
  /** What the user can do when the deadline passes. */
  readonly fix: string;
  readonly clock: Clock;
  /** Called with the current state when it changes, and otherwise every five seconds. */
  readonly progress?: (line: string) => void;
}

/** Shorter waits report no progress. */
const quietFor = 1_500;
const repeatAfter = 5_000;
/** Pauses grow to this fraction of the time waited: most probes start processes that compete with the awaited work. */
const backoffFraction = 1 / 10;
/** A hindrance ends after being absent this long. One that recurs sooner, as in a crash loop, is continuous. */
const hindranceGap = 15_000;
/** A wait lasts at least this long after the last sign of progress, regardless of its deadline. */
const stallTimeout = 120_000;
/** A probe that began in time may overrun the deadline by this much. */
const grace = 2_000;

/**
 * Poll until `probe` succeeds.
 *
 * A UserError from `probe`, or a persistent hindrance, ends the wait immediately. Any other error counts as "not yet".
 * Progress (see `moving`) extends the deadline.
 *
 * @param what completes the sentence "waited 30s for ..."
 * @throws UserError with what was waited for, how long, the last thing seen and the fix
 */
export async function waitUntil<T>(
  what: string,
  probe: () => Promise<ProbeResult<T>>,
  options: WaitOptions,
): Promise<T> {
  const { clock, deadline, every = 75, longestPause = 500, progress } = options;
  const given = typeof deadline === 'number' ? () => deadline : deadline;
  const start = clock.now();
  const persistent = trackHindrances();
  const movedAt = trackProgress();
  let moved: number | undefined;
  const limit = () => Math.max(given(), moved === undefined ? 0 : moved - start + stallTimeout);
  const report = throttledProgress(what, start, progress);
  let seen: string | undefined;
  for (;;) {
    const left = Math.max(limit() - (clock.now() - start), 0);
    const result = await probeOnce(probe, left + grace, seen);
    if (result.done) return result.value;
    seen = result.seen;
    const waited = clock.now() - start;
    const hindrance = persistent(result.hindrances ?? [], clock.now());
    if (hindrance !== undefined) {
      throw new UserError(
        `waited ${prettyMs(waited)} for ${what}; last seen: ${hindrance.cause}; this does not end by itself; ${options.fix}`,
      );
    }
    moved = movedAt(result.moving, clock.now());
    if (waited >= limit()) {
      throw new UserError(`waited ${prettyMs(waited)} for ${what}; last seen: ${seen}; ${options.fix}`);
    }
    report(seen, clock.now());
    const pause = Math.max(every, Math.min(waited * backoffFraction, longestPause));
    await clock.sleep(Math.min(pause, limit() - waited));
  }
}

/** @param seen by the probe before: the last one has little time, and being cut off tells nothing of the cause */
async function probeOnce<T>(
  probe: () => Promise<ProbeResult<T>>,
  limit: number,
  seen?: string,
): Promise<ProbeResult<T>> {
  try {
    return await within(limit, seen === undefined ? 'the probe' : `${seen}; then the probe`, probe());
  } catch (error) {
    if (error instanceof UserError) throw error;
    return notYet(messageOf(error));
  }
}

/** @returns a function that takes each probe's hindrances and returns the first that has outlasted its patience */
function trackHindrances() {
  const known = new Map<string, { readonly first: number; readonly last: number }>();
  return (hindrances: readonly Hindrance[], now: number) => {
    for (const { key } of hindrances) {
      const before = known.get(key);
      const first = before === undefined || now - before.last > hindranceGap ? now : before.first;
      known.set(key, { first, last: now });
    }
    return hindrances.find(({ key, patience }) => now - (known.get(key)?.first ?? now) >= patience);
  };
}

/** @returns a function that takes each probe's `moving` and returns when it last changed, if ever */
function trackProgress() {
  let before: string | undefined;
  let at: number | undefined;
  return (moving: string | undefined, now: number) => {
    if (moving !== undefined && before !== undefined && moving !== before) at = now;
    before = moving ?? before;
    return at;
  };
}

function throttledProgress(what: string, start: number, progress: WaitOptions['progress']) {
  let last: { seen: string; at: number } | undefined;
  return (seen: string, now: number) => {
    if (progress === undefined || now - start < quietFor) return;
    if (last !== undefined && sameExceptFigures(last.seen, seen) && now - last.at < repeatAfter) return;
    if (last !== undefined && now - last.at < 1_000) return;
    last = { seen, at: now };
    progress(`waiting for ${what} (${prettyMs(now - start, { secondsDecimalDigits: 0 })}): ${seen}`);
  };
}

/** Whether only times and sizes in brackets differ, such as "(36s)" and "(3.2 GiB so far)". */
function sameExceptFigures(one: string, other: string): boolean {
  const timeless = (text: string) => text.replaceAll(/\([\d.]+ ?(ms|s|m|h|d|B|[KMGT]iB)\b[^)]*\)/g, '');
  return timeless(one) === timeless(other);
}
