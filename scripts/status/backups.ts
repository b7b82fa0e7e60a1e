/** Reads backup state from the primary, which caches pgBackRest's last report to avoid querying a remote store. */
import { z } from 'zod';
import type { Endpoint } from './docker.js';
import type { Sql } from './sql.js';

const seconds = z.number().transform((time) => time * 1000);

/** One backup in `pgbackrest info --output=json`. */
const backup = z.object({
  label: z.string(),
  type: z.enum(['full', 'diff', 'incr']),
  error: z.boolean().nullish(),
  timestamp: z.object({ start: seconds, stop: seconds }),
  info: z.object({ size: z.number(), repository: z.object({ delta: z.number().default(0) }) }),
  annotation: z.record(z.string(), z.string()).nullish(),
});

const info = z.array(
  z.object({
    backup: z.array(backup),
    status: z.object({
      message: z.string(),
      lock: z.object({
        backup: z.object({
          held: z.boolean(),
          size: z.number().nullish(),
          'size-cplt': z.number().nullish(),
        }),
      }),
    }),
  }),
);

export interface Backup {
  /** pgBackRest's name, such as 20261221-020000F. */
  readonly name: string;
  /** A full backup is self-contained; the others depend on earlier backups. */
  readonly isFull: boolean;
  /** The primary had pages with wrong checksums. The rest of the backup can be restored. */
  readonly hasDamagedPages?: true;
  /** Milliseconds since the epoch, like all times in this file. */
  readonly start: number;
  readonly stop: number;
  /** Bytes in the database, and bytes that this backup takes in the store. */
  readonly size: number;
  readonly stored: number;
  /** Time and duration of the last test restore; undefined if there was none. */
  readonly rehearsed: { readonly at: number; readonly took: number } | undefined;
}

/** A period whose WAL is missing from the archive. */
export interface Gap {
  readonly since: number;
  readonly until: number;
}

export interface Backups {
  /** The oldest first. */
  readonly made: readonly Backup[];
  /** Progress of the running backup, in bytes. */
  readonly underWay: { readonly size: number; readonly copied: number } | undefined;
}

export interface BackupsView extends Backups {
  readonly gaps: readonly Gap[];
  /** When WAL was last stored. */
  readonly archivedAt: number | undefined;
  /** Why the last backup failed, or the store cannot be read; undefined when both work. */
  readonly failure: string | undefined;
  /** Times of the day, or never. */
  readonly schedule: string;
}

/** The pgBackRest annotation that a rehearsal adds to the backup it restored. */
export const rehearsalNote = 'rehearsed';

/** Parses the output of `pgbackrest info`. */
export function readInfo(json: string): Backups {
  const [stanza] = info.parse(JSON.parse(json));
  if (stanza === undefined) return { made: [], underWay: undefined };
  const { held, size, 'size-cplt': copied } = stanza.status.lock.backup;
  return {
    made: stanza.backup.map(toBackup),
    underWay: held ? { size: size ?? 0, copied: copied ?? 0 } : undefined,
  };
}

function toBackup({
  label,
  type,
  error,
  timestamp,
  info: { size, repository },
  annotation,
}: z.infer<typeof backup>): Backup {
  const [at, took] = (annotation?.[rehearsalNote] ?? '').split('/').map(Number);
  return {
    name: label,
    isFull: type === 'full',
    ...(error === true && { hasDamagedPages: true }),
    ...timestamp,
    size,
    stored: repository.delta,
    rehearsed: at === undefined || took === undefined ? undefined : { at, took },
  };
}

/** The earliest gap that no backup follows. A restore of the newest backup stops there. */
export function openGap({ made, gaps }: Pick<BackupsView, 'made' | 'gaps'>): Gap | undefined {
  return gaps.find(({ until }) => until > (made.at(-1)?.start ?? 0));
}

/** The time ranges available for point-in-time recovery, oldest first. */
export function restorableRanges({ made, gaps, archivedAt }: Pick<BackupsView, 'made' | 'gaps' | 'archivedAt'>) {
  const ranges: { from: number; to: number }[] = [];
  for (const { start, stop } of made) {
    const gap = gaps.filter(({ until }) => until > start).sort((a, b) => a.since - b.since)[0];
    // pgBackRest uses a backup only for times in a later second than its end.
    const from = stop + 1000;
    // A backup that started during a gap contains its own WAL, but no later WAL.
    const to = Math.max(from, gap === undefined ? (archivedAt ?? stop) : gap.since);
    const last = ranges.at(-1);
    if (last !== undefined && last.to >= stop) last.to = Math.max(last.to, to);
    else ranges.push({ from, to });
  }
  return ranges;
}

const facts = `
  select pg_read_file('/var/run/postgresql/pgraft-node.backups', true) as info,
         pg_read_file('/var/run/postgresql/pgraft-node.backup', true) as failure,
         pg_read_file('/var/lib/postgresql/cluster/backup.plan', true) as plan,
         (pg_stat_file('/var/lib/postgresql/cluster/backup.d/store.conf', true)).size is not null as wanted,
         to_regclass('public.pgraft_archive_gaps') is not null as has_gaps,
         (select extract(epoch from last_archived_time) * 1000 from pg_stat_archiver)::float as archived`;

const gapsQuery = `
  select extract(epoch from since)::float * 1000 as since, extract(epoch from until)::float * 1000 as until
    from public.pgraft_archive_gaps order by since`;

/** @returns undefined if backups are off or the primary does not answer */
export async function readBackups(sql: Sql, primary: Endpoint, deadline: number): Promise<BackupsView | undefined> {
  try {
    const [row] = await sql.query(primary, facts, { deadline });
    if (row?.['wanted'] !== true) return undefined;
    const gaps = row['has_gaps'] === true ? await sql.query(primary, gapsQuery, { deadline }) : [];
    const report = row['info'];
    const failure = row['failure'];
    return {
      ...(typeof report === 'string' ? readInfo(report) : { made: [], underWay: undefined }),
      gaps: gaps.map(({ since, until }) => ({ since: Number(since), until: Number(until) })),
      archivedAt: typeof row['archived'] === 'number' ? row['archived'] : undefined,
      failure: typeof failure === 'string' ? failure.trim() : undefined,
      schedule: /^schedule=(.*)$/m.exec(String(row['plan']))?.[1] ?? 'never',
    };
  } catch {
    // health.ts reports a server that does not answer.
    return undefined;
  }
}
