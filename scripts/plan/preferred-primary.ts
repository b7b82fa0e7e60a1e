/** What the review says of `preferredPrimary`: the switchover that ends a deploy. Pure. */
import { commandName } from '../../base/commands.mjs';
import { findNode } from '../access/view.js';
import { isTouched } from './changes.js';
import { gaps, partition, type Procedure } from './procedure.js';
import { declaredVoters } from './report-replicas.js';
import { finding, type Facts, type Finding, type ReviewInput } from './situation.js';
import { upgradeOf } from './upgrade.js';

/** The servers that may have to hand over to a preferred one at the end of the deploy. */
export function formerPrimaries(input: ReviewInput, facts: Facts): number[] {
  const { preferred = [], changes } = input;
  if (preferred.length === 0 || !changes.hooks.prefers || isPaused(input, facts)) return [];
  return lastLeaders(input, facts).filter((id) => !preferred.includes(id));
}

/** Those that may lead when the work on the servers is done. */
function lastLeaders(input: ReviewInput, facts: Facts): readonly number[] {
  const { first, primary, voters } = facts;
  const { nodes } = input.changes;
  const declared = declaredVoters(input.changes, { voters });
  if (first || upgradeOf(input) !== undefined) return declared.slice(0, 1);
  const staying = declared.filter((id) => voters.includes(id));
  if (primary === undefined) return staying;
  if (!nodes.some((node) => node.id === primary.id && isTouched(node))) return [primary.id];
  const { primaryFirst, lowersLater, restarted } = partition(input.changes, facts);
  // new servers join after the roll, and before the restarts
  const candidates = lowersLater || restarted.some(({ id }) => id === primary.id) ? declared : staying;
  // the leader restarts in place then, and any server may take over
  if (primaryFirst || lowersLater) return candidates;
  const others = candidates.filter((id) => id !== primary.id);
  return others.length === 0 ? [primary.id] : others;
}

export function isPaused({ situation }: ReviewInput, { primary }: Facts): boolean {
  const raft = situation.kind === 'live' && primary ? findNode(situation.view, primary.id)?.raft : undefined;
  return raft?.available === true && !raft.failoverEnabled;
}

function preferredNames({ preferred = [], changes }: ReviewInput): string {
  const nodes = changes.nodes.filter(({ id }) => preferred.includes(id));
  return nodes.map(({ container }) => container).join(' or ');
}

export function withPreferredPrimary(procedure: Procedure, input: ReviewInput, facts: Facts): Procedure {
  const former = formerPrimaries(input, facts);
  if (former.length === 0) return procedure;
  const names = preferredNames(input);
  const isNeeded = former.length === lastLeaders(input, facts).length;
  const isCertain = isNeeded && input.preferred?.some((id) => !facts.unhealthy.includes(id)) === true;
  const condition = isNeeded ? 'if it is healthy' : 'if it is healthy and does not lead by then';
  const steps = [...procedure.steps, `${names} (preferred): takes over by a switchover, ${condition}`];
  if (facts.first) return { ...procedure, steps, leadership: `${procedure.leadership} ${names} leads in the end.` };
  const { words, longest } = declaredVoters(input.changes, facts).length === 2 ? gaps.switchoverOfTwo : gaps.switchover;
  const { leadershipMoves, longestWait, writes } = procedure;
  const isOnly = leadershipMoves === 'no';
  const now = facts.primary === undefined ? '' : `${facts.primary.container} leads. `;
  const way = !isOnly ? 'moves during the deploy, and ends at' : isCertain ? 'moves to' : 'ends at';
  const wait = `When the preferred primary takes over, writes wait: ${words}; sessions end, clients connect again.`;
  return {
    ...procedure,
    atOnce: Math.max(procedure.atOnce, 1),
    steps,
    leadership: `${now}Leadership ${way} the preferred primary, ${names}, if that is healthy.`,
    leadershipMoves: isCertain ? 'yes' : isOnly ? 'perhaps' : leadershipMoves,
    ...(!isOnly && { movesAgain: true }),
    writes: longestWait === 0 ? wait : `${writes} ${wait}`,
    longestWait: longestWait === null ? null : Math.max(longestWait, longest),
  };
}

/** For the headline. */
export function placementClauses({ changes: { placement } }: ReviewInput): string[] {
  const { preferredPrimary, zones } = placement;
  const to = preferredPrimary?.to;
  const preference = to === undefined ? 'ends the preference for a primary' : `prefers ${described(to)} as the primary`;
  return [...(preferredPrimary === undefined ? [] : [preference]), ...(zones ? ['changes the zones'] : [])];
}

function described(preferredPrimary: string): string {
  return /^\d/.test(preferredPrimary) ? `server ${preferredPrimary}` : `zone ${preferredPrimary}`;
}

/** Automatic switchovers are new to the clients, so the deploy that turns them on is Careful. */
export function preferenceWarnings({ changes }: ReviewInput, facts: Facts): Finding[] {
  const { from, to } = changes.placement.preferredPrimary ?? {};
  // fewer than three servers have no return
  if (facts.first || from !== undefined || to === undefined || declaredVoters(changes, facts).length < 3) return [];
  return [finding(`After each failover, leadership returns to ${described(to)} by itself. That ends open sessions.`)];
}

export function preferenceRemarks(input: ReviewInput, facts: Facts): string[] {
  const { preferred, changes } = input;
  const { primary } = facts;
  if (preferred?.length === 0) return ['preferredPrimary names only machines that go, so it does nothing.'];
  if (preferred === undefined || primary === undefined) return [];
  if (isPaused(input, facts)) return ['Failover is paused, so preferredPrimary does nothing.'];
  if (changes.hooks.prefers || preferred.includes(primary.id)) return [];
  const other = `${primary.container} leads, although ${preferredNames(input)} is preferred.`;
  return [
    `${other} Terraform leaves it so, but ${commandName('start')} and the command deploy of a standalone cluster end with a switchover, which empties unlogged tables.`,
  ];
}
