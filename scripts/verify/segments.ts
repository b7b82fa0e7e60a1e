/** Finds the WAL that a server retains, from the names in its pg_wal. Pure. */
import { positionOf } from '../lib/lsn.js';

/** A timeline of the current history, and the position at which it begins. */
export interface Timeline {
  readonly id: number;
  readonly begin: number;
}

/** @param text the history file of timeline `current`, whose lines name each ancestor and where it ends */
export function historyOf(current: number, text: string): Timeline[] {
  const ancestors = [...text.matchAll(/^(\d+)\s+([0-9A-F]+\/[0-9A-F]+)/gim)];
  const ids = [...ancestors.map(([, id]) => Number(id)), current];
  return ids.map((id, index) => ({ id, begin: positionOf(ancestors[index - 1]?.[2] ?? '0/0') }));
}

export interface Retained {
  /** Where the unbroken run of segments that ends with the newest one begins. */
  readonly from: number;
  /** The missing segment before that run, if older ones are still there. */
  readonly hole: string | undefined;
}

/** @param end a position that the server has reached */
export function retainedOf(
  names: readonly string[],
  {
    history,
    segmentBytes,
    end,
  }: { readonly history: readonly Timeline[]; readonly segmentBytes: number; readonly end: number },
): Retained {
  const perName = 2 ** 32 / segmentBytes;
  const hex = (value: number) => value.toString(16).toUpperCase().padStart(8, '0');
  // the segment in which a timeline begins is read from that timeline's file
  const nameOf = (segment: number) => {
    const timeline = history.findLast(({ begin }) => Math.floor(begin / segmentBytes) <= segment);
    return hex(timeline?.id ?? 0) + hex(Math.floor(segment / perName)) + hex(segment % perName);
  };
  const segmentOf = (name: string) => parseInt(name.slice(8, 16), 16) * perName + parseInt(name.slice(16), 16);
  const present = new Set(names.filter((name) => nameOf(segmentOf(name)) === name).map(segmentOf));
  let first = Math.floor((end - 1) / segmentBytes);
  while (present.has(first - 1)) first -= 1;
  const hasOlder = [...present].some((segment) => segment < first);
  return { from: first * segmentBytes, hole: hasOlder ? nameOf(first - 1) : undefined };
}
