/** Logical slots in an upgrade. pg_upgrade takes only those whose consumers have confirmed every change. */
import type { UpgradeRecord } from '../../access/upgrade-record.js';
import type { Query } from '../../catalog/session.js';
import type { Clock } from '../../lib/clock.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';

/** Milliseconds. It has to fit into a hold of the pool. */
const deadline = 8_000;

const logicalSlots = "pg_replication_slots where slot_type = 'logical' and not temporary";

// a shutdown waits for every consumer that is connected
const disconnect = "select pg_terminate_backend(pid) from pg_stat_replication where usename <> 'pgraft_replication'";

export async function listSlots(query: Query): Promise<UpgradeRecord['slots']> {
  return query(`select slot_name as name, database from ${logicalSlots}`);
}

/** Waits until each consumer has confirmed what is written now. @throws UserError naming the slots */
export async function drainSlots(query: Query, clock: Clock, { disconnects = false } = {}): Promise<void> {
  const [now] = await query<{ lsn: string; slots: number; consumers: number }>(
    `select pg_current_wal_flush_lsn() as lsn, (select count(*)::int from ${logicalSlots}) as slots,
            (select count(*)::int from pg_stat_replication where usename <> 'pgraft_replication') as consumers`,
  );
  const probe = async () => {
    const text = `select slot_name as name from ${logicalSlots} and (confirmed_flush_lsn >= $1) is not true`;
    const behind = await query<{ name: string }>(text, { values: [now?.lsn] });
    return behind.length === 0 ? found(true) : notYet(`${behind.map(({ name }) => name).join(', ')} is not drained`);
  };
  const fix = 'an upgrade keeps only drained slots: have each consumer confirm every few seconds, or drop its slot';
  if (now?.slots !== 0) await waitUntil('the consumers of the logical slots', probe, { deadline, fix, clock });
  if (disconnects && now?.consumers !== 0) await query(disconnect);
}

/**
 * The upgrade has emptied the servers' own record of the slots, so they do not notice one that went before their first.
 *
 * @returns the names of those that are lost
 */
export async function recordLostSlots(before: UpgradeRecord['slots'], query: Query): Promise<string[]> {
  const present = await listSlots(query);
  const lost = before.filter(({ name }) => !present.some((slot) => slot.name === name));
  if (lost.length === 0) return [];
  const [table] = await query<{ exists: boolean }>("select to_regclass('pgraft_lost_slots') is not null as exists");
  const insert = "insert into pgraft_lost_slots values ($1, $2, 'not_synchronized') on conflict do nothing";
  if (table?.exists === true) for (const { name, database } of lost) await query(insert, { values: [name, database] });
  return lost.map(({ name }) => name);
}
