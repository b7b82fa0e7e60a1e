/** A deploy that has touched no server yet, as its rules see it. The cluster is observed once for all of them. */
import { trialHash } from '../../../cluster/container-definition.js';
import { hookTrialsVariable, type HookCluster } from '../../../cluster/hook-input.js';
import { withoutLost } from '../../../cluster/hosts.js';
import type { Marker } from '../../../cluster/marker.js';
import { mayBeUpgraded } from '../../access/data-versions.js';
import { UnreachableError } from '../../access/docker-errors.js';
import { answering, type Docker } from '../../access/docker.js';
import type { Engine } from '../../access/engine.js';
import { hasImage } from '../../access/engines.js';
import type { Part } from '../../access/image/volume-reading.js';
import { observe, type Observation } from '../../access/observation.js';
import { hasMajorityOfRecords } from '../../access/server-records.js';
import type { Signals } from '../../access/signals.js';
import { once } from '../../lib/once.js';
import type { Report } from '../../lib/report.js';
import type { Findings } from '../../preflight/findings.js';
import type { MachineFindings } from '../machines/preflight.js';
import type { End } from '../machines/reachability.js';
import { endsOf } from '../machines/try-ports.js';
import { hasMajorityOfVersions } from '../shared/version.js';
import { mayChangeVersion } from '../upgrade/check.js';
import { readLocalRecord } from '../../state/deploy-record.js';
import { findSignals } from './signal-check.js';
import { trySettings } from './trial.js';

const ruleParts = ['records', 'version', 'dataVersion', 'signal'] as const;

export type RulePart = (typeof ruleParts)[number];

/** What is known of the cluster and its machines. It does not depend on Terraform's plan or state. */
export interface Survey {
  readonly cluster: HookCluster;
  readonly docker: Docker;
  readonly seen: Observation<RulePart>;
  /** What checkMachines() has found. */
  readonly ofMachines: MachineFindings;
  readonly ends: readonly End[];
  /** Every active machine has the declared image. */
  readonly isBuilt: boolean;
  /** No earlier deploy has tried this image with these settings, this backup store and these machines. */
  readonly isTrialDue: boolean;
  /** What findSignals() finds at the first call. */
  readonly signals: () => Promise<ReadonlyMap<Engine, Signals>>;
  /** Starts PostgreSQL with the declared settings at the first call, which needs the image. */
  readonly trial: () => Promise<Findings>;
}

export interface PendingDeploy extends Survey {
  /** The prefixes of the clusters that the same deploy deletes: Guard waits for their ports. */
  readonly deleted: readonly string[];
  /** That of Terraform's state, if it has one. */
  readonly marker: () => Promise<Marker | undefined>;
  /** For the steps of a rehearsal. @default - this is a review, which rehearses nothing */
  readonly report?: Report;
}

/**
 * A majority of the servers is enough for the rules, unless a major upgrade may concern the data of each volume.
 *
 * @param image the declared one, if that is known
 * @param more the parts that the caller needs beside those of the rules
 * @throws UnreachableError if no engine answers
 */
export async function observeForRules<More extends Part = never>(
  prefix: string,
  image: string | undefined,
  docker: Docker,
  more: readonly More[] = [],
): Promise<Observation<RulePart | More>> {
  const isEnough = (seen: Observation<RulePart>) =>
    hasMajorityOfRecords(seen) &&
    hasMajorityOfVersions(seen) &&
    !mayBeUpgraded(prefix, seen.objects) &&
    !(image !== undefined && mayChangeVersion(image, seen.objects));
  return observe<RulePart | More>(prefix, docker, { parts: [...ruleParts, ...more], image, isEnough });
}

/** @throws UnreachableError if a machine is missing from `seen`, although the rule `machines` lets the deploy go on */
export async function surveyOf(found: Pick<Survey, 'cluster' | 'docker' | 'seen' | 'ofMachines'>): Promise<Survey> {
  const { cluster, docker, seen, ofMachines } = found;
  const { objects } = seen;
  // the later rules would take such a machine for a new one
  const silent = withoutLost(objects.machines).flatMap(({ problem }) => problem ?? []);
  if (silent.length > 0 && ofMachines.refusals.length === 0) throw new UnreachableError(silent.join('; '));
  const ends = endsOf(cluster, objects, docker);
  const isBuilt = await hasImage(cluster.server.image, answering(docker, objects));
  const isTrialDue = ends.some(({ isNew }) => isNew) || !hasPassedTrial(cluster) || !isBuilt;
  const signals = once(async () => findSignals({ ...found, isBuilt }));
  const trial = once(async () => trySettings(cluster, objects, docker, await signals()));
  return { ...found, ends, isBuilt, isTrialDue, signals, trial };
}

/** Whether the last deploy from this checkout has tried other settings, or another image. */
export function hasEditedSettings(cluster: HookCluster): boolean {
  const tried = lastTrial(cluster);
  return tried !== undefined && tried.settings !== trialHash(cluster);
}

/** Names the cluster, its image and its settings. Pure. */
export function trialName(cluster: HookCluster): string {
  return `${cluster.prefix}:${trialHash(cluster)}`;
}

/** For a hook. Whether the review of this very deploy has tried the same image and settings. */
export function hasPassedInReview(cluster: HookCluster): boolean {
  return (process.env[hookTrialsVariable] ?? '').split(' ').includes(trialName(cluster));
}

function hasPassedTrial(cluster: HookCluster): boolean {
  const tried = lastTrial(cluster);
  return tried?.settings === trialHash(cluster) && tried.problem === undefined;
}

function lastTrial({ prefix }: HookCluster) {
  return readLocalRecord(prefix).tried;
}
