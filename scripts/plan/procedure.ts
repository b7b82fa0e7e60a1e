/** Predicts a deploy's steps, their order, whether leadership moves and how long writes wait. Pure. */
import { limitChanges } from '../../cluster/settings/postgres.js';
import { toleratedFailures } from '../../cluster/quorum.js';
import { rollOrder, type RollRules } from '../../cluster/roll-order.js';
import { settingChanges } from './causes.js';
import { byAction, type ClusterChanges, type NodeChange, type NodesByAction } from './changes.js';
import { getsVote } from './report-replicas.js';
import type { Facts } from './situation.js';
import { containers } from './format.js';

export interface Procedure {
  /** The most servers that are out of service at the same time during the deploy. */
  readonly atOnce: number;
  /** In execution order, although steps of different kinds may swap. */
  readonly steps: readonly string[];
  readonly leadership: string;
  readonly leadershipMoves: 'no' | 'yes' | 'perhaps';
  /** It may then move a second time, to the preferred primary. @default false */
  readonly movesAgain?: true;
  readonly writes: string;
  /** The upper end of the typical wait for a write, in milliseconds; null if there is no estimate. */
  readonly longestWait: number | null;
  /** Writes stop for longer than a switchover takes. */
  readonly interrupts: boolean;
}

/** Typical write gaps on a fast network, which promise nothing; see docs/reference/performance.md. */
export const gaps = {
  switchover: { words: 'typically less than 0.4 s', longest: 400 },
  standby: { words: 'typically less than 0.2 s', longest: 200 },
  // With two servers, neither can be promoted without the other.
  switchoverOfTwo: { words: 'a second or so, until the old primary is back as a standby', longest: 2_000 },
};
/** The time from `docker stop` until a server streams again, on this project's test machines. */
const restartTime = 'some seconds (the checkpoint, the new container, the rejoin)';

export function procedureOf(changes: ClusterChanges, facts: Facts): Procedure {
  const parts = partition(changes, facts);
  const { first } = facts;
  // clients notice no difference between the two
  const cycled = { ...parts, replaced: [...parts.replaced, ...parts.restarted] };
  // no write waits for a report replica
  const votes = (node: NodeChange) => facts.voters.includes(node.id) || !(node.reportReplica ?? getsVote(node));
  const voting = { ...cycled, replaced: cycled.replaced.filter(votes), removed: cycled.removed.filter(votes) };
  // new servers join after the roll, and before the restarts
  const joined = parts.replaced.length === 0 && parts.restarted.length > 0 ? parts.added.filter(votes) : [];
  const meanwhile = { ...facts, voters: [...new Set([...facts.voters, ...joined.map(({ id }) => id)])] };
  return {
    atOnce: first ? 0 : maxUnavailable(cycled, facts),
    steps: first ? firstSteps(changes) : stepsOf(parts, changes, facts),
    ...leadershipOf(voting, meanwhile),
    ...writesOf(voting, meanwhile),
  };
}

export interface Parts extends NodesByAction {
  /** A limit such as max_connections is lowered, so the primary is replaced first. */
  readonly primaryFirst: boolean;
  /** Such a limit is lowered on released servers: they are replaced in the usual order, and then all restart. */
  readonly lowersLater: boolean;
}

export function partition({ nodes }: ClusterChanges, { lowersAfterRoll }: Facts): Parts {
  const lowers = limitChanges(settingChanges(nodes.flatMap(({ causes }) => causes))).primaryFirst;
  const lowersLater = lowers && lowersAfterRoll === true;
  return { ...byAction(nodes), primaryFirst: lowers && !lowersLater, lowersLater };
}

/** Includes servers that are already out of service. */
function maxUnavailable({ removed, replaced, restored }: Parts, { unhealthy }: Facts): number {
  if (removed.length + replaced.length + restored.length === 0) return 0;
  return Math.max(1, restored.length, unhealthy.length);
}

function firstSteps({ nodes }: ClusterChanges): string[] {
  const declared = nodes.filter(({ action }) => action !== 'removed');
  if (declared[0] === undefined) return [];
  return [
    `${containers(declared)}: all at once; then they become one cluster, which ${declared[0].container} leads at first`,
  ];
}

function stepsOf(
  parts: Parts,
  { image, imageRepository, reloads }: ClusterChanges,
  { primary, unhealthy }: Facts,
): string[] {
  const { added, replaced, updated, restored, restarted, primaryFirst, lowersLater } = parts;
  const lost = parts.removed.filter(({ abandoned }) => abandoned === true);
  const removed = parts.removed.filter((node) => !lost.includes(node));
  const steps: string[] = [];
  const made =
    imageRepository === undefined ? 'built' : `pulled from ${imageRepository}, or built and pushed if it is not there`;
  if (image !== undefined) steps.push(`the image ${image} is ${made}; if that fails, nothing else is changed`);
  if (restored.length > 0)
    steps.push(
      `${containers(restored)}: recreated${restored.length > 1 ? ', all at once' : ''}, and waited for until healthy`,
    );
  if (lost.length > 0) steps.push(`${containers(lost)}: removed from the Raft group, and forgotten by Terraform`);
  if (removed.length > 0) {
    const leads = removed.some(({ id }) => id === primary?.id);
    const transfer = leads ? '; the leader transfers leadership first' : '';
    steps.push(
      removed.length === 1
        ? `${containers(removed)}: ${leads ? 'transfers leadership, and ' : ''}leaves the Raft group; then its container and volume are removed`
        : `${containers(removed)}: each leaves the Raft group, one after another${transfer}; then its container and volume are removed`,
    );
  }
  const rules = { primary: primary?.id, primaryFirst };
  const [idle, ...serving] = rollOrder(replaced, ({ id }) => !unhealthy.includes(id), rules);
  steps.push(...idleSteps(idle, replaced.length), ...rollSteps(serving, rules));
  if (updated.length > 0) steps.push(`${containers(updated)}: changed in place, without a restart`);
  if (added.length > 0)
    steps.push(`${containers(added)}: made, then added one by one, each once it has copied the data`);
  if (reloads.length > 0) steps.push('every server reloads its settings; no container is touched for that');
  if (lowersLater) steps.push('every server is restarted for the lowered limit, one at a time, whichever leads first');
  if (restarted.length > 0) steps.push(`${containers(restarted)}: restarted, one at a time, for settings that need it`);
  return steps;
}

function idleSteps(idle: readonly NodeChange[], all: number): string[] {
  if (idle.length === 0) return [];
  const how = idle.length === all ? 'replaced' : 'replaced first';
  const turns = idle.length === 1 ? '' : ', one at a time';
  return [`${containers(idle)}: ${how}${turns}; no clients are served there now`];
}

function rollSteps(order: readonly (readonly NodeChange[])[], { primary, primaryFirst }: RollRules): string[] {
  const groups = order.filter(({ length }) => length > 0);
  const alone = groups.length === 1;
  const healthy = 'one at a time, each healthy before the next';
  return groups.map((group) => {
    if (group[0]?.id === primary) {
      const how = primaryFirst
        ? 'replaced first, and promoted again, since a standby must not have lower limits than the primary'
        : `replaced${alone ? '' : ' last, after it has transferred leadership'}`;
      return `${containers(group)} (leads): ${how}`;
    }
    if (!alone && group.length === 1) return `${containers(group)}: replaced, and healthy before the next`;
    const unknown = primary === undefined && group.length > 1;
    return `${containers(group)}: replaced, ${healthy}${unknown ? `, whichever leads ${primaryFirst ? 'first' : 'last'}` : ''}`;
  });
}

function leadershipOf(
  parts: Parts,
  { first, primary, voters, up }: Facts,
): Pick<Procedure, 'leadership' | 'leadershipMoves'> {
  if (first) return { leadership: 'There is no leader yet.', leadershipMoves: 'no' };
  const going = [...parts.removed, ...parts.replaced];
  const now =
    primary === undefined
      ? up === undefined
        ? 'It is not known who leads.'
        : 'No server leads now.'
      : `${primary.container} leads.`;
  if (up !== undefined && primary === undefined) {
    const comes = going.length + parts.restored.length > 0 && !isMajorityLost(parts, voters);
    return {
      leadership: comes ? `${now} One is elected when a majority is back.` : now,
      leadershipMoves: comes ? 'perhaps' : 'no',
    };
  }
  if (going.length === 0) return { leadership: `${now} Leadership does not move.`, leadershipMoves: 'no' };
  if (voters.length === 1)
    return {
      leadership: `${now} No other server can take over; it is promoted again when it is back.`,
      leadershipMoves: 'no',
    };
  const leaves = parts.removed.some(({ id }) => id === primary?.id);
  // failover is paused only for that restart, and Terraform decides whether the others leave before it
  if (!leaves && parts.replaced.length > 0 && (parts.primaryFirst || staying(parts, voters) === 1)) {
    return {
      leadership: `${now} The server that leads restarts, and is usually promoted again; another one may take over.`,
      leadershipMoves: 'perhaps',
    };
  }
  const certain =
    primary !== undefined
      ? going.some(({ id }) => id === primary.id)
      : voters.every((id) => going.some((node) => node.id === id));
  if (certain)
    return {
      leadership: `${now} Leadership moves once, to a server that is healthy and stays.`,
      leadershipMoves: 'yes',
    };
  if (primary !== undefined) return { leadership: `${now} Leadership does not move.`, leadershipMoves: 'no' };
  return {
    leadership: `${now} If it is ${going.map(({ container }) => container).join(' or ')}, leadership moves once.`,
    leadershipMoves: 'perhaps',
  };
}

/** How many voters the deploy does not remove. */
function staying({ removed }: Parts, voters: readonly number[]): number {
  return voters.filter((id) => !removed.some((node) => node.id === id)).length;
}

/** Too many voters lost their data to elect a leader. */
function isMajorityLost({ restored }: Parts, voters: readonly number[]): boolean {
  const lost = restored.filter(({ id, data }) => data === 'lost' && voters.includes(id));
  return lost.length > toleratedFailures(voters.length);
}

type Writes = Pick<Procedure, 'writes' | 'longestWait' | 'interrupts'>;

function writesOf(parts: Parts, { first, voters, primary, up }: Facts): Writes {
  const going = [...parts.removed, ...parts.replaced];
  if (first) return unpromised('There is nothing to interrupt.');
  if (up !== undefined && primary === undefined) return unpromised('No server accepts writes now.');
  if (going.length === 0) return undisturbed;
  const left = staying(parts, voters);
  if (parts.replaced.length > 0 && left < 3) return interrupted(smallGap(left, parts));
  if (parts.primaryFirst || parts.lowersLater) {
    const times = parts.lowersLater ? 'twice, when leadership moves and' : 'once,';
    return interrupted(
      `Writes wait ${times} while the server that leads restarts: ${restartTime}. ${standbyGap(parts)}`.trim(),
    );
  }
  const standby = standbyGap(parts);
  const leads = primary === undefined || going.some(({ id }) => id === primary.id);
  if (!leads && standby === '') return undisturbed;
  if (!leads) return { writes: standby, longestWait: gaps.standby.longest, interrupts: false };
  // Terraform may remove the leader last, when the only other voter is the one that stays
  const { words, longest } = left < 2 ? gaps.switchoverOfTwo : gaps.switchover;
  const when =
    primary === undefined ? 'If leadership moves, writes wait once' : 'Writes wait once, when leadership moves';
  return {
    writes: `${when}: ${words}; sessions there end, clients connect again. ${standby}`.trim(),
    longestWait: longest,
    interrupts: false,
  };
}

const undisturbed: Writes = { writes: 'No write has to wait.', longestWait: 0, interrupts: false };
const unpromised = (writes: string): Writes => ({ writes, longestWait: null, interrupts: false });
const interrupted = (writes: string): Writes => ({ writes, longestWait: null, interrupts: true });

function standbyGap({ replaced }: Parts): string {
  return replaced.length === 0 ? '' : `When a standby stops, a commit may wait: ${gaps.standby.words}.`;
}

function smallGap(voters: number, { replaced }: Parts): string {
  if (voters === 1) return `Writes and reads stop while the only server is replaced: ${restartTime}.`;
  const times = replaced.length === 1 ? 'once' : 'twice';
  return `Of two servers both are needed to confirm a commit: writes stop ${times}, each time for ${restartTime}.`;
}
