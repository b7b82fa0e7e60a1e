/** The requests to primaries with their answers, and which stale answers the guarantees allow. Pure. */
import type { Round } from './schedule.js';

/** The value of a key without a row. */
export const absent = 0;

export type Request =
  | { readonly kind: 'read'; readonly key: number }
  | {
      readonly kind: 'insert' | 'insert on conflict' | 'update';
      readonly key: number;
      /** The write changes nothing unless the key has this value. */
      readonly expected: number;
      readonly value: number;
    };

/** Times are whole microseconds of this process's monotonic clock. */
export type Operation = Request & {
  /** Of the primary that was asked. Its successors have higher ones. */
  readonly timeline: number;
  readonly sent: number;
  /** `result` is the value that was read, or the number of rows that were written. Undefined if the outcome is unknown. */
  readonly answer?: { readonly at: number; readonly result: number };
};

const second = 1_000_000;
const lease = second;
/** From the end of its lease until a primary's sessions are gone (R17), on a busy machine. */
const shutdown = 2 * second;
const movingVote = 30 * second;

/** For how long a deposed primary may answer. It stops late if it is paused, or is cut off while another server rejoins (R41). */
export function staleLimit({ steps, volley }: Pick<Round, 'steps' | 'volley'>): number {
  const pauses = steps.filter(({ act }) => act.verb === 'pause' || act.verb === 'stopProcess');
  const paused = pauses.reduce((sum, { lasts }) => sum + lasts * 1_000, 0);
  const isCutInRejoin = volley.slice(1).some(({ verb }) => verb === 'cut');
  return lease + shutdown + paused + (isCutInRejoin ? movingVote : 0);
}

/**
 * An answer of a deposed primary that wrote nothing counts as asked up to `limit` earlier, though not before a successor was first
 * asked. So it may show an older state of the one history, and never a state that was taken back.
 */
export function allowStale(history: readonly Operation[], limit: number): Operation[] {
  const begins = new Map<number, number>();
  for (const { timeline, sent } of history) begins.set(timeline, Math.min(sent, begins.get(timeline) ?? sent));
  return history.map((operation) => {
    const { kind, timeline, sent, answer } = operation;
    if (kind !== 'read' && answer?.result !== 0) return operation;
    const deposed = Math.min(sent, ...[...begins].flatMap(([other, begin]) => (other > timeline ? [begin] : [])));
    return { ...operation, sent: Math.max(deposed, sent - limit) };
  });
}

export function byKey(history: readonly Operation[]): Map<number, Operation[]> {
  const keys = new Map<number, Operation[]>();
  for (const operation of history.toSorted((one, other) => one.sent - other.sent)) {
    const operations = keys.get(operation.key) ?? [];
    operations.push(operation);
    keys.set(operation.key, operations);
  }
  return keys;
}

/** One line, without repetitions. */
export function describeOperations(operations: readonly Operation[]): string {
  const parts = operations.map((operation) => `${describeOperation(operation)} (timeline ${operation.timeline})`);
  return parts.filter((part, index) => part !== parts[index - 1]).join('; ');
}

function describeOperation(operation: Operation): string {
  const result = operation.answer?.result;
  if (operation.kind === 'read') return `read ${result === absent ? 'no row' : String(result)}`;
  const { kind, expected, value } = operation;
  const outcome = result === undefined ? 'unanswered' : `wrote ${result}`;
  return `${kind} ${kind === 'update' ? `${expected} to ` : ''}${value} ${outcome}`;
}
