/** Applies to a plan the rules of the hooks that it would run. Read-only. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hookAddress } from '../../../cluster/hooks.js';
import { companionTag } from '../../../cluster/image-tag.js';
import type { RestoreRequest } from '../../../cluster/settings/restore.js';
import { exportersOf } from '../../../cluster/topology.js';
import { isFirstDeployUnfinished } from '../../state/deploy-record.js';
import { UserError } from '../../lib/errors.js';
import { findObstacles } from '../../preflight/guards.js';
import { programDirectory } from '../../lib/paths.js';
import type { ClusterChanges } from '../../plan/changes.js';
import type { MarkerVerdict } from '../../plan/marker.js';
import type { PlannedRestore, Situation } from '../../plan/situation.js';
import type { PlannedUpgrade } from '../../plan/upgrade.js';
import type { TerraformPlan } from '../../plan/terraform-plan.js';
import { openDocker, type Docker } from '../../access/docker.js';
import { EmptyMembersError, findData } from '../backups/find-data.js';
import { compareMarker } from './marker-check.js';
import { findServerObstacles, type Restart } from './obstacles.js';
import { requestedRestore } from '../backups/pending-restore.js';
import { findPoolerRefusals } from './pooler-refusals.js';
import { findRefusals } from './refusals.js';
import { findSource, sourceText, staleWarning } from '../backups/restore-source.js';
import { hasImage } from '../../access/engines.js';
import { UnreachableError } from '../../access/docker-errors.js';

export interface Checked {
  readonly plan: TerraformPlan;
  readonly changes: ClusterChanges;
  /** Undefined if the plan does not tell. */
  readonly cluster: HookCluster | undefined;
  /** The plan is that of npm start, whose state is ours to read. */
  readonly standalone: boolean;
  /** The prefixes of the clusters that the same plan removes. */
  readonly deleted: readonly string[];
  readonly withDocker: boolean;
}

export interface Checks {
  readonly obstacles: readonly string[];
  readonly refusals: readonly string[];
  readonly unchecked: readonly string[];
  readonly restarts: readonly Restart[];
  /** @default - no consumer loses a slot or a connection */
  readonly warnings?: readonly string[] | undefined;
  /** A refusal comes before the poolers are replaced. @default false */
  readonly keepsPoolers?: boolean;
  /** See ReviewInput. */
  readonly upgrade?: PlannedUpgrade | null | undefined;
  /** @default - no restore is requested */
  readonly restore?: PlannedRestore;
  /** @default - the state has no marker, or no hook compares it */
  readonly marked?: MarkerVerdict;
}

const nothing: Checks = { obstacles: [], refusals: [], unchecked: [], restarts: [] };

export async function checkPlan(checked: Checked): Promise<Checks> {
  const { changes, cluster, withDocker } = checked;
  if (!changes.any || changes.declared.length === 0 || changes.loss !== undefined) return nothing;
  const isLost = (id: number) => cluster?.machines?.some((one) => one.id === id && one.state === 'lost') === true;
  // the code alone tells that no server is left
  const request = changes.deployed.length > 0 && changes.deployed.every(isLost) ? cluster?.restoreFrom : undefined;
  const unchecked = (why: string) => ({
    ...nothing,
    ...(request !== undefined && { restore: restoreOf(request) }),
    unchecked: [
      `Whether the deploy accepts the settings, the packages, the ports and the machine: ${why}.`,
      ...(cluster?.restoreFrom === undefined ? [] : ['Whether restoreFrom acts: it does if no volume has data.']),
    ],
  });
  if (!withDocker) return unchecked(`that takes Docker${cluster?.machines === undefined ? '' : ' on every machine'}`);
  if (cluster === undefined) return unchecked('the plan was made with another version of pgraft-cluster, or from HCL');
  try {
    return await applyRules(cluster, checked);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return unchecked(error.message);
  }
}

/** What npm start fails or restarts servers for, although Terraform has nothing to do. */
export async function findDrift(cluster: HookCluster, situation: Situation): Promise<string[]> {
  if (situation.kind !== 'live') return [];
  const docker = openDocker();
  const { containers } = await docker.objects(cluster.prefix);
  const { refusals, restarts, unanswered } = await findServerObstacles(containers, cluster, docker);
  return [
    ...refusals.map((refusal) => `The declared settings are not in force: ${refusal}.`),
    ...unanswered.map((problem) => `Whether the declared settings are in force is not known: ${problem}.`),
    ...restarts.map(
      ({ container, settings }) => `${commandName('start')} restarts ${container} for ${settings.join(', ')}.`,
    ),
  ];
}

async function applyRules(cluster: HookCluster, { plan, changes, standalone, deleted }: Checked): Promise<Checks> {
  const docker = openDocker();
  const marker = changes.hooks.rules === undefined ? undefined : changes.marker;
  const marked = marker && (await compareMarker(cluster, marker, docker));
  // the other rules would judge servers that are not the state's
  if (marked?.kind === 'refused') return { ...nothing, marked };
  const unidentified = marked?.kind === 'unknown' ? [`Whether the servers are this state's: ${marked.problem}.`] : [];
  const guards = (plan.resources.get(hookAddress('guard'))?.action ?? 'none') !== 'none';
  // in a user's stack only the guard minds objects that the state lacks
  const sweepComes = isFirstDeployUnfinished(cluster.prefix) || !(standalone || guards);
  // first, because it binds the ports, and so do the rules
  const obstacles =
    guards || createsContainers(plan) ? await findObstacles(cluster, docker, { sweepComes, deleted }) : [];
  const ruled = changes.hooks.rules === undefined ? nothing : await findRefusals(cluster, { docker, deleted });
  const checksPoolers = plan.resources.get(hookAddress('pooler-resume'))?.action === 'replace';
  const ofPoolers = checksPoolers ? await findPoolerRefusals(cluster, docker) : [];
  const refusals = [...new Set([...ruled.refusals, ...ofPoolers])];
  const unbuilt: string[] = [];
  for (const companion of ['pooler', 'exporter'] as const) {
    const isNeeded = (companion === 'pooler' ? (cluster.poolers ?? []) : exportersOf(cluster)).length > 0;
    if (isNeeded && !(await hasImage(companionTag(companion, programDirectory), docker))) {
      unbuilt.push(`Whether the image of the ${companion} builds: it is not built yet.`);
    }
  }
  const { restore, ...ofRestore } = await checkRestore(cluster, docker);
  return {
    obstacles: obstacles.filter((obstacle) => !refusals.includes(obstacle)),
    ...(ofPoolers.length > 0 && { keepsPoolers: true }),
    refusals: [...refusals, ...(ofRestore.refusals ?? [])],
    unchecked: [...unidentified, ...ruled.unchecked, ...unbuilt, ...(ofRestore.unchecked ?? [])],
    restarts: ruled.restarts,
    warnings: ruled.warnings,
    upgrade: ruled.upgrade,
    ...(restore !== undefined && { restore }),
    ...(marked !== undefined && { marked }),
  };
}

async function checkRestore(cluster: HookCluster, docker: Docker): Promise<Partial<Checks>> {
  const request = requestedRestore(cluster);
  if (request === undefined) return {};
  try {
    if ((await findData(cluster, docker)) !== undefined) return { restore: { acts: false } };
  } catch (error) {
    if (!(error instanceof EmptyMembersError)) throw error;
    return { refusals: [error.message] };
  }
  const asRequested = restoreOf(request);
  if (!(await hasImage(cluster.server.image, docker)))
    return {
      restore: asRequested,
      unchecked: ['Whether the backup store has that backup: the image is not built yet.'],
    };
  try {
    const source = await findSource(cluster, request, docker);
    return { restore: { acts: true, source: sourceText(source), warning: staleWarning(cluster, source) } };
  } catch (error) {
    if (!(error instanceof UserError) || error instanceof UnreachableError) throw error;
    return { restore: asRequested, refusals: [error.message] };
  }
}

/** Before the store is read. */
function restoreOf({ to }: RestoreRequest): PlannedRestore {
  return { acts: true, source: `its backups, up to ${to}` };
}

function createsContainers({ resources }: TerraformPlan): boolean {
  return [...resources.values()].some(
    ({ address, action }) => address.startsWith('docker_container.') && (action === 'create' || action === 'replace'),
  );
}
