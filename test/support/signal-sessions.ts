import { eventually } from './eventually.js';

/** Runs a statement as the superuser, and gives its rows. */
type Rows = (text: string, values: unknown[]) => Promise<readonly unknown[]>;

const reacting = String.raw`SELECT pid FROM unnest($1::int[]) AS pid
  WHERE pg_read_file(format('/proc/%s/status', pid), true) !~ 'State:\sS.*ShdPnd:\s0+\n'`;

/** Returns when each process has handled the signal, and sleeps again or is gone. Only then does "nothing happened" count. */
export async function signalSessions(rows: Rows, how: 'cancel' | 'terminate', pids: readonly unknown[]): Promise<void> {
  await rows(`SELECT pg_${how}_backend(pid) FROM unnest($1::int[]) AS pid`, [pids]);
  await eventually(
    'the signals to be handled',
    async () => rows(reacting, [pids]),
    ({ length }) => length === 0,
    10_000,
  );
}
