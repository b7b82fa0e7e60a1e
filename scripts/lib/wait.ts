import prettyMs from 'pretty-ms';
import { within, type Clock } from './clock.js';
import { messageOf, UserError } from './errors.js';

/** What one look found: the value waited for, or what was there instead. */
export type ProbeResult<T> =
  { readonly done: true; readonly value: T } | ({ readonly done: false; readonly seen: string } & Outlook);

/** Whether there is use in waiting. */
export interface Outlook {
  /** What keeps it from coming, and does not end by itself. @default - nothing is known to */
  readonly hindrances?: readonly Hindrance[];
  /** Differs from look to look while something is under way that takes as long as it takes, such as a copy. @default - nothing is */
  readonly moving?: string;
}

export interface Hindrance {
  /** The same for the same hindrance, whatever times and numbers are in `cause`. */
  readonly key: string;
  /** The server, the cause and what to do. */
  readonly cause: string;
  /** Milliseconds for which it may be there all the same. */
  readonly patience: number;
}

export const found = <T>(value: T): ProbeResult<T> => ({ done: true, value });
export const notYet = (seen: string, outlook: Outlook = {}): ProbeResult<never> => ({ done: false, seen, ...outlook });

export interface WaitOptions {
  /** How long to wait at most, in milliseconds; a function may say more or less after each look. */
  readonly deadline: number | (() => number);
  /** Pause between two looks, in milliseconds; longer in a long wait. @default 75 */
  readonly every?: number;
  /** Milliseconds up to which the pause grows. @default 500 */
  readonly longestPause?: number;
  /** What the user can do when the deadline passes. */
  readonly fix: string;
  readonly clock: Clock;
  /** Hears what is seen: when it changes, and every five seconds while it does not. */
  readonly progress?: (line: string) => void;
}

/** Waits shorter than this are nobody's concern. */
const quietFor = 1_500;
const repeatAfter = 5_000;
/** Most looks are processes beside those that are waited for: pauses grow to this part of what was waited. */
const partOfWait = 1 / 10;
/** A hindrance that was not seen for so long has ended; one that comes back sooner, such as at each start of a server, has not. */
const interruption = 15_000;
/** While something moves, a wait has this much longer, whatever its deadline. */
const stillness = 120_000;
/** A look that began in time may take this much longer than the deadline. */
const grace = 2_000;

/**
 * Look until `probe` has found what is waited for.
 *
 * An error thrown by `probe` is what was seen, and the wait goes on; a UserError is final and thrown at once. So is a hindrance that lasts,
 * and a deadline is put off while something moves.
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
  const lasting = openHindrances();
  const movedAt = openMovement();
  let moved: number | undefined;
  const limit = () => Math.max(given(), moved === undefined ? 0 : moved - start + stillness);
  const tell = teller(what, start, progress);
  for (;;) {
    const left = Math.max(limit() - (clock.now() - start), 0);
    const look = await lookOnce(probe, left + grace);
    if (look.done) return look.value;
    const { seen } = look;
    const waited = clock.now() - start;
    const hindrance = lasting(look.hindrances ?? [], clock.now());
    if (hindrance !== undefined) {
      throw new UserError(
        `waited ${prettyMs(waited)} for ${what}; last seen: ${hindrance.cause}; this does not end by itself; ${options.fix}`,
      );
    }
    moved = movedAt(look.moving, clock.now());
    if (waited >= limit()) {
      throw new UserError(`waited ${prettyMs(waited)} for ${what}; last seen: ${seen}; ${options.fix}`);
    }
    tell(seen, clock.now());
    const pause = Math.max(every, Math.min(waited * partOfWait, longestPause));
    await clock.sleep(Math.min(pause, limit() - waited));
  }
}

async function lookOnce<T>(probe: () => Promise<ProbeResult<T>>, limit: number): Promise<ProbeResult<T>> {
  try {
    return await within(limit, 'the probe', probe());
  } catch (error) {
    if (error instanceof UserError) throw error;
    return notYet(messageOf(error));
  }
}

/** @returns a function that hears the hindrances of each look, and tells the first that outlasts its patience */
function openHindrances() {
  const known = new Map<string, { readonly first: number; readonly last: number }>();
  return (hindrances: readonly Hindrance[], now: number) => {
    for (const { key } of hindrances) {
      const before = known.get(key);
      const first = before === undefined || now - before.last > interruption ? now : before.first;
      known.set(key, { first, last: now });
    }
    return hindrances.find(({ key, patience }) => now - (known.get(key)?.first ?? now) >= patience);
  };
}

/** @returns a function that hears what moves, and tells when it last did; undefined when it never has */
function openMovement() {
  let before: string | undefined;
  let at: number | undefined;
  return (moving: string | undefined, now: number) => {
    if (moving !== undefined && before !== undefined && moving !== before) at = now;
    before = moving ?? before;
    return at;
  };
}

function teller(what: string, start: number, progress: WaitOptions['progress']) {
  let told: { seen: string; at: number } | undefined;
  return (seen: string, now: number) => {
    if (progress === undefined || now - start < quietFor) return;
    if (told !== undefined && sameBut(told.seen, seen) && now - told.at < repeatAfter) return;
    if (told !== undefined && now - told.at < 1_000) return;
    told = { seen, at: now };
    progress(`waiting for ${what} (${prettyMs(now - start, { secondsDecimalDigits: 0 })}): ${seen}`);
  };
}

/** Whether only times and sizes in brackets differ, such as "(36s)" and "(3.2 GiB so far)". */
function sameBut(one: string, other: string): boolean {
  const timeless = (text: string) => text.replaceAll(/\([\d.]+ ?(ms|s|m|h|d|B|[KMGT]iB)\b[^)]*\)/g, '');
  return timeless(one) === timeless(other);
}
