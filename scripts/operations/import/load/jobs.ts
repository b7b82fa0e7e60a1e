/** Starts the jobs of extensions in the database that an import has finished. */
import { runSql } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { asOwnerSql, findSchedulers } from '../../backups/copy/stop-jobs.js';
import type { Import } from '../types.js';
import { startCron } from './cron.js';

/** Turns on those jobs of TimescaleDB, pg_partman and pg_cron that are on in the old database. It can be repeated. */
export async function startJobs(run: Import): Promise<{ readonly notes: readonly string[] }> {
  const { old } = run.workspace;
  const [session, schedulers] = await Promise.all([run.primary(run.database), findSchedulers(old)]);
  const former = schedulers.filter(({ extension }) => extension !== 'pg_cron');
  for (const { extension, name, owner, key, column, on } of former.length === 0 ? [] : await findSchedulers(session)) {
    const table = former.find((one) => one.extension === extension);
    if (table === undefined) continue;
    const keys = await runSql(old, `select array(select ${key}::text from only ${table.name} where ${column} = ${on})`);
    const update = `update only ${name} set ${column} = ${on} where ${key}::text = any (${literal(keys.trim())}) returning ${key}::text`;
    await runSql(session, asOwnerSql(update, owner));
    // its scheduler has ended while the copy was loaded
    if (extension === 'timescaledb')
      await runSql(session, 'select _timescaledb_functions.restart_background_workers()');
  }
  return { notes: await startCron(run, session) };
}
