/** Faults at random for some minutes, under load, with a look at every acknowledged row after each round. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf, UserError } from '../../../scripts/lib/errors.js';
import { ensureImage } from '../../support/image.js';
import { WriteLoad } from '../../support/write-load.js';
import { application, FaultCluster, type FaultServer } from '../fault-cluster.js';
import { whyNoDisks } from '../disks.js';
import { Store } from '../store.js';
import { canPartition } from '../verbs/network.js';
import { goesOn, verify, whole, type Verdict } from '../verify.js';
import { Publisher } from './publisher.js';
import { play, type Abilities, type Outcome } from './round.js';
import { blockLength, describeRound, roundOf, type Round } from './schedule.js';
import { brokenSessions } from './session-tables.js';
import { beginSideLoad, prepareSideLoads } from './side-loads.js';

export interface CampaignOptions {
  readonly seed: number;
  /** The first round, counted from 1. */
  readonly first: number;
  /** Whether to begin round `number`. */
  readonly goesOn: (number: number) => boolean;
  readonly signal: AbortSignal;
  readonly tell: (line: string) => void;
  /** WAL is archived, and each cluster is restored in the end: nothing may be missing there either. @default false */
  readonly backups?: boolean;
}

export interface Totals {
  rounds: number;
  faults: number;
  acknowledged: number;
  lost: number;
  stale: number;
  stuck: number;
  /** Statements whose session ended though nothing was broken. */
  broken: number;
}

const formDeadline = 90_000;
/** A cluster that is copied whole beside bulk writes needs a minute on two cores. */
const recoveryDeadline = 120_000;
/** Milliseconds between two rows of a client: the machine shall be busy, not saturated. */
const pace = 5;
/** Megabytes of each server's disk: for its data twice, as a clone needs it, and for all WAL that a primary keeps. */
const disk = 8_192;

interface Stage {
  readonly cluster: FaultCluster;
  readonly load: WriteLoad;
  readonly publisher: Publisher;
  readonly able: Abilities;
  readonly store: Store | undefined;
}

export async function campaign(options: CampaignOptions): Promise<Totals> {
  const { seed, first, goesOn, signal, tell } = options;
  const withoutDisks = whyNoDisks(ensureImage());
  if (withoutDisks !== undefined)
    tell(`no disk is filled, since this machine makes none for a server: ${withoutDisks}`);
  const totals: Totals = { rounds: 0, faults: 0, acknowledged: 0, lost: 0, stale: 0, stuck: 0, broken: 0 };
  let stage: Stage | undefined;
  const leave = async () => {
    if (stage === undefined) return;
    totals.acknowledged += stage.load.acknowledged;
    const { cluster, load, publisher, store } = stage;
    stage = undefined;
    try {
      if (store === undefined || signal.aborted) return;
      const missing = await store.missing(load.acknowledgedWrites());
      totals.lost += missing.length;
      tell(`  restored: ${missing.length} of ${load.acknowledged} acknowledged rows are missing`);
      for (const line of missing.slice(0, 10)) tell(`  ${line}`);
    } finally {
      await Promise.all([load.end(), publisher.remove()]).finally(() => {
        cluster.remove();
      });
    }
  };
  try {
    for (let number = first; goesOn(number) && !signal.aborted; number += 1) {
      const round = roundOf(seed, number);
      if ((number - 1) % blockLength === 0) await leave();
      stage ??= await open(round.nodes, { disks: withoutDisks === undefined, backups: options.backups === true }, tell);
      tell(describeRound(round));
      const clean = await playAndVerify(stage, round, totals, options);
      totals.rounds += 1;
      // what is broken for good would fail every round to come
      if (!clean) await leave();
    }
  } finally {
    await leave();
  }
  return totals;
}

async function open(
  nodes: number,
  { disks, backups }: { readonly disks: boolean; readonly backups: boolean },
  tell: (line: string) => void,
): Promise<Stage> {
  const cluster = await FaultCluster.form(nodes, { disk: disks ? disk : undefined });
  let load: WriteLoad | undefined;
  try {
    const took = await whole(cluster, formDeadline);
    tell(`a cluster of ${nodes} servers is whole, ${took} ms after its bootstrap: ${cluster.names.join(' ')}`);
    const { endpoints } = cluster;
    load = await WriteLoad.begin({ endpoints, login: application, loyal: true, pace });
    await prepareSideLoads(cluster);
    const publisher = await Publisher.open(cluster, ensureImage());
    const partitions = await canPartition(cluster.servers[0] as FaultServer);
    if (!partitions) tell('this machine cannot lose packets of a container: servers are disconnected instead');
    const store = backups ? await Store.open(cluster) : undefined;
    return { cluster, load, publisher, able: { partitions, disks }, store };
  } catch (error) {
    await load?.end();
    cluster.remove();
    throw error;
  }
}

/** @returns whether the cluster is whole, nothing is lost, and every session was served */
async function playAndVerify(
  stage: Stage,
  round: Round,
  totals: Totals,
  { seed, signal, tell }: CampaignOptions,
): Promise<boolean> {
  const { cluster, load } = stage;
  const before = load.acknowledged;
  const report = ({ what, at, missed }: Outcome) => {
    tell(`  ${String(at).padStart(5)} ms  ${what}${missed === undefined ? '' : `: came too late (${missed})`}`);
    if (missed === undefined) totals.faults += 1;
  };
  let verdict: RoundVerdict;
  try {
    const unhealed = await playBesideLoads(stage, round, { signal, report });
    if (signal.aborted) return true;
    verdict = await judge(stage, unhealed);
  } catch (error) {
    await keepEvidence(cluster, load, round, seed, messageOf(error), tell);
    throw error;
  }
  const { lost, stale, stuck, took, broken } = verdict;
  totals.lost += lost.length;
  totals.stale += stale.length;
  totals.stuck += stuck === undefined ? 0 : 1;
  totals.broken += broken.length;
  const findings = [
    ...(stuck === undefined ? [] : [`stuck: ${stuck}`]),
    ...lost.map((sentence) => `lost: ${sentence}`),
    ...stale.map(({ write, newer }) => `stale: ${JSON.stringify({ write, newer })}`),
    ...broken.map((sentence) => `broken session: ${sentence}`),
  ];
  if (findings.length === 0) {
    tell(
      `  whole after ${took} ms; ${load.acknowledged - before} rows acknowledged, none of ${load.acknowledged} lost`,
    );
    return true;
  }
  for (const line of findings.slice(0, 10)) tell(`  ${line}`);
  const endsSessionsOnly = findings.length === broken.length;
  // which goes on as before, and would leave the same evidence after every round
  if (!endsSessionsOnly || totals.broken === broken.length) {
    await keepEvidence(cluster, load, round, seed, findings.join('\n'), tell);
  }
  return endsSessionsOnly;
}

/** @returns why the cluster could not be healed, or not be written to while the round's clients were there */
async function playBesideLoads(
  { cluster, load, able }: Stage,
  round: Round,
  { signal, report }: { signal: AbortSignal; report: (outcome: Outcome) => void },
): Promise<string | undefined> {
  const loads = round.loads.map((name) => beginSideLoad(cluster, name));
  try {
    await play(cluster, round, { able, signal, report });
    if (!signal.aborted) await goesOn(load, recoveryDeadline);
    return undefined;
  } catch (error) {
    return waitedInVain(error);
  } finally {
    await Promise.all(loads.map(async (one) => one.end()));
  }
}

interface RoundVerdict extends Verdict {
  /** Statements whose session ended though nothing was broken; a sentence each. */
  readonly broken: readonly string[];
}

async function judge({ cluster, load, publisher }: Stage, unhealed: string | undefined): Promise<RoundVerdict> {
  const verdict = await verify(cluster, load, recoveryDeadline);
  const stuck = unhealed ?? verdict.stuck;
  if (stuck !== undefined) return { ...verdict, stuck, broken: [] };
  try {
    const lost = [...verdict.lost, ...(await publisher.damageIn(cluster, recoveryDeadline))];
    return { ...verdict, lost, broken: await brokenSessions(cluster) };
  } catch (error) {
    return { ...verdict, stuck: waitedInVain(error), broken: [] };
  }
}

/** What the cluster keeps from being made whole is a finding, everything else a defect of this test. */
function waitedInVain(error: unknown): string {
  if (error instanceof UserError) return error.message;
  throw error;
}

/** Everything that may explain a failure, in a directory that is named. */
async function keepEvidence(
  cluster: FaultCluster,
  load: WriteLoad,
  round: Round,
  seed: number,
  findings: string,
  tell: (line: string) => void,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), `pgraft-faults-seed-${seed}-round-${round.number}-`));
  const keep = (name: string, text: string) => {
    writeFileSync(join(directory, name), text);
  };
  keep('findings.txt', `seed ${seed}\n${describeRound(round)}\n${findings}\n`);
  keep('round.json', JSON.stringify(round, undefined, 2));
  keep('writes.json', `[\n${load.writes.map((write) => JSON.stringify(write)).join(',\n')}\n]\n`);
  keep('statuses.json', JSON.stringify(await cluster.statuses(), undefined, 2));
  await cluster.saveLogs(directory);
  tell(`  seed ${seed}, round ${round.number}; logs of all servers and all writes: ${directory}`);
  tell(`  again: npm run test:faults -- --seed ${seed} --round ${round.number}`);
}
