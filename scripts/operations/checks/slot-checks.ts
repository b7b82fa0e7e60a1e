/** What a deploy means for the consumers of changes: the slots that it may lose, and the room that it leaves. Pure. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { consumerRoom, hasLogicalReplication, maxConsumersIn } from '../../../cluster/settings/postgres.js';
import type { Container } from '../../access/docker.js';
import type { ServerFacts } from '../../access/server-facts.js';
import { someOf } from '../../preflight/findings.js';
import { twoPhaseLimit, whyNotCopied } from '../../status/slot-lines.js';

type Declared = Pick<HookCluster, 'server' | 'definitions'>;

export interface Answered {
  readonly server: Container;
  readonly facts: ServerFacts;
}

/** Why the server cannot take the declared `maxConsumers`. An unchanged limit never stands in the way of a repair. */
export function consumersProblem(facts: ServerFacts, cluster: Declared): string | undefined {
  const { slots, origins, running, files } = facts;
  const declared = maxConsumersIn(cluster.server.environment);
  const room = consumerRoom(declared, 1);
  const limit = 'pgraft.max_consumers';
  // a standby cluster runs without pgraft, so only its files have the setting
  const current = running[limit]?.setting ?? files.findLast(({ name }) => name === limit)?.value;
  if (current === undefined && declared !== undefined) {
    return (
      `runs a version without maxConsumers, and could not follow a primary with maxConsumers = ${declared}; ` +
      'upgrade without that setting, and declare it in the next deploy'
    );
  }
  if (room.slots >= Number(current ?? 0)) return undefined;
  const lowered = `cannot lower maxConsumers from ${current ?? ''} to ${room.slots}`;
  if (slots.length > room.slots) {
    return (
      `${lowered} while it has ${slots.length} replication slots (${someOf(slots.map(({ name }) => name))}); ` +
      `drop some with pg_drop_replication_slot(), or set maxConsumers to ${slots.length} or more`
    );
  }
  if (origins <= room.origins) return undefined;
  return (
    `${lowered} while its subscriptions have ${origins} replication origins; ` +
    `drop some, or set maxConsumers to ${room.slots + origins - room.origins} or more`
  );
}

/**
 * The slots for which the switchover would wait in vain, when the standbys have been replaced already.
 *
 * @param standbys undefined for one that does not answer, and may have any copy
 */
export function switchoverRefusals(
  { server, facts }: Answered,
  standbys: readonly (ServerFacts | undefined)[],
): string[] {
  if (!hasLogicalReplication(server.environment ?? [])) return [];
  const mayHaveCopy = (name: string) =>
    standbys.some((one) => one?.validSlots.some((copy) => copy.name === name) ?? true);
  return facts.validSlots
    .filter(({ name, failover, active }) => !failover || !(active || mayHaveCopy(name)))
    .map((slot) => `the deploy's switchover would lose the slot ${slot.name}: ${whyNotCopied(slot)}`);
}

/**
 * One sentence for each group of slots that the deploy goes ahead without keeping, and for consumers without room.
 *
 * @param switches the deploy changes the primary
 */
export function consumerWarnings({ server, facts }: Answered, cluster: Declared, switches: boolean): string[] {
  const { container, node, environment = [] } = server;
  const isOn = hasLogicalReplication(environment);
  const turnsOn = !isOn && hasLogicalReplication(cluster.server.environment);
  const named = (chosen: (slot: ServerFacts['slots'][number]) => boolean, sentence: (slots: string) => string) => {
    const names = facts.slots.filter((slot) => slot.valid && chosen(slot)).map(({ name }) => name);
    return names.length === 0 ? [] : [sentence(`${names.length === 1 ? 'slot' : 'slots'} ${names.join(', ')}`)];
  };
  if (facts.standby) {
    const leaves = cluster.definitions[node] === undefined;
    const cause = leaves ? 'it removes that server' : 'with logicalReplication a standby has only copies';
    return named(
      ({ logical, synced }) => !synced && (leaves || (logical && turnsOn)),
      (slots) => `The deploy loses the replication ${slots} of ${container}: ${cause}.`,
    );
  }
  const servers = Object.keys(cluster.definitions).length;
  const { connections } = consumerRoom(maxConsumersIn(cluster.server.environment), servers);
  const crowded = `${container} has ${facts.consumers} replication connections of consumers, and the deploy leaves room for ${connections}: raise maxConsumers.`;
  const warnings = facts.consumers > connections ? [crowded] : [];
  if (!switches) return warnings;
  const loses = (kind: string) => `The deploy changes the primary, and so can lose the ${kind} of ${container}`;
  return [
    ...warnings,
    ...named(
      ({ logical }) => logical && !isOn,
      (slots) =>
        `${loses(`logical ${slots}`)}: only a slot that is made with logicalReplication on is kept. ` +
        'Nothing records the loss; afterwards let each consumer copy its tables again.',
    ),
    ...named(
      ({ logical }) => !logical,
      (slots) => `${loses(`physical ${slots}`)}: no other server has a copy. Create it again on the new primary.`,
    ),
    ...named(
      ({ twoPhase }) => twoPhase && isOn,
      (slots) => `The deploy changes the primary, which has the logical ${slots}: ${twoPhaseLimit}.`,
    ),
  ];
}
