/** Closes the old database to its clients. undoChanges() of the list `reopen` takes that back. */
import { readRows, runSql, type Session } from '../../access/programs.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../access/sql.js';
import { stoppableClock } from '../../lib/cancellation.js';
import { pastedSql } from '../../lib/pasted-sql.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { changeOld, readRecord, undoChanges } from './old-changes.js';
import type { Import, OldChange } from './types.js';
import { expectNoWriters } from './writers.js';

/** A connection limit does not hold for a superuser. With this, an application that is one fails at its first write. */
const readOnly = 'default_transaction_read_only';

export interface Openness {
  readonly limit: number;
  /** The database's own value of default_transaction_read_only. */
  readonly readOnly: string | null;
  /** The old server's time. */
  readonly now: string;
}

export async function readOpenness(old: Session): Promise<Openness> {
  const select = `
    select json_build_object('limit', datconnlimit, 'now', now(), 'readOnly',
             (select split_part(line, '=', 2) from pg_db_role_setting, unnest(setconfig) line
               where setdatabase = d.oid and setrole = 0 and split_part(line, '=', 1) = '${readOnly}'))
      from pg_database d where datname = current_database()`;
  return JSON.parse(await runSql(old, select)) as Openness;
}

/** Pure. */
export function lockOutChanges(database: string, former: Openness): OldChange[] {
  const alter = `alter database ${quoted(database)}`;
  const limit = { sql: `${alter} connection limit 0`, undo: `${alter} connection limit ${former.limit}` };
  if (/^(on|t|y|1)/i.test(former.readOnly ?? '')) return [limit];
  const undo = former.readOnly === null ? `reset ${readOnly}` : `set ${readOnly} = ${literal(former.readOnly)}`;
  const endReadOnlySessions = `
    select pg_terminate_backend(pid) from pg_stat_activity
     where datname = current_database() and backend_type = 'client backend' and backend_start > ${literal(former.now)}
       and application_name <> current_setting('application_name')
       and datid in (select oid from pg_database where datconnlimit = 0)`;
  // in this order, clients are admitted again only when they can write
  return [
    { ...limit, undo: `${endReadOnlySessions}; ${limit.undo}` },
    { sql: `${alter} set ${readOnly} = on`, undo: `${alter} ${undo}` },
  ];
}

/** How to reopen the old database by hand. Pure. */
export function reopeningText(database: string): string {
  const alter = pastedSql(`ALTER DATABASE ${quoted(database)}`);
  return `open it on the old server with: BEGIN READ WRITE; ${alter} RESET ${readOnly}; ${alter} CONNECTION LIMIT -1; COMMIT;`;
}

const clientsSql = `
  select pid from pg_stat_activity join pg_roles r on r.oid = usesysid
   where datname = current_database() and backend_type = 'client backend' and not rolsuper`;

/** The caller has asked the user, and reopens the database if this fails. Repeatable. @throws UserError */
export async function lockOut(run: Import): Promise<void> {
  const { old } = run.workspace;
  await run.report.step('the clients are locked out of the old database', async (progress) => {
    const [record, openness] = await Promise.all([readRecord(old), readOpenness(old)]);
    const isRecorded = record !== undefined && record.reopen.length > 0;
    if (!isRecorded || openness.limit !== 0) {
      // the user has reopened it by hand since an earlier run
      if (isRecorded) await undoChanges(old, 'reopen');
      const former = isRecorded ? await readOpenness(old) : openness;
      await changeOld(run, lockOutChanges(run.address.database, former), 'reopen');
    }
    const endClients = async () => {
      // all get the signal at once. Waiting for each in turn would take 0.1 s a session
      const ended = await readRows(old, `select pg_terminate_backend(pid) from (${clientsSql}) c`);
      return ended.length === 0 ? found(true) : notYet(`${ended.length} sessions are still ending`);
    };
    const fix = 'see pg_stat_activity on the old server';
    const clock = stoppableClock(run.live.clock, run.end);
    await waitUntil('the end of the sessions', endClients, { deadline: 60_000, fix, clock, progress });
    await expectNoWriters(run);
  });
}
