/** Runs a dump, a subscription or a cut-over from wherever an earlier run has stopped, and deals with its failure. */
import { shownName } from '../../../cluster/catalog.js';
import { orInterrupted } from '../../lib/cancellation.js';
import { explain } from '../../lib/command.js';
import { InterruptedError, messageOf, UserError } from '../../lib/errors.js';
import { claimImport, expectOtherDatabase } from './claim.js';
import type { Compared } from './compare/compare-copy.js';
import { FinishedError, finishImport } from './finish.js';
import { reopeningText } from './lock-out.js';
import { beginSubscription, moveByCutOver, moveByDump, resumeSubscription, resumeSwap, type Attempt } from './move.js';
import { withImport, withNewWorkspace, type CommandTools } from './open-import.js';
import { isStillLockedOut, nextStep, readProgress, type Form } from './progress.js';
import { readStagings } from './staging.js';
import { readCommit, type Commit } from './swap.js';
import { targetId } from './names.js';
import { discardCopy, reopen, takeBack } from './take-back.js';
import type { Import, ImportRequest } from './types.js';

export interface Moved {
  readonly totals: Compared;
  readonly owner: string;
  /** Milliseconds from the lock-out until applications could use the copy. Undefined if an earlier run began it. */
  readonly outage: number | undefined;
}

/** @returns undefined if a subscription now follows the old database @throws UserError, which says what is left */
export async function importDatabase(
  form: Form,
  request: ImportRequest,
  tools: CommandTools,
): Promise<Moved | undefined> {
  const attempt: Attempt = { form, stake: 'nothing', wasLockedOut: false, confirm: tools.confirm };
  const opened: { run?: Import } = {};
  const work = withImport(request, tools, async (run) => {
    opened.run = run;
    await claimImport(run);
    await expectOtherDatabase(run);
    const commit = await advance(run, attempt);
    return commit && finish(run, commit, attempt);
  });
  try {
    return await orInterrupted(tools.end, work);
  } catch (error) {
    if (opened.run === undefined || attempt.stake === 'nothing' || error instanceof FinishedError) throw error;
    return recover(error, opened.run, attempt, tools);
  }
}

async function advance(given: Import, attempt: Attempt): Promise<Commit | undefined> {
  const { form } = attempt;
  const progress = await readProgress(given);
  const step = nextStep(form, given, progress);
  const { record } = progress;
  // what is loaded already has its owners
  const run = step === 'begin' || record === undefined ? given : { ...given, asSuperuser: record.asSuperuser };
  attempt.wasLockedOut = isStillLockedOut(progress);
  if (step === 'finish') return progress.commit;
  if (step === 'begin' && (record !== undefined || progress.stagings.length > 0)) {
    attempt.stake = 'all-unless-committed';
    // a dump keeps the lock-out, so that clients are not let in for a moment
    const discard = form === 'dump' ? discardCopy : takeBack;
    const commit = await run.report.step('what an earlier run has left is removed', async () => discard(run));
    if (commit !== undefined) return commit;
    attempt.stake = 'all';
  }
  if (form === 'subscribe') {
    await (step === 'begin' ? beginSubscription : resumeSubscription)(run, attempt);
    return undefined;
  }
  if (form === 'dump') await moveByDump(run, attempt);
  else await (step === 'swap' ? resumeSwap : moveByCutOver)(run, attempt);
  const commit = await readCommit(run);
  if (commit === undefined) throw new UserError('the cluster does not have the mark of the swap');
  return commit;
}

async function finish(run: Import, commit: Commit, attempt: Attempt): Promise<Moved> {
  // the last steps apply the declaration, which needs the cluster's lock, and --subscribe does not hold that lock
  if (attempt.form === 'subscribe')
    throw new FinishedError(
      `database ${shownName(run.database)} has been moved already, and only the last steps of its import are left; repeat the command without --subscribe to finish them`,
    );
  attempt.stake = 'all-unless-committed';
  attempt.commit = commit;
  await finishImport(run, commit, () => {
    attempt.servingAt ??= run.live.clock.now();
  });
  const { lockedAt, servingAt } = attempt;
  const outage = lockedAt === undefined || servingAt === undefined ? undefined : servingAt - lockedAt;
  return { totals: commit.totals, owner: run.owner, outage };
}

/** It works in a new workspace, because the end of the former one has stopped all programs of the failed step. */
async function recover(cause: unknown, failed: Import, attempt: Attempt, tools: CommandTools): Promise<Moved> {
  const { stake } = attempt;
  const known = { isOpen: false };
  const outcome = await withNewWorkspace(failed, { ...tools, end: tools.insist }, async (run) => {
    await claimImport(run);
    if (stake !== 'all-unless-committed') {
      // first, because this needs no primary
      await reopen(run);
      known.isOpen = true;
    }
    if (stake === 'lock-out') return `The old database is open. ${subscriptionStays('--cut-over')}`;
    if (stake === 'all-but-subscription' && (await isSubscribed(run))) return subscriptionStays('--subscribe');
    const commit = attempt.commit ?? (await takeBack(run));
    if (commit === undefined) return 'Nothing was moved. The old database is open, and both sides are as they were.';
    run.report.note(`${messageOf(cause)}; the copy is in its place already, so the import is finished now`);
    return finish(run, commit, attempt);
  }).catch((error: unknown) => {
    if (error instanceof FinishedError) throw error;
    return unsettledText(failed, { ...known, isCommitted: attempt.commit !== undefined }, messageOf(error));
  });
  if (typeof outcome !== 'string') return outcome;
  if (cause instanceof InterruptedError) throw new InterruptedError(cause.signal, `interrupted. ${outcome}`);
  if (cause instanceof UserError) throw new UserError(`${cause.message}\n${outcome}`);
  explain(cause);
  throw new UserError(outcome);
}

async function isSubscribed(run: Import): Promise<boolean> {
  const stagings = await readStagings(await run.primary(), targetId(run.live.prefix, run));
  return stagings.some((staging) => staging.id === run.id && staging.isSubscribed);
}

function subscriptionStays(option: string): string {
  return `The subscription stays, and the old server keeps WAL for it: repeat ${option}, or end it with --abandon.`;
}

/** Pure. */
export function unsettledText(
  { database, address }: Pick<Import, 'database' | 'address'>,
  known: { readonly isOpen: boolean; readonly isCommitted: boolean },
  problem: string,
): string {
  if (known.isCommitted)
    return `Database ${shownName(database)} has been moved, and the old database stays closed, but the last steps have failed (${problem}). Repeat the command to finish them.`;
  if (known.isOpen)
    return `Nothing was moved, and the old database is open, but the rest could not be taken back (${problem}). Repeat the command, or run it with --abandon.`;
  return (
    `The old database may still be closed, because the import could not be taken back (${problem}). Repeat the command, or run it with --abandon. ` +
    `If you cannot, and no application uses the cluster's database yet, ${reopeningText(address.database)}`
  );
}
