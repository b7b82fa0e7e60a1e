/**
 * Why the subscription's workers fail. PostgreSQL only counts their errors, and starts them again, so the log is read.
 * Its lines have no SQLSTATE, but they are always in English: the servers' image has no translations, and the temporary
 * login on the old server has lc_messages = C.
 */
import { readLogs, type LogLine } from '../../../access/follow-logs.js';
import type { Session } from '../../../access/programs.js';

export interface Failure {
  /** In milliseconds. */
  readonly time: number;
  /** Without the detail, which can show the values of a row. */
  message: string;
  /** The table that the worker was copying, without its schema. */
  readonly copying?: string | undefined;
  /** The table to which a change could not be applied, as `schema.table` without quotes. */
  target?: string | undefined;
}

const entry = /^\S+ \S+ \S+ \[(\d+)\] ([A-Z]+): {2}(.*)$/;
const started = /^logical replication .* worker for subscription "(\w+)"(?:, table "(.*)")? has started$/;

/** The failures of that subscription's workers, the oldest first. Pure. */
export function failuresIn(lines: readonly Pick<LogLine, 'time' | 'text'>[], subscription: string): Failure[] {
  const workers = new Map<string, { readonly copying: string | undefined; failure?: Failure }>();
  const failures: Failure[] = [];
  let continued: Failure | undefined;
  for (const { time, text } of lines) {
    if (continued !== undefined && text.startsWith('\t')) {
      continued.message += ` ${text.trim()}`;
      continue;
    }
    continued = undefined;
    const [, pid = '', level, message = ''] = entry.exec(text) ?? [];
    const [, name, copying] = started.exec(message) ?? [];
    if (name === subscription) workers.set(pid, { copying });
    else if (name !== undefined) workers.delete(pid);
    const worker = workers.get(pid);
    const lacksWorker = level === 'WARNING' && /^out of .* worker slots$/.test(message);
    if (lacksWorker) failures.push({ time: Date.parse(time), message });
    else if (worker !== undefined && level === 'ERROR') {
      continued = worker.failure = { time: Date.parse(time), message, copying: worker.copying };
      failures.push(continued);
    } else if (worker?.failure !== undefined && level === 'CONTEXT')
      worker.failure.target = /for replication target relation "(.*?)" (?:column "|in transaction )/.exec(message)?.[1];
  }
  return failures;
}

export async function readFailures({ engine, container }: Session, subscription: string): Promise<Failure[]> {
  const lines: LogLine[] = [];
  await readLogs({ name: container, container, engine }, { tail: 3_000 }, (line) => lines.push(line));
  return failuresIn(lines, subscription);
}

/** Milliseconds for which an error may recur. After a failover, the old server can take a minute to release the slot. */
function patienceFor({ message, target }: Failure): number {
  if (target !== undefined) return 0;
  return message.includes('is active for PID') ? 90_000 : 20_000;
}

/** Whether the worker did not get as far as a session on the old server. */
export function isUnconnected({ message }: Failure): boolean {
  return message.includes('could not connect to the publisher');
}

/** The latest failure, if it has recurred for too long to end by itself. A lack of workers only slows the copy. Pure. */
export function lastingFailure(failures: readonly Failure[]): Failure | undefined {
  const errors = failures.filter(({ message }) => !message.endsWith(' worker slots'));
  const keyOf = ({ message, copying, target }: Failure) => JSON.stringify([message, copying, target]);
  const first = new Map<string, Failure>();
  for (const failure of errors) if (!first.has(keyOf(failure))) first.set(keyOf(failure), failure);
  return errors.findLast((failure) => {
    const earliest = first.get(keyOf(failure)) ?? failure;
    return earliest !== failure && failure.time - earliest.time >= patienceFor(failure);
  });
}

export function failureText({ message, copying, target }: Failure): string {
  const table = target ?? copying;
  return table === undefined ? message : `${message} (table ${table})`;
}
