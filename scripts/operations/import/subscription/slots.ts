/** The subscription's slots on the old server. Each keeps WAL there until it is dropped. */
import { readRows, runSql } from '../../../access/programs.js';
import { isRefusal, UserError } from '../../../lib/errors.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import { someOf } from '../../../preflight/findings.js';
import type { Import } from '../types.js';
import { readerName, subscribeAgain, subscriptionName } from './names.js';

/**
 * PostgreSQL names the slot of a table's copy by the subscription's OID and the cluster's system identifier. The
 * publication's comment has the pattern of those names, so they are found also when the cluster has lost the subscription.
 */
export const ownSlotsSql = (run: Import) => `
  select slot_name from pg_replication_slots
   where slot_name = '${subscriptionName(run)}' or database = current_database() and slot_name ~ (
           select obj_description(oid, 'pg_publication') from pg_publication where pubname = '${subscriptionName(run)}')`;

/** @param name of the slots of tables, with `%s` in place of the table's OID */
export async function noteSlotNames(run: Import, name: string): Promise<void> {
  const pattern = `^${name.replace('%s', '[0-9]+')}$`;
  await runSql(
    run.workspace.old,
    `set session_replication_role = replica; comment on publication ${subscriptionName(run)} is '${pattern}'`,
  );
}

/** A new slot waits for all transactions that have written, in any database. */
export const writersSql = `
  select format('process %s of %I', pid, usename) as name from pg_stat_activity
   where backend_xid is not null and xact_start < now() - interval '5 s'
  union all select format('prepared transaction %L', gid) from pg_prepared_xacts`;

export async function createSlot(run: Import): Promise<void> {
  const { old } = run.workspace;
  const create = `select from pg_create_logical_replication_slot('${subscriptionName(run)}', 'pgoutput')`;
  try {
    await runSql(old, `\\set VERBOSITY verbose\nset lock_timeout = '1min'; ${create}`);
  } catch (error) {
    const lockNotAvailable = '55P03';
    if (!isRefusal(error) || !error.message.includes(lockNotAvailable)) throw error;
    const writers = (await readRows<{ name: string }>(old, writersSql)).map(({ name }) => name);
    throw new UserError(
      `a subscription begins when the old server's open transactions have ended, and one has lasted for a minute (${terminalLine(someOf(writers))}); ` +
        `end it or wait for it, and ${subscribeAgain}`,
    );
  }
}

/** A sender that has lost its subscriber can still hold a slot, or be about to create one. */
export function dropSlotsSql(run: Import): string {
  return `
    set statement_timeout = '1min';
    do $$ begin
      loop
        perform pg_stat_clear_snapshot();
        perform pg_terminate_backend(pid) from pg_stat_activity
          where usename = '${readerName(run)}'
             or pid in (select active_pid from pg_replication_slots where slot_name in (${ownSlotsSql(run)}));
        exit when not found;
        perform pg_sleep(0.01);
      end loop;
      perform pg_drop_replication_slot(slot_name) from (${ownSlotsSql(run)}) own;
    end $$;`;
}
