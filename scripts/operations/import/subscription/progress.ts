/** Reads how far the subscription is, on both sides, and says what that means. */
import { readRows, type Session } from '../../../access/programs.js';
import { UserError } from '../../../lib/errors.js';
import { someOf } from '../../../preflight/findings.js';
import type { Import } from '../types.js';
import { noteSql, subscriptionSql } from './control.js';
import { readerName, startOver, subscribeAgain, subscriptionName } from './names.js';
import { ownSlotsSql, writersSql } from './slots.js';

export interface Unfinished {
  readonly oid: number;
  readonly name: string;
  /** `copied` still has to catch up by its own slot, and `caught up` waits for the apply worker. */
  readonly state: 'copying' | 'copied' | 'caught up';
  readonly rows: number | null;
  readonly received: string | null;
}

export interface Subscription {
  readonly isEnabled: boolean;
  /** The import itself has disabled it. */
  readonly isPaused: boolean;
  /** The name of a table's slot, with `%s` in place of the table's OID. */
  readonly slotName: string;
  readonly tables: number;
  readonly ready: number;
  /** The tables whose copy has begun. */
  readonly unfinished: readonly Unfinished[];
  /** How often its workers have failed on this server. A failed connection is not counted. */
  readonly errors: number;
  /** The apply worker's position on the old server, or null while it is not connected. */
  readonly received: string | null;
  readonly isApplying: boolean;
  readonly waitsForRoom: boolean;
  readonly isStandby: boolean;
  /** By the server's clock, in milliseconds. */
  readonly now: number;
}

export interface Slots {
  /** Up to where a majority of the cluster has the changes. Null if the slot is gone, or has lost its WAL. */
  readonly confirmed: string | null;
  readonly names: readonly string[];
  /** The transactions for which a table's copy waits. */
  readonly blockers: readonly string[];
}

export async function readSubscription(run: Import, staging: Session): Promise<Subscription | undefined> {
  const [subscription] = await readRows<Subscription>(
    staging,
    `with worker as (select * from pg_stat_subscription join pg_stat_activity using (pid) where subid = ${subscriptionSql(run)})
     select subenabled as "isEnabled", coalesce(${noteSql(run)} -> 'isPaused', 'false') as "isPaused",
            format('pg_%s_sync_%%s_%s', s.oid, (select system_identifier from pg_control_system())) as "slotName",
            (select count(*) from pg_subscription_rel where srsubid = s.oid) as tables,
            (select count(*) from pg_subscription_rel where srsubid = s.oid and srsubstate = 'r') as ready,
            array(select json_build_object('oid', srrelid::bigint, 'name', srrelid::regclass::text,
                           'state', case srsubstate when 'd' then 'copying' when 'f' then 'copied' else 'caught up' end,
                           'rows', tuples_processed, 'received', received_lsn)
                    from pg_subscription_rel left join worker on relid = srrelid left join pg_stat_progress_copy using (pid)
                   where srsubid = s.oid and srsubstate not in ('i', 'r') order by srrelid) as unfinished,
            (select apply_error_count + sync_error_count from pg_stat_subscription_stats where subid = s.oid) as errors,
            (select max(received_lsn) from worker where relid is null) as received,
            exists (select from worker where backend_xid is not null and wait_event_type is distinct from 'Lock'
                       and relid is null) as "isApplying",
            exists (select from worker where wait_event = 'PgraftRoom') as "waitsForRoom",
            pg_is_in_recovery() as "isStandby", extract(epoch from now()) * 1000 as now
       from pg_subscription s where s.oid = ${subscriptionSql(run)}`,
  );
  return subscription;
}

export async function readSlots(run: Import, old: Session = run.workspace.old): Promise<Slots> {
  const [slots] = await readRows<Slots>(
    old,
    `select (select confirmed_flush_lsn from pg_replication_slots
              where slot_name = '${subscriptionName(run)}' and wal_status is distinct from 'lost') as confirmed,
            array(${ownSlotsSql(run)}) as names,
            array(select name from (${writersSql}) writers where exists (
                    select from pg_stat_activity where usename = '${readerName(run)}' and wait_event = 'transactionid')) as blockers`,
  );
  if (slots === undefined) throw new Error('the slots were not read');
  return slots;
}

/**
 * A restore and a forced promotion disable all subscriptions. Such a cluster lacks changes that the slot has given away,
 * and would take further ones from the cluster that it was copied from.
 */
export function expectOwn({ isEnabled, isPaused }: Subscription): void {
  if (isEnabled || isPaused) return;
  throw new UserError(
    "the import's subscription is disabled, as it is after a restore or a forced promotion, so this cluster may have missed changes; " +
      `finish the import in the cluster that began it, or ${startOver}`,
  );
}

/** @throws UserError unless the subscription can go on where it is */
export function expectIntact(subscription: Subscription | undefined, { confirmed }: Slots): Subscription {
  if (subscription === undefined) throw new UserError(`the import has no subscription; ${subscribeAgain}`);
  expectOwn(subscription);
  if (confirmed !== null) return subscription;
  throw new UserError(
    "the old server has lost the subscription's slot, as happens after its own failover, or beyond its max_slot_wal_keep_size; " +
      `${subscribeAgain}, which copies all tables again`,
  );
}

/**
 * The tables that need their slot, and have none. PostgreSQL drops that slot just before it commits the table's next
 * state, so a table is in this list for a moment at the end of each copy, and for ever after a failover at that moment.
 */
export function withoutSlot({ unfinished, slotName }: Subscription, { names }: Slots): string[] {
  return unfinished
    .filter(({ oid, state }) => state === 'copied' && !names.includes(slotName.replace('%s', String(oid))))
    .map(({ name }) => name);
}

export function progressLine(subscription: Subscription, { blockers }: Slots): string {
  const { tables, ready, unfinished, received, waitsForRoom } = subscription;
  const copying = unfinished.flatMap(({ name, rows }) => (rows === null ? [] : [`${name} has ${rows} rows so far`]));
  return [
    ready < tables ? `${ready} of ${tables} tables are copied` : 'the latest changes are not applied yet',
    ...copying,
    ...(blockers.length > 0 ? [`the copy waits for the old server's ${someOf(blockers)}`] : []),
    ...(waitsForRoom ? ["the subscription waits for room on the cluster's disks"] : []),
    ...(received === null && !waitsForRoom ? ['the subscription is not connected'] : []),
  ].join('; ');
}

/** A value that changes while the awaited work advances. The application's writes must not hide a copy that stands still. */
export function movement({ tables, ready, unfinished, received, isApplying, now }: Subscription): string {
  const needsApply = ready === tables || unfinished.some(({ state }) => state !== 'copying');
  return JSON.stringify([ready, unfinished, needsApply && [received, isApplying && now]]);
}
