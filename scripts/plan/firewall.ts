/** Who gains and who loses access to the cluster's ports. Pure. */
import { covers, everywhere, shownRanges, without, type Ranges } from '../../cluster/address-ranges.js';
import type { Firewall } from '../../cluster/firewall.js';
import { hookAddress } from '../../cluster/hooks.js';
import { isLost, machineName } from '../../cluster/hosts.js';
import { describeSessions, type Client } from '../catalog/open-sessions.js';
import { list, listSome } from './format.js';
import type { ReviewInput } from './situation.js';
import { field, type TerraformPlan } from './terraform-plan.js';

/** The setting `firewall`, in the state and in the code. */
export interface FirewallChange {
  /** `unknown` if a failed deploy has taken it out of the state. */
  readonly before: Firewall | 'unknown' | undefined;
  readonly after: Firewall | undefined;
}

export function firewallChange({ resources }: Pick<TerraformPlan, 'resources'>): FirewallChange {
  const hook = resources.get(hookAddress('version'));
  const [before, after] = [hook?.before, hook?.after].map((side) =>
    firewallIn(field(side, 'firewall', 'triggers_replace')),
  );
  const isUnknown = hook?.before === undefined || hook.reason === 'replace_because_tainted';
  return { before: isUnknown ? 'unknown' : before, after };
}

export function firewallIn(trigger: unknown): Firewall | undefined {
  return typeof trigger === 'string' ? (JSON.parse(trigger) as Firewall) : undefined;
}

/** Undefined where the cluster's own rules close no port. */
export function networksOf(setting: FirewallChange['before']): Ranges | undefined {
  return typeof setting === 'object' ? setting : undefined;
}

/** The addresses that may reach the ports now, and no longer do afterwards. The machines are among them. */
export function closedTo({ before, after }: FirewallChange): Ranges {
  return without(networksOf(before) ?? everywhere, networksOf(after) ?? everywhere);
}

export function firewallWarnings({ changes: { firewall, deployed } }: ReviewInput): string[] {
  if (deployed.length === 0) return [];
  const { before, after } = firewall;
  const [old, now] = [networksOf(before), networksOf(after)];
  if (now === undefined) {
    if (old === undefined || covers(old, everywhere)) return [];
    const [edit, guard] = after === 'own' ? ['becomes own', 'your own firewall'] : ['is removed', 'another firewall'];
    return [
      `firewall ${edit}, so the deploy removes the rules that admit only ${shownRanges(old)}: ` +
        `everybody gains access to the cluster's ports, including Raft's, unless ${guard} keeps them out.`,
    ];
  }
  const lost = closedTo(firewall);
  if (old === undefined) {
    const all = `all but ${shownRanges(now)} and the cluster's machines`;
    const text =
      before === 'unknown'
        ? `The state does not tell whom the firewall admits now, because an earlier deploy did not finish. The deploy closes the cluster's ports to ${all}.`
        : `The firewall closes the cluster's ports to ${all}: everybody else loses access.`;
    return lost.length === 0 ? [] : [text];
  }
  const gained = without(now, old);
  // the difference of two networks can take a hundred ranges
  const shown = (ranges: Ranges) => listSome(shownRanges(ranges).split(', '));
  const effects = [
    ...(lost.length === 0 ? [] : [`clients in ${shown(lost)} lose access`]),
    ...(gained.length === 0 ? [] : [`clients in ${shown(gained)} gain access`]),
  ];
  const edit = `firewall goes from ${shownRanges(old)} to ${shownRanges(now)}`;
  return effects.length === 0 ? [] : [`${edit}: ${effects.join(', and ')}.`];
}

/** @param clients those that are connected from where the deploy closes the ports */
export function cutOffWarnings(clients: readonly Client[]): string[] {
  if (clients.length === 0) return [];
  const addresses = [...new Set(clients.map(({ address }) => address))];
  const named = addresses.map(
    (address) => `${list(describeSessions(clients.filter((one) => one.address === address)))} from ${String(address)}`,
  );
  return [`The firewall cuts off clients that are connected now: ${listSome(named)}.`];
}

/** Whom the rules admit afterwards; undefined unless the code names networks, and the deploy changes whom they admit. */
export function firewallSentence({ changes, machines = [] }: ReviewInput): string | undefined {
  const [old, now] = [networksOf(changes.firewall.before), networksOf(changes.firewall.after)];
  if (now === undefined) return undefined;
  const moving = (action: 'added' | 'removed') =>
    machines.filter(({ id }) => changes.nodes.some((node) => node.id === id && node.action === action));
  const [added, removed] = changes.deployed.length === 0 ? [[], []] : [moving('added'), moving('removed')];
  const isSame = old !== undefined && covers(old, now) && covers(now, old);
  if (isSame && added.length + removed.length === 0) return undefined;
  const keeps = (address: string) => (covers(now, [address]) ? ", but keeps a client's access" : '');
  return [
    `The ports admit the cluster's machines, and clients from ${shownRanges(now)}.`,
    ...added.map((machine) => `The deploy admits ${machineName(machine)} before it tries the ports.`),
    ...removed
      // a new machine may have the address of a lost one
      .filter(({ address }) => !added.some((machine) => machine.address === address))
      .flatMap((machine) => [
        `Once its server has left, ${machineName(machine)} loses a machine's access${keeps(machine.address)}.`,
        ...(isLost(machine) ? ["Raft's port stays open to it, so that its server stops if it returns."] : []),
      ]),
  ].join(' ');
}
