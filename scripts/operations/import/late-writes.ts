/** A superuser can log in after the lock-out, override read-only, and write to a table that has been compared already. */
import { isMemberSql } from '../backups/database/row-counts.js';
import { runSql, type Session } from '../../access/programs.js';
import { UserError } from '../../lib/errors.js';

const others = `pg_stat_activity where datname = current_database() and backend_type = 'client backend'
  and application_name <> current_setting('application_name') and backend_start < :'since'`;

/**
 * A session reports its counters before it leaves pg_stat_activity, so the other sessions are ended first. TRUNCATE
 * shows only in a table's file. Extensions keep their own tables up to date without any job.
 */
const writesSql = `
  select now() as since \\gset
  select count(pg_terminate_backend(pid, 5000)) from ${others} \\gset
  select count(*) as staying from ${others} \\gset
  select :staying, sum(relfilenode::bigint),
         sum(pg_stat_get_tuples_inserted(oid) + pg_stat_get_tuples_updated(oid) + pg_stat_get_tuples_deleted(oid))
    from pg_class c
   where relkind = 'r' and relpersistence <> 't' and not ${isMemberSql('c.tableoid', 'c.oid')}
     and (oid >= 16384 or oid in ('pg_largeobject'::regclass, 'pg_largeobject_metadata'::regclass))`;

/**
 * Call it after the lock-out, and before the comparison.
 *
 * @returns a function that throws a UserError if the database has been written since this call
 */
export async function watchWrites(old: Session): Promise<() => Promise<void>> {
  const before = await runSql(old, writesSql);
  return async () => {
    if ((await runSql(old, writesSql)) === before) return;
    throw new UserError(
      'a superuser has written to the old database after the lock-out, so the copy may lack those writes; stop that application, and run this again',
    );
  };
}
