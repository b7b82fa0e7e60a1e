/** Logical slots in an upgrade. pg_upgrade takes only those whose consumers have confirmed every commit. */
import { commandName } from '../../../base/commands.mjs';
import type { Query } from '../../catalog/session.js';
import type { Clock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';

/** Milliseconds. It has to fit into a hold of the pool. */
const deadline = 8_000;

const logicalSlots = "pg_replication_slots where slot_type = 'logical' and not temporary";
const consumers = "pg_stat_replication where usename <> 'pgraft_replication'";

// one that has begun just after the reload may not have taken it yet
const endWriters = `
  select pg_terminate_backend(pid, 2000) from pg_stat_activity
   where pid <> pg_backend_pid() and backend_type in ('client backend', 'autovacuum worker')
     and (backend_xid is not null or xact_start < pg_conf_load_time() + interval '50 ms')`;

interface Tools {
  readonly query: Query;
  readonly clock: Clock;
}

export interface Readers {
  readonly hasSlots: boolean;
  readonly hasConsumers: boolean;
}

/** @throws UserError if a slot is recorded as lost, because the upgrade empties that record */
export async function findReaders(query: Query): Promise<Readers> {
  const [row] = await query<Readers & { hasRecord: boolean }>(
    `select exists (select from ${logicalSlots}) as "hasSlots", exists (select from ${consumers}) as "hasConsumers",
            to_regclass('pgraft_lost_slots') is not null as "hasRecord"`,
  );
  const [lost] =
    row?.hasRecord === true ? await query<{ name: string }>('select slot_name as name from pgraft_lost_slots') : [];
  if (lost === undefined) return { hasSlots: row?.hasSlots === true, hasConsumers: row?.hasConsumers === true };
  throw new UserError(
    `the logical slot ${lost.name} was lost, so the upgrade has not begun; acknowledge that by deleting the slot's row from the table pgraft_lost_slots, as ${commandName('status')} shows, then deploy again`,
  );
}

interface Moment {
  readonly lsn: string;
  /** It changes with every transaction that writes. */
  readonly snapshot: string;
}

async function now(query: Query): Promise<Moment> {
  const [row] = await query<Moment>(
    'select pg_current_wal_flush_lsn() as lsn, pg_current_snapshot()::text as snapshot',
  );
  if (row === undefined) throw new Error('the primary has not reported its position');
  return row;
}

/** Waits until each consumer has confirmed what is written now. @throws UserError naming the slots */
export async function drainSlots(query: Query, clock: Clock): Promise<void> {
  await awaitConfirmation((await now(query)).lsn, 'true', { query, clock, deadline });
}

/** @param which a condition on pg_replication_slots */
async function awaitConfirmation(lsn: string, which: string, { query, ...waiting }: Tools & { deadline: number }) {
  const probe = async () => {
    const text = `select slot_name as name from ${logicalSlots} and ${which} and (confirmed_flush_lsn >= $1) is not true`;
    const behind = await query<{ name: string }>(text, { values: [lsn] });
    return behind.length === 0 ? found(true) : notYet(`${behind.map(({ name }) => name).join(', ')} is not drained`);
  };
  const fix = 'an upgrade keeps only drained slots: have each consumer confirm every few seconds, or drop its slot';
  await waitUntil('the consumers of the logical slots', probe, { ...waiting, fix });
}

/** @param refuseWrites makes new transactions read-only */
export async function releaseReaders(
  { hasSlots, hasConsumers }: Readers,
  { query, clock }: Tools,
  refuseWrites: () => Promise<unknown>,
): Promise<void> {
  if (hasSlots) {
    const until = clock.now() + deadline;
    const rest = () => ({ query, clock, deadline: Math.max(until - clock.now(), deadline / 2) });
    const before = await now(query);
    // a consumer that polls may connect with target_session_attrs=read-write, which a read-only server does not satisfy
    await awaitConfirmation(before.lsn, 'not exists (select from pg_stat_replication where pid = active_pid)', rest());
    await refuseWrites();
    await query(endWriters);
    const after = await now(query);
    await awaitConfirmation((after.snapshot === before.snapshot ? before : after).lsn, 'true', rest());
  }
  // a shutdown waits for every consumer that is connected
  if (hasSlots || hasConsumers) await query(`select pg_terminate_backend(pid) from ${consumers}`);
}
