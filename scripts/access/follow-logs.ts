/** Reads the servers' logs with `docker logs`, follows them across restarts and merges them by time. */
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { waitForExit } from '../lib/command.js';
import type { Engine } from './engine.js';

export interface LogLine {
  /** Docker's timestamp: RFC 3339 in UTC with nine fractional digits, so string order is time order. */
  readonly time: string;
  readonly node: string;
  readonly text: string;
}

/** A line of `docker logs --timestamps`. One without a timestamp belongs to the line before it. */
export function readLogLine(node: string, line: string, previous: string): LogLine {
  const space = line.indexOf(' ');
  const time = space === -1 ? line : line.slice(0, space);
  if (!/^\d{4}-\d{2}-\d{2}T[\d:.]+Z$/.test(time)) return { time: previous, node, text: line };
  return { time, node, text: space === -1 ? '' : line.slice(space + 1) };
}

/** Sorts lines by time. The sort is stable, so a server's lines with equal times keep their order. */
export function mergeLines(lines: readonly LogLine[]): LogLine[] {
  return [...lines].sort((a, b) => (a.time < b.time ? -1 : a.time > b.time ? 1 : 0));
}

export interface LogSource {
  readonly name: string;
  readonly container: string;
  readonly engine: Engine;
}

export interface LogReading {
  /** Only the last lines. @default - all */
  readonly tail?: number | undefined;
  /** Follow the log until this signal aborts. @default - stop at the current end */
  readonly until?: AbortSignal | undefined;
}

/** Milliseconds between attempts to follow a stopped server. */
const retryInterval = 500;

/**
 * Calls `onLine` for each log line of a server.
 *
 * `docker logs --follow` exits when the container stops, so it is restarted from the last line seen.
 *
 * @throws UnreachableError when the engine goes away before the end of a log that is not followed
 */
export async function readLogs(
  { name, container, engine }: LogSource,
  { tail, until }: LogReading,
  onLine: (line: LogLine) => void,
): Promise<void> {
  let last = '';
  const read = async (args: readonly string[], from?: string) => {
    const child = engine.spawn(['logs', '--timestamps', ...args, container]);
    const stop = () => child.kill();
    until?.addEventListener('abort', stop, { once: true });
    const onText = (text: string) => {
      const line = readLogLine(name, text, last);
      // Skip repeats: --since includes the last line, and each attempt may print "no such container".
      if (from !== undefined && line.time <= from) return;
      if (line.time > last) last = line.time;
      onLine(line);
    };
    for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', onText);
    const status = await waitForExit(child);
    until?.removeEventListener('abort', stop);
    return status;
  };
  const first = tail === undefined ? [] : ['--tail', String(tail)];
  if (until === undefined) {
    if ((await read(first)) !== 0) await engine.expectReachable();
    return;
  }
  await read(['--follow', ...first]);
  for (;;) {
    // The timer rejects only when aborted.
    await setTimeout(retryInterval, undefined, { signal: until }).catch(() => undefined);
    if (until.aborted) return;
    await read(['--follow', ...(last === '' ? [] : ['--since', last])], last);
  }
}
