/** The ends of the servers' logs, for the report of a failure (test/tiers/first-failure.ts). */
declare module 'vitest' {
  interface TaskMeta {
    /** Of a file that has failed: the logs of the servers that it removed from its first failure on. */
    removedLogs?: string;
  }
}

export const linesOfLog = 60;

const removed: { readonly at: number; readonly tail: string }[] = [];

/** Under a heading, by which the report tells one log from the next. */
export function logTail(server: string, log: string): string {
  return [`--- ${server}`, ...log.trimEnd().split('\n').slice(-linesOfLog)].join('\n');
}

/** To be called before a server is removed. A hook that has failed may be reported only when its servers are gone. */
export function keepLogOfRemoved(server: string, log: string): void {
  removed.push({ at: Date.now(), tail: logTail(server, log) });
}

/** @param time Unix time in milliseconds */
export function logsRemovedSince(time: number): string {
  return removed.flatMap(({ at, tail }) => (at >= time ? [tail] : [])).join('\n');
}
