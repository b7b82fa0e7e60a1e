/** Which zones may fail before a deploy, during each of its steps, and afterwards. Pure. */
import type { Machine } from '../../cluster/hosts.js';
import { majority } from '../../cluster/quorum.js';
import { mayZoneFail, zonesOf, type Zone } from '../../cluster/zones.js';
import { byAction } from './changes.js';
import { containers, list } from './format.js';
import { formerPrimaries } from './preferred-primary.js';
import { finding, type Facts, type Finding, type ReviewInput } from './situation.js';
import { upgradeOf } from './upgrade.js';

export interface ZonesReview {
  /** Of the cluster after the deploy. */
  readonly sentence: string;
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
}

/** Undefined if the machines have no zones. */
export function zonesReview(input: ReviewInput, facts: Facts): ZonesReview | undefined {
  const { machines = [], changes } = input;
  const zones = zonesOf(machines, changes.declared);
  if (zones.length === 0) return undefined;
  const steps = stepsOf(input, facts).map(({ when, moments }) => {
    const present = zonesOf(
      machines,
      moments.flatMap(({ voters }) => voters),
    ).map(({ name }) => name);
    const mayFail = present.filter((zone) =>
      moments.every(({ voters, down }) => mayZoneFail(zone, machines, voters, down)),
    );
    return { when, mayFail };
  });
  const all = list(zones.map(({ name, ids }) => `${name} (${ids.join(', ')})`));
  return { sentence: `${all}. ${outlook(zones, neededZones(machines, changes.declared))}`, steps };
}

function outlook(zones: readonly Zone[], needed: readonly Zone[]): string {
  if (needed.length === 0) return 'Any one zone may fail: writes go on, and no acknowledged write is lost.';
  if (needed.length === zones.length) return 'No zone may fail.';
  return `${list(needed.map(({ name }) => name))} must not fail; any other one may.`;
}

function neededZones(machines: readonly Machine[], voters: readonly number[]): Zone[] {
  return zonesOf(machines, voters).filter(({ name }) => !mayZoneFail(name, machines, voters));
}

export function zoneWarnings({ machines = [], changes: { declared } }: ReviewInput): Finding[] {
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
  const { changes } = input;
  const { declared } = changes;
  if (facts.first) return [{ when: 'afterwards', moments: [{ voters: declared, down: [] }] }];
  const { added, removed, replaced, restored, restarted } = byAction(changes.nodes);
  const now = { voters: facts.voters, down: [...facts.unhealthy, ...idsOf(restored)] };
  const staying = without(now.voters, idsOf(removed));
  const groups = subsets(idsOf(removed)).map((gone) => without(now.voters, gone));
  // those that serve no clients are replaced first
  const down = without(now.down, idsOf([...restored, ...replaced]));
  const leaving = removed.filter(({ id }) => id === facts.primary?.id);
  const former = formerPrimaries(input, facts);
  const whileDown = (when: string, ids: readonly number[]): Step => ({
    when,
    moments: ids.map((id) => ({ voters: declared, down: [...down, id] })),
  });
  const steps: Step[] = [
    { when: 'now', moments: [now] },
    {
      when: `while ${containers(removed)} ${removed.length === 1 ? 'leaves' : 'leave'}`,
      moments: removed.length === 0 ? [] : groups.map((voters) => ({ voters, down: [...now.down, ...idsOf(leaving)] })),
    },
    ...replaced.map(({ id, container }) => ({
      when: `while ${container} is replaced`,
      moments: groups.map((voters) => ({ voters, down: now.down.includes(id) ? now.down : [...down, id] })),
    })),
    ...added.map(({ container }, index) => ({
      when: `while ${container} is added`,
      moments: [{ voters: [...staying, ...idsOf(added.slice(0, index))], down }],
    })),
    ...restarted.map(({ id, container }) => whileDown(`while ${container} is restarted`, [id])),
    { when: 'in the pause of the upgrade', moments: upgradeOf(input) ? [{ voters: declared, down: declared }] : [] },
    whileDown('while the preferred primary takes over', former),
    { when: 'afterwards', moments: [{ voters: declared, down }] },
  ];
  return steps.filter(({ moments }) => moments.length > 0);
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
