/** Gathers the input of a plan review: Terraform's plan, the running cluster and any obstacles. Read-only. */
import { join } from 'node:path';
import { claimOutputDirectory } from '../../cluster/state-path.js';
import { usualPrefix } from '../../cluster/load-settings.js';
import { SettingsError, type ClusterSettings } from '../../cluster/settings.js';
import { clusterTopology } from '../../cluster/topology.js';
import { withLockOrFail } from '../../setup/lock.mjs';
import { askWhetherDockerAnswers } from '../lib/docker-command.js';
import { UserError } from '../lib/errors.js';
import { isFirstDeployUnfinished } from '../lib/deploy-record.js';
import { findObstacles } from '../lib/guards.js';
import { refuseDuringDeploy } from '../lib/operation.js';
import { expectOwnStates, otherClusters } from '../lib/terraform-state.js';
import { clusterDirectory, isInstalled, makePrivateDirectory, projectDirectory } from '../lib/paths.js';
import { $ } from '../lib/shell.js';
import { findTerraform } from '../lib/terraform.js';
import { planDirectory, planStack } from '../lib/terraform-plan.js';
import { waitForLeader } from '../status/wait-for-leader.js';
import { withLive } from '../status/open.js';
import { readCluster } from '../status/read.js';
import { changesOf, type ClusterChanges } from '../plan/changes.js';
import { clustersIn } from '../plan/clusters.js';
import { withoutCredentials } from '../plan/redact.js';
import { withReleases, type Situation } from '../plan/situation.js';
import { review, type Review } from '../plan/review.js';
import { readPlan } from '../plan/terraform-plan.js';
import { withVerification } from '../verify/record.js';

/** @throws UserError when no plan can be made */
export async function planReview(settings: ClusterSettings): Promise<{ review: Review; raw: string }> {
  const { prefix, shrinkBelowMajority } = settings;
  const firstUnfinished = isFirstDeployUnfinished(prefix);
  // check before our own Terraform runs, which would look like a deploy
  const remarks = remarksNow(settings);
  const [program] = await Promise.all([findTerraform($), expectOwnStates(prefix)]);
  // the servers are asked while the stack is synthesized
  const situating = readSituation(settings);
  const refresh = situating.then((found) => found.kind !== 'unknown' || !found.withoutDocker);
  // avoids an unhandled rejection; the same error surfaces through the situation
  refresh.catch(() => undefined);
  const [situation, others, plan] = await Promise.all([
    situating,
    otherClusters(prefix),
    onePlanAtATime(prefix, async () => planStack(settings, program, $, { refresh })),
  ]);
  const changes = withReleases(changesOf(prefix, readPlan(plan.json)), situation);
  const obstacles = (await refresh) ? await obstaclesTo(settings, changes) : [];
  return {
    review: review({ prefix, firstUnfinished, shrinkBelowMajority, changes, situation, others, obstacles, remarks }),
    raw: withoutCredentials(plan.text),
  };
}

/** Reviews each cluster in a user's own plan. @param json the output of `terraform show -json` */
export async function reviewsOf(json: string): Promise<readonly Review[]> {
  const clusters = clustersIn(json);
  if (clusters.length === 0)
    throw new UserError('there is no PgraftCluster in this plan; make it of the stack that has one');
  return Promise.all(
    clusters.map(async ({ prefix, plan }) => {
      const situation = await readSituation({ prefix });
      const changes = withReleases(changesOf(prefix, plan), situation);
      const nothing = { others: [], obstacles: [], remarks: [] };
      return review({ prefix, firstUnfinished: false, shrinkBelowMajority: false, changes, situation, ...nothing });
    }),
  );
}

/** The running cluster, as far as it can be read. */
async function readSituation(settings: Pick<ClusterSettings, 'prefix'>): Promise<Situation> {
  try {
    return await withLive(settings, async (live) => {
      const look = async () => readCluster(live);
      // after an unfinished first deploy no leader is elected until the next deploy
      const view = isFirstDeployUnfinished(settings.prefix) ? await look() : await waitForLeader(look, live.clock);
      if (view === undefined) return { kind: 'absent' };
      if (live.sql !== undefined) return { kind: 'live', view: await withVerification(live, view) };
      const problem = 'its secrets are neither in this directory nor given by a server';
      return { kind: 'unknown', problem, withoutDocker: false };
    });
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    const withoutDocker = (await askWhetherDockerAnswers($, 5_000)) !== undefined;
    return { kind: 'unknown', problem: error.message, withoutDocker };
  }
}

async function obstaclesTo(settings: ClusterSettings, { nodes }: ClusterChanges): Promise<string[]> {
  if (!nodes.some(({ action }) => action === 'added' || action === 'replaced')) return [];
  const options = { sweepComes: isFirstDeployUnfinished(settings.prefix) };
  return findObstacles(clusterTopology(settings), $, options);
}

/** Remarks on the state of this checkout. */
function remarksNow({ prefix }: ClusterSettings): string[] {
  const remarks: string[] = [];
  try {
    refuseDuringDeploy(prefix);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    remarks.push('A deploy is under way: this is a moment in the middle of it. Plan again when it has ended.');
  }
  return [...remarks, ...outputRemarks(prefix)];
}

/** Plain cdktf synthesizes the default cluster to cdktf.out, and refuses if that belongs to another cluster. */
function outputRemarks(prefix: string): string[] {
  if (isInstalled || usualPrefix(projectDirectory) !== prefix) return [];
  try {
    claimOutputDirectory(join(projectDirectory, 'cdktf.out'), projectDirectory, prefix);
    return [];
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    return error.mistakes.map((mistake) => `Plain cdktf refuses to deploy: ${mistake}.`);
  }
}

async function onePlanAtATime<T>(prefix: string, work: () => Promise<T>): Promise<T> {
  makePrivateDirectory(clusterDirectory(prefix));
  return withLockOrFail(`${planDirectory(prefix)}.lock`, 'npm run plan', work, ({ pid }) => {
    return new UserError(
      `another npm run plan of cluster ${prefix} is under way (process ${pid}); run this again when that has ended`,
    );
  });
}
