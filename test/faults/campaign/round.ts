/** One round: its faults at their times, each healed whatever happens. */
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf, UserError } from '../../../scripts/lib/errors.js';
import type { WriteLoad } from '../../support/write-load.js';
import type { FaultCluster, FaultServer } from '../fault-cluster.js';
import { during, type Fault } from '../fault.js';
import { strikeAll } from '../bulk/strikes.js';
import { kill, pause, restart, stop } from '../verbs/containers.js';
import { fillDisk } from '../verbs/disk.js';
import { lose } from '../verbs/losses.js';
import { saturate } from '../verbs/machine.js';
import { removeAndAdd, switchover } from '../verbs/membership.js';
import {
  blockPostgres,
  blockRaft,
  disconnect,
  loseLargePackets,
  loseSomePackets,
  partition,
  split,
} from '../verbs/network.js';
import { powerCut } from '../verbs/power.js';
import { killProcess, NoSuchProcessError, stopProcess } from '../verbs/processes.js';
import { pauseReplay } from '../verbs/replay.js';
import { burst } from './ageing.js';
import type { Outage } from './alarms.js';
import { playFill } from './floor.js';
import type { Ledger } from './ledger.js';
import { occasionOf } from './occasions.js';
import { playOverflow } from './overflow.js';
import { isFill } from './oversized.js';
import type { Publisher } from './publisher.js';
import type { Act, Blow, Cut, OccasionName, Round, Step } from './schedule.js';
import { takeBackCommit } from './take-back.js';
import { playVolley } from './volley.js';

export interface Outcome {
  readonly what: string;
  /** Milliseconds after the round's burst. */
  readonly at: number;
  /** Why nothing broke; undefined for a fault that counts. */
  readonly missed: string | undefined;
  readonly cut?: PowerCut;
  /** A standby has shown a commit that its cluster will never have. */
  readonly isTakenBack?: boolean;
}

export interface PowerCut extends Outage {
  readonly servers: readonly FaultServer[];
  /** What was under way at that moment, if the cut was aimed and hit. */
  readonly during: OccasionName | undefined;
}

/** Milliseconds for which all servers are broken. */
const allBroken = 2_000;

/**
 * How docker, kill and nsenter say that what they shall act on is not there now; a container that just ends cannot be frozen, takes
 * a command that runs in it along (137), and is not entered any more (setns).
 */
const away =
  /is (paused|already paused|not paused|not running|restarting)|No such process|not connected to|unable to freeze|ended with status 137|executing setns process|cannot open \/proc\/\d+\/ns/;

interface Planned {
  readonly fault: Fault;
  readonly server: FaultServer | undefined;
  readonly at: number;
  readonly lasts: number;
}

/** What cannot be broken on every machine. */
export interface Abilities {
  /** Whether packets can be lost here; else a server is disconnected. */
  readonly partitions: boolean;
  /** Whether the servers have disks of their own; else none is filled, and a kill stands in for a power cut. */
  readonly disks: boolean;
}

interface Setting {
  readonly cluster: FaultCluster;
  readonly ledger: Ledger;
  readonly load: WriteLoad;
  readonly publisher: Publisher;
  readonly able: Abilities;
  /** Hears of each fault when it is there. */
  readonly report: (outcome: Outcome) => void;
  /** Hears of what the servers did wrong about writes that do not fit. */
  readonly object: (sentence: string) => void;
  /** Ends the round early; what is broken is healed first. */
  readonly signal: AbortSignal;
}

/** @throws UserError when the cluster keeps a fault from being healed */
export async function play(round: Round, setting: Setting): Promise<void> {
  const { cluster, ledger, able, signal } = setting;
  const primary = await cluster.primary();
  const ordered = [primary, ...cluster.others(primary)];
  const lag = round.lag && pauseReplay(ordered[round.lag.position] as FaultServer);
  await lag?.inject();
  const written = burst(cluster, ledger, round.burst);
  await together([
    written.then(async () => breakAndHeal(possible(round, able), ordered, setting)),
    written.then(async () => wait(round.lag?.lasts ?? 0, signal)).finally(async () => lag?.heal()),
  ]);
}

async function wait(milliseconds: number, signal: AbortSignal): Promise<void> {
  await sleep(milliseconds, undefined, { signal }).catch(() => undefined);
}

async function breakAndHeal(round: Round, ordered: readonly FaultServer[], setting: Setting): Promise<void> {
  const { cluster, report, signal } = setting;
  const start = performance.now();
  const tell = (what: string, more: Partial<Outcome> = {}) => {
    report({ what, at: Math.round(performance.now() - start), missed: undefined, ...more });
  };
  const run = async ({ fault, server, at, lasts }: Planned) => {
    await wait(at, signal);
    if (signal.aborted) return;
    await during(fault, async () => {
      tell(fault.what);
      await wait(lasts, signal);
    }).catch(async (error: unknown) => {
      if (!(await isNoTarget(error, server))) throw error;
      // after the whole command, and all that it printed
      tell(fault.what, { missed: messageOf(error).split('; ').at(-1) });
    });
  };
  const cutPower = async ({ at, lasts, aim }: Cut) => {
    const servers = round.victims.map((position) => ordered[position] as FaultServer);
    const occasion = aim && occasionOf(aim.during, cluster, ordered[aim.subject] as FaultServer, ordered);
    let from = new Date();
    let hit: OccasionName | undefined;
    const fault = powerCut(cluster, servers, async (pathOn) => {
      await occasion?.begin(pathOn);
      await wait(at, signal);
      hit = occasion?.isUnderWay(pathOn) === true ? aim?.during : undefined;
      from = new Date();
    });
    await during(fault, async () => {
      const cut = { servers, during: hit, from, until: new Date() };
      tell(hit === undefined ? fault.what : `${fault.what} during ${hit}`, { cut });
      await wait(lasts, signal);
    });
    await occasion?.finish?.();
  };
  const takeBack = async () => {
    const [primary, standby] = round.victims.map((position) => ordered[position]) as [FaultServer, FaultServer];
    const missed = await takeBackCommit(cluster, primary, standby);
    const what = `take back a commit of ${primary.name} that ${standby.name} has shown`;
    tell(what, { missed, isTakenBack: missed === undefined });
  };
  const { machine, losses, others } = plan(cluster, round, ordered);
  const servers = async () => {
    await together(losses.map(run));
    const beside = async () => together(others.map(run));
    if (round.overflow === undefined) await beside();
    else {
      const victims = round.victims.map((position) => ordered[position] as FaultServer);
      const onFullDisks = { ...setting, ordered, victims, beside, tell };
      const { statement } = round.overflow;
      if (isFill(statement)) await playFill({ ...round.overflow, statement }, onFullDisks);
      else await playOverflow({ ...round.overflow, statement }, onFullDisks);
    }
    if (round.cut !== undefined) await cutPower(round.cut);
    if (round.takeBack) await takeBack();
    if (round.volley.length > 0) {
      await playVolley(cluster, round.volley, async (fault, server, lasts) => run({ fault, server, at: 0, lasts }));
    }
    if (round.strikes.length > 0) await (await strikeAll(cluster, round.strikes, { signal, report: tell })).started;
  };
  await together([...machine.map(run), servers()]);
}

/** All of them to their ends, also when one fails. */
async function together(work: readonly Promise<void>[]): Promise<void> {
  for (const outcome of await Promise.allSettled(work)) if (outcome.status === 'rejected') throw outcome.reason;
}

/** Another fault of the same round was there before: the process or the server is away already. */
async function isNoTarget(error: unknown, server: FaultServer | undefined): Promise<boolean> {
  // what was waited for in vain
  if (error instanceof UserError) return false;
  if (error instanceof NoSuchProcessError || away.test(messageOf(error))) return true;
  return server !== undefined && (await server.containerState()) !== 'running';
}

const losePackets: readonly Act['verb'][] = ['partition', 'blockPostgres', 'blockRaft', 'loseLargePackets'];

function possible(round: Round, { partitions, disks }: Abilities): Round {
  const steps = round.steps
    .filter(({ act }) => disks || act.verb !== 'fillDisk')
    .map((step): Step => {
      return partitions || !losePackets.includes(step.act.verb) ? step : { ...step, act: { verb: 'disconnect' } };
    });
  const volley = round.volley.map((blow): Blow =>
    partitions || blow.verb !== 'cut' ? blow : { ...blow, verb: 'kill' },
  );
  const { cut, split } = round;
  // a rewind is brought about by a partition
  const power = cut === undefined || (disks && partitions) ? {} : ({ cut: undefined, all: 'kill' } as const);
  return {
    ...round,
    steps,
    volley,
    split: partitions ? split : undefined,
    takeBack: partitions && round.takeBack,
    overflow: disks ? round.overflow : undefined,
    ...power,
  };
}

interface Plan {
  readonly machine: readonly Planned[];
  /** Healed before the others begin. */
  readonly losses: readonly Planned[];
  readonly others: readonly Planned[];
}

function plan(cluster: FaultCluster, round: Round, ordered: readonly FaultServer[]): Plan {
  const { victims, steps, loss, saturated, all } = round;
  const victim = (index: number) => ordered[victims[index] ?? 0] as FaultServer;
  const machine = { fault: saturate(saturated), server: undefined, at: 0, lasts: saturated };
  const others: Planned[] = steps.map((step) => {
    const server = victim(step.victim);
    return { fault: faultOf(cluster, server, step.act, ordered), server, at: step.at, lasts: step.lasts };
  });
  const servers = victims.map((_, index) => victim(index));
  if (round.split !== undefined) others.push({ ...round.split, fault: split(cluster, servers), server: undefined });
  if (all !== undefined) {
    const verbs = { kill, stop, pause, disconnect: (...servers: FaultServer[]) => disconnect(cluster, ...servers) };
    others.push({ fault: verbs[all](...servers), server: undefined, at: 0, lasts: allBroken });
  }
  const server = victim(0);
  return {
    machine: saturated > 0 ? [machine] : [],
    losses: loss === undefined ? [] : [{ ...loss, fault: lose(cluster, server, loss.what), server }],
    others,
  };
}

function faultOf(cluster: FaultCluster, server: FaultServer, act: Act, ordered: readonly FaultServer[]): Fault {
  switch (act.verb) {
    case 'kill':
      return kill(server);
    case 'stop':
      return stop(server);
    case 'restart':
      return restart(server);
    case 'pause':
      return pause(server);
    case 'disconnect':
      return disconnect(cluster, server);
    case 'fillDisk':
      return fillDisk(cluster, server);
    case 'pauseReplay':
      return pauseReplay(server);
    case 'switchover':
      return switchover(server);
    case 'blockPostgres':
      return blockPostgres(cluster, server);
    case 'blockRaft':
      return blockRaft(cluster, server);
    case 'loseLargePackets':
      return loseLargePackets(cluster, server);
    case 'loseSomePackets':
      return loseSomePackets(server, act.percent);
    case 'removeAndAdd':
      return removeAndAdd(cluster, server, ordered[act.asked] ?? server);
    case 'killProcess':
      return killProcess(server, act.process);
    case 'stopProcess':
      return stopProcess(server, act.process);
    case 'partition': {
      const peer = act.peer === undefined ? undefined : ordered[act.peer];
      return partition(cluster, server, act.direction, peer === server ? undefined : peer);
    }
  }
}
