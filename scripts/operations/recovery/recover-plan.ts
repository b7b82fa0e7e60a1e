/** Chooses the server from which a cluster without a majority is recovered. When in doubt, it stops. Pure. */
import { withoutLost } from '../../../cluster/hosts.js';
import { commandName } from '../../../base/commands.mjs';
import { majority } from '../../../cluster/quorum.js';
import { dockerAt } from '../../access/docker-errors.js';
import type { MachineView } from '../../access/view.js';
import { hasLostState } from '../../status/health.js';
import { lostAdvice } from '../../status/machine-advice.js';
import type { NodeState } from '../../access/node-state.js';

/** How far a server's data goes, as `pgraft-node position` says (safety.md R1). */
export interface Position {
  /** incomplete: has not caught up after a rewind or clone; doubtful: may be half-written, must not be started. */
  readonly data: 'whole' | 'incomplete' | 'doubtful' | 'none';
  /** Term of the last promotion in its history. */
  readonly term: number;
  readonly lsn: string;
  /** An incomplete standby's last known position before its rewind or clone (R3). That data is gone. */
  readonly lastKnown?: { readonly term: number; readonly lsn: string } | undefined;
  /** The highest term in its Raft state or its promotion history. */
  readonly raftTerm: number;
}

export interface Surveyed {
  readonly id: number;
  readonly name: string;
  readonly container: string;
  /** Docker's container status, `missing` or `unreachable`. */
  readonly status: string;
  /** Its volume, if there is one. */
  readonly volume?: string | undefined;
  /** Undefined when the server is down or does not answer. */
  readonly found: { readonly state: NodeState; readonly position: Position } | undefined;
}

export interface Leader {
  readonly id: number;
  /** It is the primary, and accepts commits. */
  readonly writable: boolean;
}

export interface Survey {
  readonly voters: readonly number[];
  /** The current members, including learners; empty when no server reports them. */
  readonly members: readonly number[];
  readonly leader: Leader | undefined;
  /** The survey waited for an intact majority to elect a leader, or for the only voter to become the primary. */
  readonly waited: boolean;
  readonly servers: readonly Surveyed[];
  /** @default - the cluster runs on the local engine */
  readonly machines?: readonly MachineView[];
  /** The container of a leader that is followed, and whose machine cannot be asked. @default - there is none */
  readonly followed?: string | undefined;
  /** Cause and fix for each machine that lacks its disk, which may have the newest data. @default - none is known */
  readonly missingDisks?: readonly string[];
}

export type RecoverPlan =
  /** Nothing may be done: `reason` has the cause and the fix. */
  | { readonly kind: 'stop'; readonly reason: string }
  /** The chosen server already leads the new group. An earlier run stopped before it had added the others. */
  | { readonly kind: 'add'; readonly chosen: Surveyed; readonly others: readonly Surveyed[] }
  | {
      readonly kind: 'recover';
      readonly chosen: Surveyed;
      /** The other running servers. They forget the old group and are added to the new one. */
      readonly others: readonly Surveyed[];
      /** A server that leads its own group but never becomes the primary. It forgets its group first. */
      readonly stuck: Surveyed | undefined;
      /** The highest term of the old group. The new group starts above it. */
      readonly term: number;
    };

/** @param given the server that the user named, if any */
export function planRecovery(survey: Survey, given: Surveyed | undefined): RecoverPlan {
  const { voters, leader, waited, servers } = survey;
  const leading = servers.find(({ id }) => id === leader?.id);
  const stuck = isStuck(survey) ? leading : undefined;
  // if the user names the stuck leader, keep its group: starting over with the same data would not help
  if (leader !== undefined && (stuck === undefined || stuck === given)) return planAdding(survey, leader, given);
  const obstacle = obstacleOf(survey);
  if (obstacle !== undefined) return stop(obstacle);
  const whole = intactVoters({ voters, servers });
  if (whole.length >= majority(voters.length) && !waited) {
    return stop(
      `${list(whole)} have their data and their Raft state, and are a majority of the ${voters.length} voters: ` +
        `they elect a leader by themselves; if they do not, ${commandName('logs')} tells why`,
    );
  }
  const newest = newestOf(servers);
  if (newest.length === 0) return stop('no server has complete data: restore a backup; nothing was changed');
  // a stuck leader may never serve, so the next newest server is allowed too
  const next = stuck === undefined ? [] : newestOf(servers.filter((server) => server !== stuck));
  if (given === undefined || ![...newest, ...next].includes(given)) {
    return stop(choice(given, { newest, stuck, next, servers }));
  }
  const others = servers.filter((server) => server !== given && server.found !== undefined && !isSuperseded(server));
  const term = Math.max(0, ...servers.map(({ found }) => found?.position.raftTerm ?? 0));
  return { kind: 'recover', chosen: given, others, stuck, term };
}

/** Whether the only voter leads, but has not become the primary in time. */
function isStuck({ voters, leader, waited }: Survey): boolean {
  return leader !== undefined && isAlone(voters, leader) && !leader.writable && waited;
}

/** Whether `leader` is the only voter. */
export function isAlone(voters: readonly number[], leader: Leader): boolean {
  return voters.length === 1 && voters[0] === leader.id;
}

/** A group with a leader needs no recovery, but waiting non-members can be added to it. */
function planAdding(survey: Survey, { id, writable }: Leader, given: Surveyed | undefined): RecoverPlan {
  const { members, servers } = survey;
  const chosen = servers.find((server) => server.id === id);
  const others = servers.filter(
    (server) => members.length > 0 && !members.includes(server.id) && server.found !== undefined && isWaiting(server),
  );
  if (chosen === undefined || others.length === 0) {
    const name = chosen?.container ?? `node ${id}`;
    if (isStuck(survey))
      return stop(`${name} leads alone, and does not become the primary: ${commandName('logs')} tells why`);
    const does = writable ? 'accepts writes' : 'leads';
    return stop(
      `${name} ${does}: the cluster repairs lost servers by itself, see ${commandName('status')}; nothing was changed`,
    );
  }
  if (given === chosen) return { kind: 'add', chosen, others };
  return stop(
    `${chosen.container} leads, and ${list(others)} ${others.length === 1 ? 'waits' : 'wait'} to be added to its group; nothing was ` +
      `changed. To add: ${commandName('recover', chosen.name)}`,
  );
}

const isWaiting = (server: Surveyed) =>
  server.found !== undefined && hasLostState(server.found.state) && !isSuperseded(server);

/** An earlier recovery replaced its group. Only an operator gives up its data (R38). */
const isSuperseded = ({ found }: Pick<Surveyed, 'found'>) => found?.state.superseded === 'yes';

/** The error, with its fix, when a server that we could not inspect may have the newest data. */
function obstacleOf({ servers, machines = [], followed }: Survey): string | undefined {
  if (followed !== undefined) {
    return (
      `${followed} cannot be asked from here, but other servers follow it, so it may accept writes; nothing was changed. ` +
      'Repair the connection from here to its machine, or shut that machine down'
    );
  }
  const unseen = unseenObstacle(servers, machines);
  if (unseen !== undefined) return unseen;
  const dockerFor = ({ id }: Surveyed) => dockerAt(machines.find((machine) => machine.id === id));
  const down = servers.filter(({ status }) => !['running', 'missing', 'unreachable'].includes(status));
  if (down.length > 0) {
    return (
      `${list(down)} ${down.length === 1 ? 'is' : 'are'} down, and might complete a majority or have the newest data: start ` +
      `${down.length === 1 ? 'it' : 'them'} first (${commandName('start')}); ` +
      `if a container cannot be started any more, these commands recreate it and keep its ` +
      `data: ${down.map((server) => `${dockerFor(server)} rm ${server.container}`).join(' && ')} && ${commandName('start')}`
    );
  }
  const bare = servers.filter(({ status, volume }) => status === 'missing' && volume !== undefined);
  if (bare.length > 0) {
    const removals = [...new Set(bare.map(dockerFor))].map((docker) => {
      const volumes = bare.filter((server) => dockerFor(server) === docker).map(({ volume }) => volume ?? '');
      return `${docker} volume rm ${volumes.join(' ')}`;
    });
    return (
      `the container of ${list(bare)} is gone, but its volume still exists and might have the newest data: ${commandName('start')} recreates the container; ` +
      `to delete that data for good instead, run: ${removals.join(' && ')} (with protectData, remove the container that holds it first)`
    );
  }
  const silent = servers.filter(({ status, found }) => status === 'running' && found === undefined);
  if (silent.length === 0) return undefined;
  return `${list(silent)} cannot be asked how far its data goes; see ${commandName('logs')}, then run this again`;
}

/** Machines that do not answer us may be a majority that serves clients. Only the operator can say that they are lost. */
function unseenObstacle(servers: readonly Surveyed[], machines: readonly MachineView[]): string | undefined {
  const silent = withoutLost(machines).filter(({ problem }) => problem !== undefined);
  if (silent.length > 0) {
    const lines = [
      'nothing was changed: a machine that does not answer may still serve clients, or have the newest data',
      ...silent.flatMap(({ problem }) => problem ?? []),
      lostAdvice(
        machines,
        silent.map(({ id }) => id),
      ),
    ];
    return lines.join('\n       ');
  }
  const unknown = servers.filter(
    ({ id, status }) => status === 'unreachable' && !machines.some((one) => one.id === id),
  );
  if (unknown.length === 0) return undefined;
  return `the setting hosts has no machine for the member ${list(unknown)}; add its line again, with state: 'lost' if the machine is gone for good`;
}

/** The running voters that have both their data and their Raft state. */
export function intactVoters({ voters, servers }: Pick<Survey, 'voters' | 'servers'>): Surveyed[] {
  return servers.filter(({ id, found }) => voters.includes(id) && found !== undefined && isIntact(found));
}

/** One line for each server. */
export function describeSurvey({ servers }: Survey): string[] {
  const width = Math.max(0, ...servers.map(({ container }) => container.length));
  const newest = newestOf(servers);
  return servers.map((server) => {
    const mark = newest.includes(server) ? ' (newest)' : '';
    return `${server.container.padEnd(width)} : ${describe(server)}${mark}`;
  });
}

function describe({ status, found }: Surveyed): string {
  if (found === undefined) return status === 'running' ? 'does not say how far its data goes' : status;
  const { state, position } = found;
  if (position.data === 'none') return 'no data';
  const ofState = hasLostState(state) ? 'Raft state lost' : 'Raft state intact';
  const raft = isSuperseded({ found }) ? 'left behind by an earlier recovery' : ofState;
  if (position.data === 'doubtful') return `data that must not be started, ${raft}`;
  const words = `data up to ${position.lsn} after the promotion of term ${position.term}`;
  if (position.data === 'whole') return `${words}, ${raft}`;
  return `${words}, not complete yet${lastKnownText(position)}, ${raft}`;
}

function lastKnownText({ lastKnown }: Position): string {
  return lastKnown === undefined
    ? ''
    : ` (before it was rewound or cloned it had data up to ${lastKnown.lsn} after the promotion of term ${lastKnown.term})`;
}

/** An incomplete standby votes too, and its last known position counts (R3). */
function isIntact({ state, position }: NonNullable<Surveyed['found']>): boolean {
  return ['whole', 'incomplete'].includes(position.data) && state.raft === 'present' && !hasLostState(state);
}

/**
 * The servers with the newest data, by the term of the last promotion and then by LSN (R1). An incomplete standby may
 * lack acknowledged WAL or never reach consistency alone, so it counts only if no server has complete data. The terms
 * of a superseded server are those of another group, so it counts only if no other server has data.
 */
function newestOf(servers: readonly Surveyed[]): Surveyed[] {
  const withData = servers.filter(({ found }) => found !== undefined && found.position.lsn !== '');
  const known = withData.every(isSuperseded) ? withData : withData.filter((server) => !isSuperseded(server));
  const whole = known.filter(({ found }) => found?.position.data === 'whole');
  const usable = whole.length > 0 ? whole : known.filter(isIncomplete);
  return usable.filter((one) => usable.every((other) => compare(one, other) >= 0));
}

export const isIncomplete = ({ found }: Surveyed): boolean => found?.position.data === 'incomplete';

function compare({ found: a }: Surveyed, { found: b }: Surveyed): number {
  if (a === undefined || b === undefined) return 0;
  if (a.position.term !== b.position.term) return a.position.term - b.position.term;
  const [left, right] = [lsnNumber(a.position.lsn), lsnNumber(b.position.lsn)];
  return left === right ? 0 : left > right ? 1 : -1;
}

function lsnNumber(lsn: string): bigint {
  const [high = '0', low = '0'] = lsn.split('/');
  return (BigInt(`0x${high}`) << 32n) + BigInt(`0x${low}`);
}

interface Choice {
  readonly newest: readonly Surveyed[];
  readonly stuck: Surveyed | undefined;
  /** The newest servers apart from the stuck leader. */
  readonly next: readonly Surveyed[];
  readonly servers: readonly Surveyed[];
}

function choice(given: Surveyed | undefined, { newest, stuck, next, servers }: Choice): string {
  const names = namesOf(newest);
  const command = commandName('recover', newest[0]?.name ?? '');
  const rest = `${lastKnownPositions(servers)}${stuckLeaderText(stuck, next)}`;
  if (given === undefined) {
    const whole = newest.some(isIncomplete) ? 'No server has complete data. ' : '';
    return (
      `nothing was changed. ${whole}The newest data is that of ${names}; ` +
      `a recovery loses any writes that only the lost servers had, even acknowledged ones${rest}. ` +
      `To recover from it: ${command}`
    );
  }
  if (isIncomplete(given) && !newest.some(isIncomplete)) {
    return `the data of ${given.name} was rewound or cloned, and is not complete yet${rest}; ${names} has complete data: run ${command}`;
  }
  return `${given.name} does not have the newest data, but ${names} does: recovering from ${given.name} could lose acknowledged writes${rest}; run ${command}`;
}

/** The last known positions of incomplete standbys. That data is gone, and may have been acknowledged. */
function lastKnownPositions(servers: readonly Surveyed[]): string {
  return servers
    .flatMap(({ name, found }) =>
      found?.position.lastKnown === undefined ? [] : [`; ${name}${lastKnownText(found.position)}`],
    )
    .join('');
}

function stuckLeaderText(stuck: Surveyed | undefined, next: readonly Surveyed[]): string {
  if (stuck === undefined || next.length === 0) return '';
  return `; ${stuck.name} leads a group of its own and does not become its primary: the next newest data is that of ${namesOf(next)}`;
}

const namesOf = (servers: readonly Surveyed[]) => servers.map(({ name }) => name).join(' or ');
const stop = (reason: string): RecoverPlan => ({ kind: 'stop', reason });
const list = (servers: readonly Surveyed[]) => servers.map(({ container }) => container).join(', ');
