/** Takes back an import that has failed, or that the user abandons (R53 of docs/internals/safety.md). */
import { targetId, stagingName } from './names.js';
import { readRecord, removeRecord, undoChanges } from './old-changes.js';
import { dropStaging, readStagings } from './staging.js';
import { dropSubscription, endSubscription } from './subscription/end.js';
import { readCommit, type Commit } from './swap.js';
import type { Import, ImportRequest } from './types.js';

/** Only for an import that is known not to be committed. @returns whether the old database was closed */
export async function reopen(run: Import): Promise<boolean> {
  const { old } = run.workspace;
  const record = await readRecord(old);
  if (record?.id !== run.id || record.reopen.length === 0) return false;
  await run.report.step('the old database is open again', async () => undoChanges(old, 'reopen'));
  return true;
}

/** Removes the copy, so that a swap of a killed run can no longer commit. @returns the commit, if that came first */
export async function discardCopy(run: Import): Promise<Commit | undefined> {
  if (run.way === 'subscription') await endSubscription(run);
  await dropStaging(run);
  return readCommit(run);
}

/** Takes back all changes of the old server but the lock-out. The subscription must be gone. */
export async function cleanOldServer(run: Import): Promise<void> {
  const { old } = run.workspace;
  if ((await readRecord(old))?.id !== run.id) return;
  await undoChanges(old, 'undo');
  await removeRecord(old);
}

/** @returns the commit, if the import is past that point. The old server is then left as it is */
export async function takeBack(run: Import): Promise<Commit | undefined> {
  const commit = await discardCopy(run);
  if (commit !== undefined) return commit;
  await reopen(run);
  await cleanOldServer(run);
  return undefined;
}

/** Drops the unfinished copies for that database, whichever old server they are from. @returns how many */
export async function dropStagings(
  prefix: string,
  request: Pick<ImportRequest, 'database' | 'way'>,
  primary: Import['primary'],
): Promise<number> {
  const stagings = await readStagings(await primary(), targetId(prefix, request));
  for (const { id } of stagings) {
    const run = { id, staging: stagingName(id), primary };
    await dropSubscription(run);
    await dropStaging(run);
  }
  return stagings.length;
}
