/** Which zones may fail before a deploy, during each of its steps, and afterwards. Pure. */
import { isLost, type Machine } from '../../cluster/hosts.js';
import { majority } from '../../cluster/quorum.js';
import { rollOrder } from '../../cluster/roll-order.js';
import { mayZoneFail, zonesOf, type Zone } from '../../cluster/zones.js';
import { zonesThatMayFail } from '../status/zones.js';
import type { NodeChange } from './changes.js';
import { containers, list } from './format.js';
import { formerPrimaries, isPaused } from './preferred-primary.js';
import { partition } from './procedure.js';
import { declaredVoters } from './report-replicas.js';
import { finding, type Facts, type Finding, type ReviewInput } from './situation.js';
import { upgradeOf } from './upgrade.js';

export interface ZonesReview {
  /** Of the declared cluster when it is healthy. */
  readonly sentence: string;
  readonly mayFail: readonly string[];
  /** In the deploy's order. The last is `afterwards`. */
  readonly steps: readonly { readonly when: string; readonly mayFail: readonly string[] }[];
}

/** The voters at some moment, and those of them that are out of service. */
interface Moment {
  readonly voters: readonly number[];
  readonly down: readonly number[];
}

interface Step {
  readonly when: string;
  /** All that it may have, since Terraform decides some orders. */
  readonly moments: readonly Moment[];
  /** Failover is paused, and one of these is the primary. @default - any server may be promoted */
  readonly needs?: readonly (number | undefined)[];
  /** The status knows more of it, such as broken links. @default false */
  readonly isNow?: boolean;
}

/** Undefined if the machines have no zones. */
export function zonesReview(input: ReviewInput, facts: Facts): ZonesReview | undefined {
  const { machines = [], changes, situation } = input;
  const declared = declaredVoters(changes, facts);
  const zones = zonesOf(machines, declared);
  if (zones.length === 0) return undefined;
  const ofStatus = situation.kind === 'live' ? zonesThatMayFail({ ...situation.view, machines }) : undefined;
  const steps = stepsOf(input, facts).map(({ when, moments, needs = [], isNow = false }) => {
    const servers = moments.flatMap(({ voters }) => voters);
    const mayFail = zonesOf(machines, servers)
      .filter(({ ids }) => !ids.some((id) => needs.includes(id)))
      .filter(({ name }) => !isNow || ofStatus?.includes(name) !== false)
      .filter(({ name }) => moments.every(({ voters, down }) => mayZoneFail(name, machines, voters, down)));
    return { when, mayFail: mayFail.map(({ name }) => name) };
  });
  const needed = neededZones(machines, declared);
  const all = list(zones.map(({ name, ids }) => `${name} (${ids.join(', ')})`));
  const mayFail = zones.map(({ name }) => name).filter((name) => !needed.some((zone) => zone.name === name));
  return { sentence: `${all}. ${outlook(zones, needed)}`, mayFail, steps };
}

function outlook(zones: readonly Zone[], needed: readonly Zone[]): string {
  if (needed.length === 0) return 'Any one zone may fail: writes go on, and no acknowledged write is lost.';
  if (needed.length === zones.length) return 'Writes stop if any zone fails.';
  return `${list(needed.map(({ name }) => name))} must not fail; any other one may.`;
}

function neededZones(machines: readonly Machine[], voters: readonly number[]): Zone[] {
  return zonesOf(machines, voters).filter(({ name }) => !mayZoneFail(name, machines, voters));
}

export function zoneWarnings({ machines = [], changes }: ReviewInput, facts: Facts): Finding[] {
  const declared = declaredVoters(changes, facts);
  const fix =
    zonesOf(machines, declared).length === 2
      ? 'Of two zones, one is always needed: add a third.'
      : 'Spread an odd number of machines evenly over three zones.';
  return neededZones(machines, declared).map(({ name, ids }) => {
    const loss = ids.length >= majority(declared.length) ? ', and it may have the only copies of the last commits' : '';
    return finding(
      `Zone ${name} has ${ids.length} of the ${declared.length} servers: writes stop if it fails${loss}. ${fix}`,
    );
  });
}

function stepsOf(input: ReviewInput, facts: Facts): Step[] {
  const { changes, machines = [], situation } = input;
  const declared = declaredVoters(changes, facts);
  if (facts.first) return [{ when: 'afterwards', moments: [{ voters: declared, down: [] }] }];
  const { removed, replaced, restored, restarted, primaryFirst, lowersLater } = partition(changes, facts);
  const primary = facts.primary?.id;
  const now = { voters: facts.voters, down: [...facts.unhealthy, ...idsOf([...restored, ...machines.filter(isLost)])] };
  const staying = without(now.voters, idsOf(removed));
  // an interrupted growth has left servers that are declared, deployed, and no voters yet
  const joining = changes.nodes.filter(({ id }) => declared.includes(id) && !now.voters.includes(id));
  const groups = subsets(idsOf(removed)).map((gone) => without(now.voters, gone));
  const down = without(now.down, idsOf([...restored, ...replaced, ...joining]));
  const leaving = idsOf(removed).filter((id) => id === primary);
  const inTurn = (nodes: readonly NodeChange[], verb: string, among: readonly (readonly number[])[]) =>
    rollOrder(nodes, ({ id }) => !now.down.includes(id), { primary, primaryFirst })
      .flat()
      .map(({ id, container }) => ({
        when: `while ${container} is ${verb}`,
        moments: among.map((voters) => ({ voters, down: now.down.includes(id) ? now.down : [...down, id] })),
        // it restarts in place, while failover is paused
        needs: id === primary && primaryFirst ? [id] : [],
      }));
  const steps: Step[] = [
    { when: situation.kind === 'live' ? 'now' : 'before, if the servers are healthy', moments: [now], isNow: true },
    {
      when: `while ${containers(removed)} ${removed.length === 1 ? 'leaves' : 'leave'}`,
      moments: removed.length === 0 ? [] : groups.map((voters) => ({ voters, down: [...now.down, ...leaving] })),
    },
    ...inTurn(replaced, 'replaced', groups),
    ...joining.map(({ container }, index) => ({
      when: `while ${container} is added`,
      moments: [{ voters: [...staying, ...idsOf(joining.slice(0, index))], down }],
    })),
    {
      when: 'while the servers restart for the lowered limit',
      moments: lowersLater ? declared.map((id) => ({ voters: declared, down: [...down, id] })) : [],
      // the roll has moved leadership to any of the others
      needs: declared.filter((id) => id !== primary),
    },
    ...inTurn(restarted, 'restarted', [declared]),
    { when: 'in the pause of the upgrade', moments: upgradeOf(input) ? [{ voters: declared, down: declared }] : [] },
    {
      when: 'while the preferred primary takes over',
      moments: formerPrimaries(input, facts).map((id) => ({ voters: declared, down: [...down, id] })),
    },
    { when: 'afterwards', moments: [{ voters: declared, down }] },
  ];
  const paused = isPaused(input, facts) ? { needs: [primary] } : {};
  return steps.filter(({ moments }) => moments.length > 0).map((step) => ({ ...step, ...paused }));
}

function idsOf(nodes: readonly { readonly id: number }[]): number[] {
  return nodes.map(({ id }) => id);
}

function without(ids: readonly number[], others: readonly number[]): number[] {
  return ids.filter((id) => !others.includes(id));
}

function subsets(ids: readonly number[]): number[][] {
  return ids.reduce<number[][]>((found, id) => [...found, ...found.map((subset) => [...subset, id])], [[]]);
}
