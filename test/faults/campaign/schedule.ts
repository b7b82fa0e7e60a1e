/** What happens in each round of a campaign: a function of the seed alone, so that the seed replays it. Pure. */
import fc from 'fast-check';
import { describeStrike, type Strike } from '../bulk/schedule.js';
import type { Loss } from '../verbs/losses.js';
import type { ProcessName } from '../verbs/processes.js';
import { roundArbitrary } from './mixes.js';
import type { Overflow } from './oversized.js';

/** A fault of one server; `victim` is an index into the round's victims. */
export type Step = Victimized & Timed;

/** One of the verbs, and what it needs beyond its server. */
export type Act =
  | { readonly verb: 'kill' | 'stop' | 'restart' | 'pause' | 'disconnect' | 'fillDisk' | 'switchover' }
  | { readonly verb: 'blockPostgres' | 'blockRaft' | 'loseLargePackets' | 'pauseReplay' }
  | { readonly verb: 'loseSomePackets'; readonly percent: number }
  | { readonly verb: 'killProcess' | 'stopProcess'; readonly process: ProcessName }
  | {
      readonly verb: 'partition';
      readonly direction: 'to' | 'from' | 'to and from';
      readonly peer: number | undefined;
    }
  /** Removed from the membership, and added again; `asked` is the position of whom the removal is asked of. */
  | { readonly verb: 'removeAndAdd'; readonly asked: number };

interface Victimized {
  readonly victim: number;
  readonly act: Act;
}

interface Timed {
  /** Milliseconds after the round's burst, or after its loss was healed, and until it is healed. */
  readonly at: number;
  readonly lasts: number;
}

export type SideLoadName =
  'bulk writes' | 'reports' | 'stopped readers' | 'base backups' | 'session tables' | 'checkpoints' | 'Raft entries';

export type OccasionName = 'a clone' | 'a rewind' | 'a roll' | 'a removal' | 'an addition';

/**
 * Which faults are drawn: every kind, mostly those that depose the primary, power cuts alone, or the last two in turn. With `hosts`
 * the servers are on test hosts, and most faults are of their network and their power. `taken-back` has only the rounds
 * of that name, which need five servers, `volleys` only volleys, and `full-disks` only writes that do not fit.
 */
export type Mix = 'all' | 'failovers' | 'power' | 'old-age' | 'hosts' | 'taken-back' | 'volleys' | 'full-disks';

/** What is written before the faults of a round. */
export interface Burst {
  /** Of WAL, about. */
  readonly megabytes: number;
  readonly rows: 'narrow' | 'wide';
  /** Of the Raft log. */
  readonly entries: number;
  readonly checkpoint: boolean;
}

export interface Cut extends Timed {
  /** An operation on the server at position `subject`; `at` counts from its begin. */
  readonly aim: { readonly during: OccasionName; readonly subject: number } | undefined;
}

/** One fault of a volley. A cut loses the primary's packets to the other servers, and its clients still reach it. */
export interface Blow {
  readonly verb: 'switchover' | 'kill' | 'cut';
  /** Of WAL that is written before it. */
  readonly megabytes: number;
  readonly lasts: number;
}

export interface Round {
  readonly number: number;
  /** Servers of the cluster. */
  readonly nodes: number;
  /** What other clients do beside those whose writes are judged. */
  readonly loads: readonly SideLoadName[];
  readonly burst: Burst;
  /** A standby whose replay is paused from before the burst until `lasts` milliseconds after it. */
  readonly lag: { readonly position: number; readonly lasts: number } | undefined;
  /** Who breaks, by position: 0 is the primary as the round begins, 1 the first of the others, and so on. */
  readonly victims: readonly number[];
  readonly steps: readonly Step[];
  /** Before the steps, what the only victim loses for good: it is no whole server until the others have added it anew. */
  readonly loss: (Timed & { readonly what: Loss }) | undefined;
  /** Beside the steps, the victims reach only each other. */
  readonly split: Timed | undefined;
  /** Milliseconds for which all cores are saturated from the round's begin; 0 for not. */
  readonly saturated: number;
  /** Instead of steps, something that breaks every server; they start in the order of `victims`. */
  readonly all: 'kill' | 'stop' | 'pause' | 'disconnect' | undefined;
  /** Instead of steps, the victims lose their power. They may be a majority. */
  readonly cut: Cut | undefined;
  /** Instead of steps, kills in quick succession, of whoever is the primary then. */
  readonly strikes: readonly Strike[];
  /** Instead of steps, the victims are the primary and a standby that shows a commit which is then taken back. */
  readonly takeBack: boolean;
  /** Instead of steps, one primary after the other is deposed. */
  readonly volley: readonly Blow[];
  /** Writes that do not fit. The times of the steps count from their begin. */
  readonly overflow: Overflow | undefined;
}

export interface Schedule {
  readonly seed: number;
  readonly mix: Mix;
  /** Of one cluster for all rounds. @default - a new cluster for each block, of three, five or one */
  readonly servers?: number | undefined;
}

/** Rounds between two audits. */
export const blockLength = 16;
const nodesOfBlocks = [3, 5, 3, 1];

/** A round has a generator of its own, so that it can be replayed alone. @param number counted from 1 */
export function roundOf({ seed, mix, servers }: Schedule, number: number): Round {
  const nodes = servers ?? nodesOfBlocks[Math.floor((number - 1) / blockLength) % nodesOfBlocks.length] ?? 3;
  const [plan] = fc.sample(fc.noBias(roundArbitrary(mix, nodes, number)), { seed: spread(seed, number), numRuns: 1 });
  if (plan === undefined) throw new Error(`seed ${seed} gave no round ${number}`);
  return { number, nodes, ...plan };
}

/** One line, for the report. */
export function describeRound(round: Round): string {
  const { number, nodes, loads, burst, lag, victims, steps, loss, split, saturated, all, cut, strikes } = round;
  const victim = (index: number) => who(victims[index] ?? 0);
  const everyVictim = victims.map(who).join(', ');
  const when = ({ at, lasts }: Timed) => `at ${at} ms${lasts > 0 ? ` for ${lasts} ms` : ''}`;
  const parts = [`${burst.megabytes} MB of ${burst.rows} rows${burst.checkpoint ? ' and a checkpoint' : ''}`];
  if (lag !== undefined) parts.push(`replay of ${who(lag.position)} paused until ${lag.lasts} ms`);
  if (loss !== undefined) parts.push(`loss of the ${loss.what} of ${victim(0)} ${when(loss)}`);
  if (split !== undefined) parts.push(`split of ${everyVictim} ${when(split)}`);
  if (round.overflow !== undefined) parts.push(describeOverflow(round.overflow));
  for (const step of steps) {
    const what = `${step.act.verb}${moreOf(step.act, victims[step.victim])}`;
    parts.push(`${what} of ${victim(step.victim)} ${when(step)}${loss === undefined ? '' : ' after that'}`);
  }
  if (all !== undefined) parts.push(`${all} all, started in the order ${everyVictim}`);
  if (cut !== undefined) {
    const aim = cut.aim === undefined ? '' : `, during ${cut.aim.during} of ${who(cut.aim.subject)}`;
    parts.push(`power cut of ${victims.length === nodes ? 'all' : everyVictim} ${when(cut)}${aim}`);
  }
  if (round.takeBack) parts.push(`a commit that ${victim(1)} shows is taken back`);
  parts.push(...strikes.map(describeStrike), ...round.volley.map(describeBlow));
  if (saturated > 0) parts.push(`all cores saturated for ${saturated} ms`);
  const beside = loads.length === 0 ? '' : `, beside ${loads.join(', ')}`;
  return `round ${number}, ${nodes} ${nodes === 1 ? 'server' : 'servers'}${beside}: ${parts.join('; ')}`;
}

function describeBlow({ verb, megabytes, lasts }: Blow): string {
  return `${verb} of the primary after ${megabytes} MB${lasts > 0 ? ` for ${lasts} ms` : ''}`;
}

function describeOverflow({ statement, tight, room, more }: Overflow): string {
  return `${statement} beyond ${room} MB of room on ${tight.map(who).join(', ')}, and ${more} MB more elsewhere`;
}

function who(position: number): string {
  return position === 0 ? 'the primary' : `standby ${position}`;
}

function moreOf(act: Act, victim: number | undefined): string {
  if ('process' in act) return ` ${act.process}`;
  if ('percent' in act) return ` ${act.percent}%`;
  if (act.verb === 'removeAndAdd') return ` by ${who(act.asked)}`;
  if (act.verb !== 'partition') return '';
  return ` ${act.direction} ${act.peer === undefined || act.peer === victim ? 'all' : who(act.peer)}`;
}

/** Seeds of neighbouring rounds must not be neighbours: their first values would be alike. */
function spread(seed: number, number: number): number {
  let hash = Math.imul(seed ^ 0x9e3779b9, 0x85ebca6b) ^ Math.imul(number, 0xc2b2ae35);
  hash = Math.imul(hash ^ (hash >>> 15), 0x27d4eb2f);
  return hash ^ (hash >>> 13);
}
