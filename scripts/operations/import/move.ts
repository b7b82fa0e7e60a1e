/** The steps of an import by a dump, of its subscription, and of the cut-over. */
import { shownName } from '../../../cluster/catalog.js';
import { runSql, type Session } from '../../access/programs.js';
import { UserError } from '../../lib/errors.js';
import { someOf } from '../../preflight/findings.js';
import { oldText } from './address.js';
import { checkImport, type Checked } from './checks/check-import.js';
import { expectEmpty } from './checks/empty.js';
import { compareCopy, type Compared } from './compare/compare-copy.js';
import { showNotes } from './finish.js';
import { watchWrites } from './late-writes.js';
import { copyDatabase } from './load/copy.js';
import { finishCopy } from './load/finish.js';
import { lockOut, readOpenness } from './lock-out.js';
import { changeOld } from './old-changes.js';
import type { CommandTools } from './open-import.js';
import type { Form } from './progress.js';
import { createStaging } from './staging.js';
import { checkSubscription } from './subscription/check.js';
import { cutOver, prepareCutOver } from './subscription/cut-over.js';
import { endSubscription } from './subscription/end.js';
import { prepareSubscription } from './subscription/prepare.js';
import { subscribe } from './subscription/subscribe.js';
import { inheritanceSql, pinPrimary, readDeclared, swap, type Commit } from './swap.js';
import type { Import } from './types.js';
import { expectNoWriters } from './writers.js';

/**
 * What a failure has to take back.
 *
 * - `lock-out`: only that, because the subscription serves for another try.
 * - `all-but-subscription`: everything, unless there is a subscription that can be resumed.
 * - `all`: everything, and the import is known not to be committed.
 * - `all-unless-committed`: only the cluster can tell.
 */
export type Stake = 'nothing' | 'lock-out' | 'all-but-subscription' | 'all' | 'all-unless-committed';

/** One run of the command. */
export interface Attempt {
  readonly form: Form;
  stake: Stake;
  /** An earlier run has begun the outage, with the user's consent. */
  wasLockedOut: boolean;
  /** When this run has begun the outage, and when the new database could end it, by the clock of `live`. */
  lockedAt?: number;
  servingAt?: number;
  /** Once it is known. The last step drops its mark, so the cluster cannot be asked again. */
  commit?: Commit;
  readonly confirm: CommandTools['confirm'];
}

export async function checkAndTell(run: Import): Promise<Checked> {
  const checked = await run.report.step('the database fits into the cluster', async () => checkImport(run));
  showNotes(run, checked);
  return checked;
}

async function askForOutage(run: Import, attempt: Attempt): Promise<void> {
  await run.report.step('no superuser and no job writes to the old database', async () => expectNoWriters(run));
  if (!attempt.wasLockedOut)
    await attempt.confirm(
      `Lock all clients out of ${oldText(run.address)}, and move it to ${shownName(run.database)}?`,
    );
}

async function beginOutage(run: Import, attempt: Attempt): Promise<void> {
  if (!attempt.wasLockedOut) attempt.lockedAt = run.live.clock.now();
  await lockOut(run);
}

/** Up to the commit point. The cluster has no copy of an earlier run. */
export async function moveByDump(run: Import, attempt: Attempt): Promise<void> {
  await checkAndTell(run);
  await askForOutage(run, attempt);
  attempt.stake = 'all';
  await changeOld(run, []);
  await createStaging(run);
  await beginOutage(run, attempt);
  showNotes(run, await copyDatabase(run, { part: 'all' }));
  await compareAndSwap(run, attempt);
}

export async function compareAndSwap(run: Import, attempt: Attempt): Promise<void> {
  const [samePrimary, expectUnwritten] = await Promise.all([pinPrimary(run), watchWrites(run.workspace.old)]);
  const totals = await compareCopy(run);
  await expectUnwritten();
  await commit(run, attempt, totals, samePrimary);
}

async function askForIdentities(run: Import, keyless: readonly string[], { confirm }: Attempt): Promise<void> {
  if (keyless.length === 0) return;
  run.report.note(
    `These tables have no key, so they would refuse UPDATE and DELETE while they are published: ${someOf(keyless)}.`,
  );
  await confirm('Lock each for a moment, and give it REPLICA IDENTITY FULL until the import ends?');
}

/** Neither side has anything of an earlier run. */
export async function beginSubscription(run: Import, attempt: Attempt): Promise<void> {
  const { keyless } = await checkAndTell(run);
  await askForIdentities(run, keyless, attempt);
  attempt.stake = 'all-but-subscription';
  await changeOld(run, []);
  await createStaging(run);
  await prepareSubscription(run);
  showNotes(run, await copyDatabase(run, { part: 'schema' }));
  await subscribe(run);
}

export async function resumeSubscription(run: Import, attempt: Attempt): Promise<void> {
  attempt.stake = 'all-but-subscription';
  const { problems, keyless } = await checkSubscription(run);
  if (problems.length > 0) throw new UserError(problems.join('\n'));
  await askForIdentities(run, keyless, attempt);
  await subscribe(run);
}

/** Up to the commit point. */
export async function moveByCutOver(run: Import, attempt: Attempt): Promise<void> {
  attempt.stake = 'lock-out';
  const primary = await run.primary();
  await expectEmpty(primary, run.database);
  await runSql(
    primary,
    // those of a killed run
    `select pg_terminate_backend(pid) from pg_stat_activity where datname = '${run.staging}' and backend_type = 'client backend'`,
  );
  await askForOutage(run, attempt);
  const caughtUp = await prepareCutOver(run);
  const samePrimary = await pinPrimary(run);
  await beginOutage(run, attempt);
  const expectUnwritten = await watchWrites(run.workspace.old);
  // a refusal is cheap only while the subscription exists
  const { totals, notes } = await cutOver(run, caughtUp, async () => {
    await expectUnwritten();
    await expectEmpty(await samePrimary(), run.database);
  });
  attempt.stake = 'all';
  showNotes(run, { notes });
  await commit(run, attempt, totals, samePrimary);
}

/** For a cut-over that was killed between the end of its subscription and the swap. */
export async function resumeSwap(run: Import, attempt: Attempt): Promise<void> {
  attempt.stake = 'all-unless-committed';
  await lockOut(run);
  await compareAndSwap(run, attempt);
}

async function commit(
  run: Import,
  attempt: Attempt,
  totals: Compared,
  samePrimary: () => Promise<Session>,
): Promise<void> {
  const { database, staging, report } = run;
  const finished = await report.step(`the copy is database ${shownName(database)}`, async () => {
    if (run.way === 'subscription') await endSubscription(run);
    const [{ notes, swapSql }, { limit }] = await Promise.all([finishCopy(run), readOpenness(run.workspace.old)]);
    if (limit !== 0)
      throw new UserError('the old database has been opened during the import, so the copy may lack its latest writes');
    const primary = await samePrimary();
    const [declared] = await Promise.all([readDeclared(run, primary), expectEmpty(primary, database)]);
    const preparation = [swapSql, inheritanceSql(staging, declared)].join(';\n');
    attempt.stake = 'all-unless-committed';
    await swap(run, primary, preparation, totals);
    return { notes };
  });
  showNotes(run, finished);
}
