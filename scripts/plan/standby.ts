/** The review's words for a standby cluster, or a demoted one. No quorum is at stake there, and no write. Pure. */
import { commandName } from '../../base/commands.mjs';
import { standbyOf } from '../status/standby.js';
import { byAction } from './changes.js';
import { containers, count } from './format.js';
import type { Procedure } from './procedure.js';
import type { Facts, ReviewInput } from './situation.js';

type Role = 'new' | 'following' | 'demoted';

/** Undefined for a cluster that accepts writes, or is not known not to. */
export function passiveRole(
  { situation, standbyOf: declared }: Pick<ReviewInput, 'situation' | 'standbyOf'>,
  { first }: Pick<Facts, 'first'>,
): Role | undefined {
  const role = situation.kind === 'live' ? standbyOf(situation.view)?.role : undefined;
  if (role !== undefined) return role === 'demoted' ? role : 'following';
  return first && declared !== undefined ? 'new' : undefined;
}

export function passiveVerdict({ prefix, changes, standbyOf: declared }: ReviewInput, role: Role): string {
  const delay = declared?.delay === undefined ? '' : `, ${declared.delay} behind`;
  if (role === 'new')
    return `creates cluster ${prefix} with ${count(changes.declared.length, 'server')}, as a standby of cluster ${declared?.cluster ?? ''}${delay}.`;
  if (role === 'demoted') return `changes the demoted cluster ${prefix}, which accepts no writes before or after.`;
  return `changes the standby cluster ${prefix}${delay}; its source is not touched.`;
}

export function passiveProcedure({ changes }: ReviewInput, role: Role): Procedure {
  const { added, removed, replaced, restored } = byAction(changes.nodes);
  const fresh = role === 'demoted' ? 'without data' : 'from a backup of the source';
  const steps = [
    [removed, 'removed'],
    [replaced, role === 'following' ? 'replaced, one at a time' : 'replaced'],
    [restored, 'recreated'],
    [added, `new, ${fresh}`],
  ] as const;
  return {
    atOnce: role === 'following' ? Math.max(removed.length, Math.min(replaced.length, 1)) : 0,
    steps: steps.flatMap(([nodes, what]) => (nodes.length === 0 ? [] : [`${containers(nodes)}: ${what}`])),
    leadership: 'There is none before a promotion. The table shows the group that a promotion would form.',
    leadershipMoves: 'no',
    writes: 'The cluster accepts none.',
    longestWait: 0,
    interrupts: false,
  };
}

export function standbyRemarks(input: ReviewInput, facts: Facts): string[] {
  const { standbyOf: declared, situation, changes } = input;
  const role = passiveRole(input, facts);
  if (declared === undefined) return [];
  const follow = commandName('follow');
  if (role === 'demoted')
    return [`It stays demoted until ${follow} makes it a standby of cluster ${declared.cluster}.`];
  if (role !== undefined) {
    const waiting =
      'Its roles and passwords are those of the source. Poolers, exporter, backups, roles and databases take effect at the promotion.';
    return changes.any ? [waiting] : [];
  }
  if (facts.primary === undefined || situation.kind !== 'live')
    return ['If this is a standby cluster, it has no leader and no writes, whatever is said of them here.'];
  return [
    `standbyOf does nothing, because the cluster accepts writes. ${follow} would replace its data with that of cluster ${declared.cluster}, which is Dangerous unless it was demoted.`,
  ];
}
