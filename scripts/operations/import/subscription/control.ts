/**
 * Creates, pauses and resumes the subscription in the staging database. Its comment has a note that changes in the same
 * transactions, so a killed command leaves nothing that the next one could misread.
 *
 * The subscription belongs to the superuser, and keeps the default by which its workers write to each table as that
 * table's owner. So no code of an owner runs as the superuser. tableProblems() refuses the tables for which that
 * would not hold.
 */
import { runSql, type Session } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { unrecordedSql } from '../../../catalog/session.js';
import type { Import } from '../types.js';
import { subscriptionName } from './names.js';
import { renewPassword } from './prepare.js';
import { connectionString } from './reach.js';

export const subscriptionSql = (run: Pick<Import, 'id'>) =>
  `(select oid from pg_subscription where subname = '${subscriptionName(run)}' and subdbid = (select oid from pg_database where datname = current_database()))`;

export const noteSql = (run: Import) => `obj_description(${subscriptionSql(run)}, 'pg_subscription')::jsonb`;

const setNoteSql = (run: Import, value: string) =>
  `select format('comment on subscription ${subscriptionName(run)} is %L', ${value}) \\gexec\n`;

const markSql = (run: Import, isPaused: boolean) =>
  setNoteSql(run, `${noteSql(run)} || '{"isPaused": ${String(isPaused)}}'`);

/** The workers would otherwise get the settings that the copy has from the old database. */
const workerSettings = {
  lc_monetary: 'C',
  xmloption: 'content',
  array_nulls: 'on',
  lock_timeout: '0',
  transaction_timeout: '0',
  default_transaction_read_only: 'off',
};

/**
 * What stands in the workers' way, with a statement that suspends it and one that restores it. They refuse a table whose
 * row security applies to its owner, and a trigger that fires for them would repeat what it did on the old server.
 */
const obstaclesSql = (run: Import) => `
  with subscribed as (select c.oid::regclass as id, relowner, relforcerowsecurity from pg_subscription_rel
                        join pg_class c on c.oid = srrelid where srsubid = ${subscriptionSql(run)})
  select format('alter table only %s no force row level security', id) as suspend,
         format('alter table only %s force row level security', id) as restore
    from subscribed where relforcerowsecurity
  union all
  select format('alter table only %s disable trigger %I', id, tgname),
         format('alter table only %s enable %s trigger %I', id, case tgenabled when 'A' then 'always' else 'replica' end, tgname)
    from subscribed join pg_trigger on tgrelid = id where tgenabled in ('A', 'R')
  union all
  select format('grant %s on %s to %s', needed, id, relowner::regrole), format('revoke %s on %s from %s', needed, id, relowner::regrole)
    from subscribed, unnest('{select,insert,update,delete,truncate}'::text[]) needed where not has_table_privilege(relowner, id, needed)
  union all
  select format('alter role %I in database %I set %s = %L', current_user, current_database(), key, value),
         format('alter role %I in database %I reset %s', current_user, current_database(), key)
    from json_each_text('${JSON.stringify(workerSettings)}')`;

const runNotedSql = (run: Import, which: 'suspend' | 'restore') =>
  `select one ->> '${which}' from jsonb_array_elements(${noteSql(run)} -> 'obstacles') one \\gexec\n`;

/** It is paused, and has no slot yet. */
export async function createSubscription(run: Import, staging: Session): Promise<void> {
  const name = subscriptionName(run);
  const connection = `${connectionString(run)} password=${await renewPassword(run)}`;
  const obstacles = `(select jsonb_agg(o) from (${obstaclesSql(run)}) o)`;
  await runSql(
    staging,
    `${unrecordedSql}
     begin;
     create subscription ${name} connection ${literal(connection)} publication ${name}
       with (enabled = false, create_slot = false, streaming = off);
     ${setNoteSql(run, `jsonb_build_object('isPaused', true, 'obstacles', ${obstacles})`)}
     commit`,
  );
}

/** Follows the old server to the address that the user has given now. The password does not leave the cluster. */
export async function updateAddress(run: Import, staging: Session): Promise<void> {
  await runSql(
    staging,
    `${unrecordedSql}
     select format('alter subscription ${subscriptionName(run)} connection %L', wanted)
       from pg_subscription, concat(${literal(connectionString(run))}, substring(subconninfo from ' password=[0-9a-f]+$')) wanted
      where oid = ${subscriptionSql(run)} and wanted <> subconninfo \\gexec`,
  );
}

export async function resume(run: Import, staging: Session): Promise<void> {
  const enable = `alter subscription ${subscriptionName(run)} enable;`;
  await runSql(staging, `begin; ${runNotedSql(run, 'suspend')} ${markSql(run, false)} ${enable} commit`);
}

/** @param spared a condition on pg_stat_subscription, for workers that may go on */
function pauseSql(run: Import, spared = 'false'): string {
  return `
    begin; alter subscription ${subscriptionName(run)} disable; ${markSql(run, true)} commit;
    set statement_timeout = '1min';
    do ${literal(`begin
      loop
        perform pg_terminate_backend(pid) from pg_stat_subscription
          where subid = ${subscriptionSql(run)} and pid is not null and (${spared}) is not true;
        exit when not found;
        perform pg_sleep(0.01);
      end loop;
    end`)};
    reset statement_timeout;`;
}

/** Stops the workers, and makes the tables what the old database's definitions say. resume() takes that back. */
export async function freeze(run: Import, staging: Session): Promise<void> {
  await runSql(staging, `${pauseSql(run)} begin; ${runNotedSql(run, 'restore')} commit`);
}

/**
 * Empties tables, and makes the subscription copy them again once it is resumed. The other tables keep their rows.
 *
 * PostgreSQL has no command for this. Publishing a table again would take four steps on two servers, and DELETE would run
 * the functions of the table's indexes as the superuser. So each table's state is set back in the catalog, in the
 * transaction that truncates it. While a table seems to have no triggers, TRUNCATE fires none, and does not ask for the
 * tables that refer to it.
 *
 * @param tables quoted names; a partitioned table stands for its partitions. @default - all
 */
export async function copyAgain(run: Import, staging: Session, tables?: readonly string[]): Promise<void> {
  const named = `select to_regclass(name) from json_array_elements_text(${literal(JSON.stringify(tables ?? []))}) name`;
  const isChosen =
    tables === undefined ? 'true' : `(srrelid in (${named}) or pg_partition_root(srrelid) in (${named}))`;
  const rows = `pg_subscription_rel where srsubid = ${subscriptionSql(run)}`;
  const body = `
    declare one record; has_triggers boolean;
    begin
      for one in select srsubid, srrelid, srsubstate from ${rows} and ${isChosen} loop
        if pg_relation_size(one.srrelid) > 0 then
          execute format('lock table only %s', one.srrelid::regclass);
          select relhastriggers into has_triggers from pg_class where oid = one.srrelid;
          update pg_class set relhastriggers = false where oid = one.srrelid;
          execute format('truncate only %s', one.srrelid::regclass);
          update pg_class set relhastriggers = has_triggers where oid = one.srrelid;
        end if;
        -- in the state "d", a worker first drops the slot that the table may still have
        update pg_subscription_rel set srsubstate = case when srsubstate in ('d', 'f') then 'd' else 'i' end, srsublsn = null
         where (srsubid, srrelid) = (one.srsubid, one.srrelid) and srsubstate <> 'i';
        perform pg_replication_origin_drop(roname) from pg_replication_origin where roname = format('pg_%s_%s', one.srsubid, one.srrelid);
        commit;
      end loop;
    end`;
  // another table's copy may have run for hours. One that catches up could miss changes while the apply worker restarts
  const stillCopying = `relid in (select srrelid from ${rows} and srsubstate = 'd' and ${isChosen} is not true)`;
  await runSql(staging, `${pauseSql(run, stillCopying)} do ${literal(body)}`);
}
