/** What follows the commit point. Every step can be repeated, and none reopens the old database. */
import { shownName } from '../../../cluster/catalog.js';
import { declarationRecord } from '../../access/declaration-record.js';
import { readRows, runSql } from '../../access/programs.js';
import { readServerRecords } from '../../access/server-records.js';
import { escapeLiteral as literal } from '../../access/sql.js';
import { applyCatalog } from '../../catalog/apply.js';
import { UserError } from '../../lib/errors.js';
import { whyNotEmpty } from './checks/empty.js';
import { startJobs } from './load/jobs.js';
import { commitMark, replacedName } from './names.js';
import type { Commit } from './swap.js';
import { cleanOldServer } from './take-back.js';
import type { Import } from './types.js';

export function showNotes({ report }: Import, { notes }: { readonly notes: readonly string[] }): void {
  for (const note of notes) report.note(note);
}

/** @param onServing is called when applications can use the database @throws UserError */
export async function finishImport(run: Import, commit: Commit, onServing?: () => void): Promise<void> {
  const { live, report, database } = run;
  const [copy] = await readRows<{ name: string }>(
    await run.primary(),
    `select datname as name from pg_database where oid = ${literal(commit.oid)}`,
  );
  // first, because the sessions of the standbys stay in that database until it is gone
  const isDropped = await dropReplaced(run);
  if (copy?.name === database) {
    const catalog = (await readServerRecords(live.prefix, live.docker)).get(declarationRecord)?.catalog;
    if (catalog !== undefined) await applyCatalog(catalog, live, report);
    onServing?.();
    showNotes(run, await startJobs(run));
  }
  await report.step('the old server has nothing of the import but the lock-out', async () => {
    await cleanOldServer(run);
    await runSql(await run.primary(), `drop role if exists ${commitMark(run)}`);
  });
  if (copy?.name !== database)
    throw new FinishedError(
      `the imported database ${shownName(database)} has been dropped or renamed since its import`,
    );
  if (!isDropped)
    throw new FinishedError(
      `database ${shownName(database)} is imported, but a client wrote to the empty database just before it was replaced; ` +
        `what it wrote is in the database ${replacedName(run)}, so look at that database and drop it`,
    );
}

/** The copy is in its place, and this run can do no more. The message says what the user has left to do. */
export class FinishedError extends UserError {}

/** @returns false if it is kept, because it is not empty */
async function dropReplaced(run: Import): Promise<boolean> {
  const name = replacedName(run);
  const primary = await run.primary();
  // -2 marks a database whose DROP was interrupted
  const intact = await readRows(
    primary,
    `select oid from pg_database where datname = '${name}' and datconnlimit <> -2`,
  );
  if (intact.length > 0 && (await whyNotEmpty(primary, name)) !== undefined) return false;
  await runSql(primary, `drop database if exists ${name} with (force)`);
  return true;
}
