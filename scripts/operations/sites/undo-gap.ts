/** Finds and records the gap that an undone demotion can leave in the archive (safety.md R46). */
import { commandName } from '../../../base/commands.mjs';
import type { Live } from '../../access/open.js';
import type { Demotion } from '../../access/site.js';
import { findPrimary } from '../../catalog/session.js';
import { messageOf } from '../../lib/errors.js';
import { positionOf } from '../../lib/lsn.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';

type End = Pick<NonNullable<Demotion['end']>, 'term' | 'lsn'>;

interface Wal {
  /** The text of the primary's pgraft.chain. */
  readonly promotions: string;
  readonly segmentBytes: number;
}

interface Fork {
  readonly timeline: number;
  readonly leavesGap: boolean;
}

/** Milliseconds. */
const deadline = 120_000;

const walSql = `
  select pg_read_file('pgraft.chain') as promotions,
         pg_size_bytes(current_setting('wal_segment_size'))::float8 as "segmentBytes"`;

/** From the segment's last write, with the margin of pgraft-archive, to the promotion. So a later run reopens no gap that a backup follows. */
const recordSql = `
  insert into public.pgraft_archive_gaps
  select min(modification) - interval '1 minute', max(modification)
    from pg_ls_waldir()
   where substr(name, 9, 16) = substr(pg_walfile_name($1::pg_lsn), 9) or name = lpad(upper(to_hex($2::int)), 8, '0') || '.history'`;

/**
 * The archive keeps the demotion's unfinished copy of the last segment. A timeline that forks in that segment, or before it, brings
 * its own copy; one that forks later does not. Pure.
 *
 * @returns undefined until the primary has saved its fork, which follows its first commits
 */
export function forkAfter(end: End, { promotions, segmentBytes }: Wal): Fork | undefined {
  const entries = [...promotions.matchAll(/^(\d+) (\d+) (\S+)/gm)];
  const [, timeline, , lsn = '0/0'] = entries.find(([, , term]) => Number(term) > end.term) ?? [];
  if (positionOf(lsn) === 0) return undefined;
  const segmentOf = (one: string) => Math.floor(positionOf(one) / segmentBytes);
  return { timeline: Number(timeline), leavesGap: segmentOf(lsn) > segmentOf(end.lsn) };
}

/**
 * The status and the alerts then name it, and a backup is due.
 *
 * @returns whether there is one @throws UserError when no primary tells, or takes the record
 */
export async function recordGap(end: End, live: Live): Promise<boolean> {
  const record = async () => {
    const query = await findPrimary(live);
    if (query === undefined) return notYet('no server accepts writes');
    const [wal] = await query<Wal>(walSql);
    const fork = wal && forkAfter(end, wal);
    if (fork === undefined) return notYet('the primary has not saved it');
    if (fork.leavesGap) await query(recordSql, { values: [end.lsn, fork.timeline] });
    return found(fork.leavesGap);
  };
  // the servers are still starting, and the primary may change
  const probe = async () => record().catch((error: unknown) => notYet(messageOf(error)));
  const fix = `see ${commandName('status')}`;
  return waitUntil('the fork of the new timeline', probe, { deadline, fix, clock: live.clock });
}
