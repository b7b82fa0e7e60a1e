/** Reads the logical replication slots of a cluster with `logicalReplication`: the primary's, their copies, and lost ones. */
import * as z from 'zod';
import { slotHasItsWal } from '../access/slot-wal.js';
import { readEach, type OnUnknown, type Sql } from '../access/sql.js';
import { answeringServers, primaryOf, type ClusterView } from '../access/view.js';
import { slot, lostSlot, type Slot, type SlotsView } from '../access/view-details.js';

const slotsQuery = `
  select slot_name as name, database, failover, two_phase as "twoPhase", active, invalidation_reason as invalidated,
         greatest(pg_current_wal_flush_lsn(), confirmed_flush_lsn) - confirmed_flush_lsn as "lagBytes", safe_wal_size as "safeBytes"
    from pg_replication_slots where slot_type = 'logical' and not temporary order by slot_name`;

const copiesQuery = `
  select slot_name as name from pg_replication_slots
   where pg_is_in_recovery() and synced and not temporary and invalidation_reason is null and ${slotHasItsWal}`;

// A new primary accepts commits a moment before it records what it lacks.
const lostQuery = `
  select slot_name as name, database, reason, lost_at as "lostAt" from pgraft_lost_slots
   union all
  select slot_name, database, null, null from pgraft_known_slots k
   where not exists (select from pg_replication_slots s where s.slot_name = k.slot_name)
   order by 1, 4`;

/**
 * The primary's slots. A standby that does not answer leaves its copies unknown.
 *
 * @param deadline milliseconds for each query
 * @throws Error when the primary does not answer
 */
export async function readPrimarySlots(
  sql: Sql,
  view: ClusterView,
  deadline: number,
): Promise<Omit<SlotsView, 'lost'>> {
  const { id: primary, endpoint } = primaryOf(view) ?? {};
  if (endpoint === undefined) throw new Error('no server accepts writes');
  const own = z.array(slot).parse(await sql.query(endpoint, slotsQuery, { deadline }));
  if (own.length === 0) return { slots: [], unasked: [] };
  const voters = view.members.filter(({ id, voter }) => voter && id !== primary).map(({ id }) => id);
  const standbys = answeringServers(view).filter(({ id }) => voters.includes(id));
  const answers = await readEach(standbys, async ({ id, endpoint: standby }) => {
    const rows = await sql.query(standby, copiesQuery, { deadline });
    return { id, names: rows.map(({ name }) => name) };
  });
  const unasked = voters.filter((id) => !answers.some((answer) => answer.id === id));
  const slots = own.map((one): Slot => {
    const isCopied = one.failover && one.invalidated === null;
    const copies = answers.filter(({ names }) => isCopied && names.includes(one.name)).map(({ id }) => id);
    const isLacking = !isCopied || copies.length < answers.length;
    const isOpen = unasked.length > 0 || (one.twoPhase && voters.length > 0);
    return { ...one, copies, survives: isLacking ? false : isOpen ? null : true };
  });
  return { slots, unasked };
}

/** @returns undefined without a primary that has `logicalReplication`, or if it does not answer */
export async function readSlots(
  sql: Sql,
  view: ClusterView,
  deadline: number,
  onUnknown?: OnUnknown,
): Promise<SlotsView | undefined> {
  const { id = 0, endpoint, postgres } = primaryOf(view) ?? {};
  if (endpoint === undefined || postgres?.accepting !== true || postgres.logicalReplication !== true) return undefined;
  const read = async () => ({
    ...(await readPrimarySlots(sql, view, deadline)),
    lost: z.array(lostSlot).parse(await sql.query(endpoint, lostQuery, { deadline })),
  });
  return (await readEach([{ id, endpoint }], read, onUnknown))[0];
}
