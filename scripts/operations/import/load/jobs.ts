/**
 * Starts the jobs of extensions in the database that an import has finished. pg_partman needs nothing, because its worker
 * finds a database only by the final name.
 */
import { runSql, type Session } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { findSchedulers } from '../../backups/copy/stop-jobs.js';
import type { Import } from '../types.js';
import { startCron } from './cron.js';

/** Turns on the jobs that are on in the old database. It can be repeated. */
export async function startJobs(run: Import): Promise<{ readonly notes: readonly string[] }> {
  const session = await run.primary(run.database);
  const [notes] = await Promise.all([startCron(run, session), startTimescale(run.workspace.old, session)]);
  return { notes };
}

/** Both sides have the same version of the extension, and so the same table of jobs. */
async function startTimescale(old: Session, copy: Session): Promise<void> {
  const jobs = (await findSchedulers(old)).find(({ extension }) => extension === 'timescaledb');
  if (jobs === undefined) return;
  const ids = await runSql(old, `select array(select id from only ${jobs.name} where scheduled)`);
  // its scheduler has ended while the copy was loaded
  await runSql(
    copy,
    `update only ${jobs.name} set scheduled = true where id = any (${literal(ids.trim())});
     select _timescaledb_functions.restart_background_workers()`,
  );
}
