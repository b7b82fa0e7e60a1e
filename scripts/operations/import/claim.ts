/** Keeps two processes from working on one import. A subscription's first copy takes too long for the cluster's lock. */
import { once } from 'node:events';
import { psql, readRows, runSql, startProgram } from '../../access/programs.js';
import { escapeLiteral as literal } from '../../access/sql.js';
import { unlessAborted } from '../../lib/cancellation.js';
import { UserError } from '../../lib/errors.js';
import { applicationName } from './names.js';
import type { Import } from './types.js';

/** Takes an advisory lock on the old server, which ends with the workspace. @throws UserError */
export async function claimImport(run: Import): Promise<void> {
  const { old } = run.workspace;
  const { child, ended } = startProgram({ session: old, command: psql });
  // with the keepalives, the lock of a machine that has died ends after a minute
  child.stdin.write(
    `set tcp_keepalives_idle = 30; set tcp_keepalives_interval = 10; set tcp_keepalives_count = 3; set lock_timeout = '5s';
     \\set VERBOSITY verbose
     select 'locked' from pg_advisory_lock(x'${run.id}'::bigint);\n`,
  );
  const failure = await unlessAborted(run.end, Promise.race([once(child.stdout, 'data').then(() => undefined), ended]));
  child.stdout.resume();
  if (failure !== undefined)
    throw new UserError(
      failure.errors.includes('55P03')
        ? 'another process is working on this import; wait for it, or stop it with Ctrl-C, and then run this again'
        : failure.errors || 'the connection to the old server was lost',
    );
  const ours = `pg_stat_activity where application_name = ${literal(applicationName(run))} and pid <> pg_backend_pid()`;
  // a statement of a killed run goes on until it has something to send
  await runSql(
    old,
    `select pg_terminate_backend(pid, 5000) from ${ours} and pid not in (select pid from pg_locks where locktype = 'advisory' and granted)`,
  );
}

/** Call it after claimImport(), whose session shows where the old server is. @throws UserError */
export async function expectOtherDatabase(run: Import): Promise<void> {
  const sessions = await readRows(
    await run.primary(),
    `select pid from pg_stat_activity where application_name = ${literal(applicationName(run))} and datname = ${literal(run.database)}`,
  );
  if (sessions.length > 0)
    throw new UserError("the URL leads to the cluster's own database; give the host and the port of the old server");
}
