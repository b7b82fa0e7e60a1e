import { expect, it } from 'vitest';
import type { Server } from './server-group.js';

const hour = 3600;
const day = 24 * hour;

interface Made {
  readonly type: 'full' | 'incr';
  /** Seconds since it began. */
  readonly age: number;
  readonly error?: boolean;
}

/** Asks a server which backup is due. That writes only to the tables of the archive's faults and gaps. */
export function dueBackups(server: () => Server): void {
  /** The server's next backup, if one was due an hour ago. */
  function due(
    made: readonly Made[],
    schedule = new Date(Date.now() - hour * 1000).toISOString().slice(11, 16),
  ): string {
    const now = Math.floor(Date.now() / 1000);
    const backup = made.map(({ type, age, error = false }) => ({
      label: 'backup',
      type,
      error,
      timestamp: { start: now - age },
    }));
    const script = `source "$(readlink -f "$(command -v pgraft-node)")"
      backup_plan_file=/tmp/due.plan backups_file=/tmp/due.made
      echo "schedule=$1" >"$backup_plan_file"
      cat >"$backups_file"
      due_backup`;
    return server()
      .exec(['bash', '-c', script, 'due', schedule], JSON.stringify([{ backup }]))
      .trim();
  }

  it.each<[string, readonly Made[], string]>([
    ['the first one, at once', [], 'full fast'],
    ['nothing when one was made since then', [{ type: 'full', age: hour / 2 }], ''],
    ['what has changed, without hurry', [{ type: 'full', age: 2 * hour }], 'incr spread'],
    [
      'a full one after a week',
      [
        { type: 'full', age: 8 * day },
        { type: 'incr', age: 2 * hour },
      ],
      'full spread',
    ],
    [
      'nothing after one that found damaged pages, which another would find, too',
      [
        { type: 'full', age: 2 * hour },
        { type: 'incr', age: hour / 2, error: true },
      ],
      '',
    ],
  ])('is %s', (_, made, expected) => {
    expect(due(made)).toBe(expected);
  });

  it('is none when the schedule says never', () => {
    expect(due([], 'never')).toBe('');
  });

  it('is one at once after a fault, and full unless only later WAL is affected', async () => {
    const made: Made[] = [{ type: 'full', age: 60 }];
    await server().query("INSERT INTO pgraft_archive_faults VALUES ('', 'backup', 'missing-wal', 'a hole', now())");
    expect(due(made)).toBe('incr fast');
    await server().query('UPDATE pgraft_archive_faults SET reaches = NULL');
    expect(due(made)).toBe('full fast');
    expect(due([...made, ...made, ...made]), 'each new backup is faulty too').toBe('');
    await server().query('UPDATE pgraft_archive_faults SET superseded = true');
    expect(due(made)).toBe('');
  });

  it('is one at once behind a gap in the archive', async () => {
    await server().query(
      "INSERT INTO pgraft_archive_gaps VALUES (now() - interval '20 min', now() - interval '10 min')",
    );
    expect(due([{ type: 'full', age: hour / 2 }])).toBe('incr fast');
    expect(due([{ type: 'full', age: 60 }])).toBe('');
  });
}
