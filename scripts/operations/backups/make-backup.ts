/** Makes a backup or archives WAL on demand, and reports progress. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../../base/commands.mjs';
import { noCancellation, orInterrupted, stoppableClock, unlessAborted } from '../../lib/cancellation.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { damageSentence, faultProblems, momentText, underWayText } from '../../status/backup-lines.js';
import { openGap, readBackups, readInfo } from '../../status/backups.js';
import type { Backup } from '../../access/view-details.js';
import { sizeText } from '../../status/format.js';
import { withLive, type Live } from '../../access/open.js';
import { readCluster, readExistingCluster } from '../../access/read.js';
import { primaryOf } from '../../access/view.js';
import { ofNode, runIn, type ImageAnswer } from '../../access/image/client.js';

const deadlines = { backup: 86_400_000, list: 60_000, query: 5_000, stored: 120_000, teardown: 30_000 };
const pollInterval = 1_000;

export interface MakeBackupOptions {
  /** Forces a full backup. @default - pgBackRest's choice */
  readonly full: boolean;
  readonly report: Report;
  readonly end?: AbortSignal;
}

/** Waits for a backup that is running, and then makes its own. @throws UserError when the backup fails */
export async function makeBackup(
  live: Live,
  { full, report, end = noCancellation.end }: MakeBackupOptions,
): Promise<Backup> {
  const container = await backupServer(live);
  return report.step(`${container} makes a backup`, async (progress) => {
    const options = { full, progress, end };
    const until = live.clock.now() + deadlines.backup;
    let outcome = await tryBackup(live, container, options);
    // the running one began before this was asked for, so it is no substitute
    while (outcome.code === 'backup-running' && live.clock.now() < until) {
      await awaitRunningBackup(live, container, options);
      outcome = await tryBackup(live, container, options);
    }
    if (!outcome.ok) throw failureOf(container, outcome, 'backup');
    const newest = (await readBackupsOf(live, container)).made.at(-1);
    if (newest === undefined)
      throw new UserError(
        `${container} has made a backup, but the backup store lists no backup at all; see ${commandName('backups')} and ${commandName('status')}, then run this again`,
      );
    if (newest.hasDamagedPages === true) throw new UserError(damageSentence(newest));
    return newest;
  });
}

interface Attempt {
  readonly full: boolean;
  readonly progress: (line: string) => void;
  readonly end: AbortSignal;
}

async function tryBackup(live: Live, container: string, { full, progress, end }: Attempt): Promise<ImageAnswer> {
  const { docker, clock } = live;
  const begun = clock.now();
  const making = runIn(docker, container, ofNode('backup', ...(full ? ['full'] : [])), { deadline: deadlines.backup });
  const reportProgress = async () => {
    const { underWay } = await readBackupsOf(live, container);
    if (underWay !== undefined && underWay.copied > 0) progress(progressText(underWay, clock.now() - begun));
  };
  await unlessAborted(
    end,
    whileWaiting(making, async () => {
      await reportProgress().catch(() => undefined);
      await clock.sleep(pollInterval);
    }),
  );
  return making;
}

async function awaitRunningBackup(live: Live, container: string, { progress, end }: Attempt): Promise<void> {
  const clock = stoppableClock(live.clock, end);
  progress('waits for the backup that is running');
  // the store's lock may also be held by something that the list does not show
  await clock.sleep(pollInterval);
  const hasEnded = async () => {
    const { underWay } = await readBackupsOf(live, container);
    if (underWay === undefined) return found(true);
    return notYet(underWayText(underWay));
  };
  const fix = `${commandName('logs')} may tell why it does not end`;
  const options = { deadline: deadlines.backup, every: pollInterval, fix, clock, progress };
  await orInterrupted(end, waitUntil('the running backup', hasEnded, options));
}

/** Makes the primary read the whole archive. @throws UserError with the faults that it found */
export async function verifyArchive(live: Live, { report, end }: Required<Omit<MakeBackupOptions, 'full'>>) {
  const container = await backupServer(live);
  await report.step(`${container} reads all backups and WAL`, async () => {
    const reading = runIn(live.docker, container, ofNode('verify-archive'), { deadline: deadlines.backup });
    await unlessAborted(end, reading);
    const outcome = await reading;
    if (!outcome.ok) throw failureOf(container, outcome, 'verification of the archive');
  });
}

/** The processes of a container that ends get SIGKILL, and have no time to say anything. */
function failureOf(container: string, { cause, isKilled }: ImageAnswer, work: string): UserError {
  if (isKilled) {
    return new UserError(
      `${container} was stopped or killed during the ${work}. The archive is not harmed; run this again when ${commandName('status')} shows a primary`,
    );
  }
  return new UserError(`${container}: ${cause}`);
}

/** Repeats `meanwhile` until `work` settles. */
async function whileWaiting(work: Promise<unknown>, meanwhile: () => Promise<void>): Promise<void> {
  const ended = work.then(
    () => true,
    () => true,
  );
  while (!(await Promise.race([ended, meanwhile().then(() => false)])));
}

/** The primary's container, which makes and lists the backups. @throws UserError when there is no primary */
export async function backupServer(live: Live): Promise<string> {
  const primary = primaryOf(await readExistingCluster(live, { askEntryPoint: false }));
  if (primary === undefined)
    throw new UserError(
      `no server accepts writes, and only the primary makes backups; ${commandName('status')} tells why`,
    );
  return primary.container;
}

/** @throws UserError when the cluster has no backups, or the store does not answer */
export async function readBackupsOf({ docker }: Live, container: string, deadline = deadlines.list) {
  const outcome = await runIn(docker, container, ofNode('backups'), { deadline });
  if (outcome.timedOut === true)
    throw new UserError(`${container}: the backup store has not answered within ${deadline / 1000} s`);
  if (!outcome.ok) throw new UserError(outcome.cause);
  return readInfo(outcome.stdout);
}

/** `1.2 GiB of 3.4 GiB, 120.0 MiB a second, 20s left`. */
export function progressText(
  { size, copied }: { readonly size: number; readonly copied: number },
  took: number,
): string {
  const rate = copied / (took / 1000);
  const left = prettyMs(((size - copied) / rate) * 1000, { secondsDecimalDigits: 0 });
  return `${sizeText(copied)} of ${sizeText(size)}, ${sizeText(Math.round(rate))} a second, ${left} left`;
}

/** Point-in-time recovery reaches a target time only if a commit follows it. */
const commit = 'select pg_current_xact_id(), floor(extract(epoch from now()) * 1000)::float as at';
const closeSegment = 'select pg_walfile_name(pg_switch_wal()) as segment';
const lastStored = 'select last_archived_wal as last, last_archived_wal >= $1 as stored from pg_stat_archiver';

/**
 * Makes the primary archive all WAL written so far, so that a restore can use it.
 *
 * @returns the server's time of a commit that is archived; undefined when there is no writable primary to ask
 */
export async function archiveNow(
  live: Live,
  report: Report,
  { deadline = deadlines.stored, fix = `${commandName('status')} tells what is wrong with the store` } = {},
): Promise<number | undefined> {
  const { sql, clock } = live;
  const endpoint = await primaryEndpoint(live);
  if (sql === undefined || endpoint === undefined) return undefined;
  const ask = async (text: string, values: readonly unknown[] = []) =>
    (await sql.query(endpoint, text, { values, deadline: deadlines.query }))[0];
  return report.step('the newest WAL is stored', async (progress) => {
    const committed = Number((await ask(commit))?.['at']);
    const segment = (await ask(closeSegment))?.['segment'];
    const isStored = async () => {
      const answer = await ask(lastStored, [segment]);
      return answer?.['stored'] === true ? found(true) : notYet(`the last one stored is ${String(answer?.['last'])}`);
    };
    await waitUntil(`segment ${String(segment)}`, isStored, { deadline, fix, clock, progress });
    return committed;
  });
}

/**
 * Archives the last writes. It only warns on failure, because a broken cluster or store must not block a destroy.
 *
 * @returns whether they are archived
 */
export async function archiveBeforeTeardown(prefix: string, report: Report): Promise<boolean> {
  try {
    await withLive({ prefix }, async (live) => {
      const archived = await archiveNow(live, report, { deadline: deadlines.teardown, fix: 'the destroy continues' });
      if (archived === undefined) throw new UserError('no server accepts writes');
      await warnOfOpenGap(live, report);
    });
    return true;
  } catch (error) {
    report.note(`warning: the archive may lack the last writes: ${messageOf(error)}`);
    return false;
  }
}

/** Recovery takes a gap for the end of the archive and succeeds. Only the cluster has a record of the gaps. */
export async function warnOfOpenGap(live: Live, report: Report): Promise<void> {
  const endpoint = await primaryEndpoint(live);
  if (live.sql === undefined || endpoint === undefined) return;
  const backups = await readBackups(live.sql, endpoint, deadlines.query, (problem) => {
    report.note(`warning: whether the archive has a gap is not known: ${problem}`);
  });
  if (backups === undefined) return;
  for (const problem of faultProblems(backups)) report.note(`warning: ${problem}`);
  const gap = openGap(backups);
  if (gap === undefined) return;
  report.note(
    `warning: the archive lacks WAL since ${momentText(gap.since)}, and no backup follows the gap: ` +
      'a restore stops there and misses later commits',
  );
}

export async function primaryEndpoint(live: Live) {
  const view = await readCluster(live, { askEntryPoint: false });
  return view === undefined ? undefined : primaryOf(view)?.endpoint;
}
