/** Finds changes that would destroy data or permanently break the cluster. Pure. */
import { commandName } from '../../base/commands.mjs';
import { fewestLeft, toleratedFailures } from '../../cluster/quorum.js';
import { isOutOfReach } from '../../cluster/roll-order.js';
import type { NodeChange } from './changes.js';
import { leftoverBlockers } from './leftover-restore.js';
import { machineBlockers } from './machines.js';
import { markerBlockers } from './marker.js';
import { refused, finding, type Facts, type Finding, type ReviewInput } from './situation.js';
import { containers, count, list } from './format.js';

export function blockersOf(input: ReviewInput, facts: Facts): Finding[] {
  const ofMarker = markerBlockers(input);
  // the deploy does not get to anything else
  if (ofMarker.some(({ outcome }) => outcome === 'refused')) return ofMarker;
  const ofMachines = machineBlockers(input, facts);
  return [
    ...ofMarker,
    ...leftoverBlockers(input),
    ...(input.newer === undefined || !input.changes.any ? [] : [refused(input.newer)]),
    ...inheritedHooks(input),
    ...stalledRoll(input),
    ...replacedVolumes(input.changes.nodes),
    ...(ofMachines.length > 0 ? ofMachines : removedMajority(input, facts)),
    ...lostMajority(input.changes.nodes, facts),
    ...networkBlocker(input),
    ...raftPortBlocker(input.changes.nodes),
    ...(input.catalog?.dangers ?? []).map((text) => finding(text)),
  ];
}

function inheritedHooks({ prefix, mishap }: ReviewInput): Finding[] {
  if (mishap !== 'inherited') return [];
  return [
    finding(
      `Terraform gives the new prefix ${prefix} to the resources of the old one, so no hook forms the new cluster. Undo that ` +
        'change, and upgrade pgraft-cluster first.',
      'Its servers never start PostgreSQL.',
    ),
  ];
}

/** Terraform removes every server that is due before it changes a dependency, while the hooks let only one go. */
function stalledRoll({ changes, upstream = [] }: ReviewInput): Finding[] {
  if (upstream.length === 0 || changes.nodes.filter(({ action }) => action === 'replaced').length < 2) return [];
  return [
    finding(
      `The cluster depends on ${list(upstream)}, which must not change in a deploy that replaces servers. Make the two changes in two deploys.`,
      'It removes one server, waits in vain for its replacement, and fails.',
    ),
  ];
}

function replacedVolumes(nodes: readonly NodeChange[]): Finding[] {
  const replaced = nodes.filter(({ data }) => data === 'replaced');
  if (replaced.length === 0) return [];
  const volumes = list(replaced.map(({ volume }) => volume));
  const causes = [...new Set(replaced.flatMap((node) => node.causes.map(({ setting }) => setting)))];
  const inUse = replaced.filter(({ action }) => action === 'none');
  const stops =
    inUse.length === 0 ? '' : ` Docker refuses that while the container exists, and the deploy stops there.`;
  return [
    finding(
      `${volumes} would be deleted and recreated, although ${replaced.length === 1 ? 'that server stays' : 'those servers stay'} ` +
        `(because of ${list(causes)}): each of them loses its copy of the data.${stops} Undo that change; with protectData such a plan is refused.`,
      inUse.length === 0 ? undefined : 'It stops at the first volume, which Docker refuses to remove.',
    ),
  ];
}

function removedMajority({ changes, shrinkBelowMajority, machines }: ReviewInput, { voters }: Facts): Finding[] {
  const removed = changes.nodes.filter(({ id, data }) => data === 'removed' && voters.includes(id));
  const fewest = fewestLeft(voters.length, removed.length);
  if (fewest === undefined) return [];
  const what = `The volumes of ${removed.length} of ${count(voters.length, 'voter')} are removed, which is a majority`;
  const step = machines === undefined ? `nodes = ${fewest}` : `keep ${fewest} of these machines`;
  return shrinkBelowMajority
    ? [
        finding(
          `${what}; shrinkBelowMajority allows it. Servers leave one by one, each after the others have all that was acknowledged.`,
        ),
      ]
    : [
        refused(
          `${what}: the deploy refuses it. Shrink in steps (${step} first), or set shrinkBelowMajority ` +
            '(PGRAFT_SHRINK_BELOW_MAJORITY=true) for this one deploy.',
        ),
      ];
}

function lostMajority(nodes: readonly NodeChange[], { voters }: Facts): Finding[] {
  const lost = nodes.filter(({ id, data }) => data === 'lost' && voters.includes(id));
  if (lost.length === 0 || lost.length <= toleratedFailures(voters.length)) return [];
  const rest = voters.length - lost.length;
  return [
    finding(
      `The volumes of ${containers(lost)} are gone, and with them a majority: what is left (${rest} of ${voters.length}) cannot elect a leader, ` +
        `and a deploy cannot recreate the data, so it fails. See ${commandName('recover')}` +
        (rest === 0 ? ', and your backups.' : '.'),
      'It fails: no majority can come back.',
    ),
  ];
}

function networkBlocker({ changes: { network } }: ReviewInput): Finding[] {
  if (network !== 'replaced' && network !== 'removed') return [];
  return [
    finding(`The cluster's network is ${network}: the servers lose each other, and writes stop. Undo that change.`),
  ];
}

function raftPortBlocker(nodes: readonly NodeChange[]): Finding[] {
  const changed = nodes.filter(
    ({ action, causes }) =>
      action === 'replaced' &&
      causes.some(({ setting, from = '', to = '' }) => setting === 'raftPort' && isOutOfReach(from, to)),
  );
  if (changed.length === 0) return [];
  return [
    refused(
      'raftPort is part of the address by which the members know each other, and cannot be changed in a running cluster: the deploy ' +
        'refuses it before any server is replaced. Undo that change, or move the data to a new cluster.',
    ),
  ];
}
