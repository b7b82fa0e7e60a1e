/** Applies to a plan the rules of the hooks that it would run. Read-only. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hookAddress } from '../../../cluster/hooks.js';
import { companionTag, patchSettingsOf } from '../../../cluster/image-tag.js';
import { exportersOf } from '../../../cluster/topology.js';
import { isNewAttempt } from '../../state/deploy-record.js';
import { UserError } from '../../lib/errors.js';
import { findObstacles } from '../../preflight/guards.js';
import { programDirectory } from '../../lib/paths.js';
import type { ClusterChanges } from '../../plan/changes.js';
import type { Situation } from '../../plan/situation.js';
import type { TerraformPlan } from '../../plan/terraform-plan.js';
import { openDocker, type Docker } from '../../access/docker.js';
import { restoreOf } from './first-data-checks.js';
import { findServerObstacles } from './obstacles.js';
import type { Inquiry } from './inquiry.js';
import type { PendingDeploy } from './pending-deploy.js';
import { findPoolerRefusals } from './pooler-refusals.js';
import { rules } from './rules.js';
import { hasNewBucket } from './trial.js';
import {
  allOf,
  concerning,
  uncheckedSentence,
  walkRules,
  walkWithoutDocker,
  type AllFindings,
  type RuleFindings,
} from './walk-rules.js';
import { hasImage } from '../../access/engines.js';

export interface Checked {
  readonly plan: TerraformPlan;
  readonly changes: ClusterChanges;
  /** Undefined if the plan does not tell. */
  readonly cluster: HookCluster | undefined;
  /** The deploy stops at any object that the state lacks, as npm start does unless it repairs the state. */
  readonly refusesUnmanaged: boolean;
  /** The prefixes of the clusters that the same plan removes. */
  readonly deleted: readonly string[];
  readonly withDocker: boolean;
  readonly inquiry: Inquiry;
}

export interface Checks extends Omit<AllFindings, 'unanswered'> {
  readonly obstacles: readonly string[];
  /** A refusal comes before the poolers are replaced. @default false */
  readonly keepsPoolers?: boolean;
}

const takesDocker = 'that takes Docker';

export async function checkPlan(checked: Checked): Promise<Checks> {
  const { changes, cluster, withDocker } = checked;
  if (!changes.any || changes.declared.length === 0 || changes.loss !== undefined) return checksOf([]);
  if (cluster === undefined) {
    const why = withDocker ? 'the plan was made with another version of pgraft-cluster, or from HCL' : takesDocker;
    const general = rules.filter(({ concerns }) => concerns === undefined);
    return checksOf([{ unchecked: [uncheckedSentence(general, why)], lacksRule: true }]);
  }
  if (!withDocker)
    return checkFromState(
      cluster,
      changes,
      `${takesDocker}${cluster.machines === undefined ? '' : ' on every machine'}`,
    );
  try {
    return await checkWithDocker(cluster, checked);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return checkFromState(cluster, changes, error.message);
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

/** @param why Docker is not asked */
async function checkFromState(cluster: HookCluster, changes: ClusterChanges, why: string): Promise<Checks> {
  const { machines = [], restoreFrom } = cluster;
  const due = rules.filter(({ needs }) => changes.hooks.rules !== undefined || needs.length > 0);
  const found = await walkWithoutDocker(due, cluster, why);
  if (restoreFrom === undefined) return checksOf([found]);
  const isLost = (id: number) => machines.some((one) => one.id === id && one.state === 'lost');
  const hasNoVolume = (id: number) => changes.nodes.some((one) => one.id === id && one.data === 'lost');
  const isNoneLeft = changes.deployed.length > 0 && changes.deployed.every((id) => isLost(id) || hasNoVolume(id));
  const then = changes.leftover === 'certain' && !isNoneLeft ? ' It is left from an earlier deploy, so remove it.' : '';
  return checksOf([
    found,
    { unchecked: [`Whether restoreFrom acts: it does if no volume has data.${then}`] },
    isNoneLeft ? { restore: restoreOf(restoreFrom) } : {},
  ]);
}

async function checkWithDocker(cluster: HookCluster, checked: Checked): Promise<Checks> {
  const { plan, changes, refusesUnmanaged, deleted, inquiry } = checked;
  const docker = openDocker();
  const areApplied = changes.hooks.rules !== undefined;
  // restoreFrom may be the whole edit, and the review says what it does
  const due = concerning(areApplied ? rules : rules.filter(({ name }) => name === 'restore'), cluster);
  const marker = async () => Promise.resolve(changes.marker);
  const deploy = due.length === 0 ? undefined : { ...(await inquiry.survey(cluster)), deleted, marker };
  const ruled = deploy === undefined ? allOf([]) : await walkRules(due, deploy);
  // the marker's blocker has the refusal, and the other hooks would judge servers that are not the state's
  if (ruled.marked?.kind === 'refused') return checksOf([{ marked: ruled.marked }]);
  const guards = (plan.resources.get(hookAddress('guard'))?.action ?? 'none') !== 'none';
  // in a user's stack only the guard minds objects that the state lacks
  const sweepComes = isNewAttempt(cluster.prefix) || !(refusesUnmanaged || guards);
  const obstacles =
    guards || createsContainers(plan) ? await findObstacles(cluster, docker, { sweepComes, deleted }) : [];
  const checksPoolers = plan.resources.get(hookAddress('pooler-resume'))?.action === 'replace';
  const ofPoolers = checksPoolers ? await findPoolerRefusals(cluster, docker) : [];
  const untried = deploy && areApplied && ruled.refusals.length === 0 ? await untriedByReview(deploy) : {};
  const checks = checksOf([
    ruled,
    { refusals: ofPoolers },
    untried,
    { unchecked: await unbuiltCompanions(cluster, docker) },
  ]);
  return {
    ...checks,
    obstacles: obstacles.filter((obstacle) => !checks.refusals.includes(obstacle)),
    ...(ofPoolers.length > 0 && { keepsPoolers: true }),
  };
}

/** A review goes on where a hook stops for lack of an answer. */
function checksOf(found: readonly RuleFindings[]): Checks {
  const { unanswered, unchecked, remarks, ...rest } = allOf(found);
  const sentences = (texts: readonly string[]) => texts.map((text) => `${text}.`);
  return {
    ...rest,
    obstacles: [],
    unchecked: [...unchecked, ...sentences(unanswered)],
    remarks: sentences(remarks),
    ...(unanswered.length > 0 && { lacksRule: true }),
  };
}

/** The hooks' trials that write to the store, or take the servers' ports. */
async function untriedByReview({ cluster, docker, ends, isTrialDue }: PendingDeploy): Promise<RuleFindings> {
  if (!isTrialDue) return {};
  const store = 'Whether the backup store can be written to: only the deploy tries that.';
  // a firewall that rejects shows only once something listens
  const ports = "Whether the new machines' ports can be reached: only the deploy listens on them.";
  return allOf([
    (await hasNewBucket(cluster, docker)) ? { unchecked: [store] } : {},
    ends.some(({ isNew }) => isNew) ? { unchecked: [ports], lacksRule: true } : {},
  ]);
}

async function unbuiltCompanions(cluster: HookCluster, docker: Docker): Promise<string[]> {
  const unbuilt: string[] = [];
  for (const companion of ['pooler', 'exporter'] as const) {
    const isNeeded = (companion === 'pooler' ? (cluster.poolers ?? []) : exportersOf(cluster)).length > 0;
    if (
      isNeeded &&
      !(await hasImage(companionTag(companion, programDirectory, patchSettingsOf(cluster.server)), docker))
    ) {
      unbuilt.push(`Whether the image of the ${companion} builds: it is not built yet.`);
    }
  }
  return unbuilt;
}

function createsContainers({ resources }: TerraformPlan): boolean {
  return [...resources.values()].some(
    ({ address, action }) => address.startsWith('docker_container.') && (action === 'create' || action === 'replace'),
  );
}
