/** How far an import has come, and what each form of the command does then. */
import { shownName } from '../../../cluster/catalog.js';
import { UserError } from '../../lib/errors.js';
import { oldText } from './address.js';
import { readOpenness, reopeningText } from './lock-out.js';
import { targetId } from './names.js';
import { readRecord, type OldRecord } from './old-changes.js';
import { readStagings, type Staging } from './staging.js';
import { readCommit, type Commit } from './swap.js';
import type { Import } from './types.js';

export interface Progress {
  /** It may be that of an import into another database or cluster. */
  readonly record: OldRecord | undefined;
  /** The old database admits no client. */
  readonly isClosed: boolean;
  /** Of all imports into this database. */
  readonly stagings: readonly Staging[];
  readonly commit: Commit | undefined;
}

export async function readProgress(run: Import): Promise<Progress> {
  const { old } = run.workspace;
  const [record, { limit }, stagings] = await Promise.all([
    readRecord(old),
    readOpenness(old),
    run.primary().then(async (primary) => readStagings(primary, targetId(run.live.prefix, run))),
  ]);
  // after the stagings, so that a swap in between is not missed
  return { record, isClosed: limit === 0, stagings, commit: await readCommit(run) };
}

/** By an earlier run, and the user has not reopened it by hand. */
export function isStillLockedOut({ record, isClosed }: Progress): boolean {
  return isClosed && record !== undefined && record.reopen.length > 0;
}

export type Form = 'dump' | 'subscribe' | 'cut-over';

/**
 * - `begin`: from the checks on, in place of whatever an earlier run has left.
 * - `resume`: with the subscription that exists.
 * - `swap`: a cut-over was killed after it had ended its subscription.
 * - `finish`: the commit point is past.
 */
export type NextStep = 'begin' | 'resume' | 'swap' | 'finish';

/** Pure. @throws UserError if that form must not run now */
export function nextStep(form: Form, run: Pick<Import, 'id' | 'address' | 'database'>, progress: Progress): NextStep {
  const { record, isClosed, stagings, commit } = progress;
  if (commit !== undefined) return 'finish';
  const old = oldText(run.address);
  if (record !== undefined && record.id !== run.id)
    throw new UserError(
      `an import of ${old} into database ${shownName(record.into)} of cluster ${shownName(record.cluster)} is unfinished; finish it there, or take it back with --abandon`,
    );
  if (stagings.some(({ id }) => id !== run.id))
    throw new UserError(
      `an import of another database into ${shownName(run.database)} is unfinished; finish it with its own URL, or take it back with --abandon`,
    );
  const isLockedOut = isStillLockedOut(progress);
  if (isClosed && !isLockedOut)
    throw new UserError(
      `${old} has the connection limit 0, as after a finished import, so its data may be out of date. If you want to import it all the same, ${reopeningText(run.address.database)}`,
    );
  const [staging] = stagings;
  if (record?.way === 'dump' && form !== 'dump')
    throw new UserError(`an import of ${old} by a dump is unfinished; repeat it without this option, or use --abandon`);
  if (form === 'dump') {
    if (record?.way !== 'subscription') return 'begin';
    throw new UserError(
      `an import of ${old} by a subscription is unfinished; go on with --subscribe or --cut-over, or use --abandon`,
    );
  }
  const isSubscribed = record !== undefined && staging?.isSubscribed === true;
  if (form === 'subscribe') {
    if (!isLockedOut) return isSubscribed ? 'resume' : 'begin';
    throw new UserError(`a cut-over was interrupted, and ${old} is still closed; repeat --cut-over, or use --abandon`);
  }
  if (isSubscribed) return 'resume';
  if (isLockedOut && staging !== undefined) return 'swap';
  const fix = isLockedOut
    ? 'reopen it with --abandon, and begin again with --subscribe'
    : 'run this with --subscribe first';
  throw new UserError(`no subscription follows ${old}; ${fix}`);
}
