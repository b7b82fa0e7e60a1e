/** Holds a planned change of the primary back until the next one would have every logical slot. */
import { commandName } from '../../../base/commands.mjs';
import type { Live } from '../../access/open.js';
import { primaryOf, type ClusterView, type NodeView } from '../../access/view.js';
import { UserError } from '../../lib/errors.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import { whyNotCopied } from '../../status/slot-lines.js';
import { readPrimarySlots } from '../../status/slots.js';
import type { Slot } from '../../access/view-details.js';

const deadlines = {
  query: 2_000,
  // a new copy needs up to two confirmations, and Kafka Connect sends one a minute
  copied: 150_000,
  // a consumer may be reconnecting after the last change of the primary
  absent: 30_000,
};

/**
 * @param candidates the servers that may take over
 * @param left what a refusal says of the cluster
 * @returns those of them that have a copy of every slot, one at least; undefined if there is no slot to keep
 * @throws UserError when a slot would be lost
 */
export async function awaitSlotCopies(
  { sql, clock }: Pick<Live, 'sql' | 'clock'>,
  view: ClusterView,
  candidates: readonly NodeView[],
  progress: (line: string) => void,
  left = 'nothing was changed',
): Promise<readonly NodeView[] | undefined> {
  const { postgres, endpoint } = primaryOf(view) ?? {};
  const isOn = postgres?.accepting === true && postgres.logicalReplication === true;
  if (!isOn || sql === undefined || endpoint === undefined) return undefined;
  const names = candidates.map(({ container }) => container).join(' or ');
  const probe = async (): Promise<ProbeResult<NodeView[] | undefined>> => {
    // an invalidated slot is lost already
    const slots = (await readPrimarySlots(sql, view, deadlines.query)).slots.filter((one) => one.invalidated === null);
    if (slots.length === 0) return found(undefined);
    const plain = slots.filter(({ failover }) => !failover);
    if (plain.length > 0)
      throw new UserError(`a switchover would lose ${plain.map(described).join('; and ')}; ${left}`);
    const ready = candidates.filter(({ id }) => slots.every(({ copies }) => copies.includes(id)));
    if (ready.length > 0) return found(ready);
    // a slot moves on only at such a record, which an idle server rarely writes
    await sql.query(endpoint, 'select pg_log_standby_snapshot()', { deadline: deadlines.query });
    const lacking = slots.filter(({ copies }) => candidates.some(({ id }) => !copies.includes(id)));
    // one that some candidate has need not be in the way for good
    const stuck = lacking.filter(({ active, copies }) => !active && !candidates.some(({ id }) => copies.includes(id)));
    const hindrances = stuck.map((slot) => ({
      key: slot.name,
      cause: `no copy of ${described(slot)}`,
      patience: deadlines.absent,
    }));
    return notYet(`no copy of ${lacking.map(described).join('; nor of ')}`, { hindrances });
  };
  const fix = `${left}; ${commandName('status')} shows which standbys have a copy`;
  const waiting = { deadline: deadlines.copied, every: 250, fix, clock, progress };
  return waitUntil(`${names} to have every logical slot`, probe, waiting);
}

function described(slot: Slot): string {
  return `the slot ${slot.name}: ${whyNotCopied(slot)}`;
}
