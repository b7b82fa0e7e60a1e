/** Runs the steps: a hook runs its own, and `start` all of them. */
import { lastingPart, type Declaration } from '../../../cluster/declaration.js';
import { readHookCall, readHookCatalog } from '../../../cluster/hook-input.js';
import type { HookName } from '../../../cluster/hooks.js';
import { openDocker } from '../../access/docker.js';
import { readMode } from '../../access/mode.js';
import { withDeployedLive, withLive } from '../../access/open.js';
import { isPassive } from '../../access/site.js';
import type { ClusterView } from '../../access/view.js';
import { UserError } from '../../lib/errors.js';
import { openReport, type Report } from '../../lib/report.js';
import { withOneReading } from '../../lib/one-reading.js';
import { siteRefusal } from '../sites/rules.js';
import { awaitServers, awaitVerdict, expectFollowing } from './health.js';
import type { Run, Step } from '../shared/step.js';
import { steps } from './steps.js';

/** Runs the steps of `hook` with what Terraform has handed to this process. */
export async function reconcileHook(hook: HookName, report: Report = openReport()): Promise<void> {
  const declaration = { cluster: readHookCall(hook, process.env).cluster, catalog: readHookCatalog(process.env) };
  await runSteps({ ...openRun(declaration, { report }), hook }, ({ hooks }) => hooks.includes(hook));
}

export interface ReconcileOptions extends Partial<Pick<Run, 'storedBy' | 'isRestored'>> {
  readonly report: Report;
  /** For the status page. */
  readonly dockerProvider?: ClusterView['provider'];
}

/**
 * Runs every step. Call it under the cluster's lock, when all declared containers exist and were started.
 *
 * @returns the status, which is healthy but for outsideProblems()
 * @throws UserError when a step fails, or the cluster does not become healthy
 */
export async function reconcileAll(declaration: Declaration, options: ReconcileOptions): Promise<ClusterView> {
  const run = openRun(lastingPart(declaration), options);
  await runSteps(run, () => true);
  if (run.healthy !== undefined) return run.healthy;
  if (isPassive(run.site ?? {})) return expectFollowing(run);
  await awaitServers(run);
  return awaitVerdict(run);
}

/** Like reconcileAll(), for a cluster that needs a deploy. Its `nodes` are those that run. It does not wait for health. */
export async function reconcileBeforeDeploy(declaration: Declaration, options: ReconcileOptions): Promise<void> {
  await runSteps(openRun(lastingPart(declaration), options), ({ beforeDeploy }) => beforeDeploy === true);
}

function openRun({ cluster, catalog }: Declaration, { dockerProvider, storedBy, ...rest }: ReconcileOptions): Run {
  let hasSecrets = false;
  const connect: Run['withLive'] = async (work) => {
    // the servers are asked for them once
    const open = hasSecrets ? withLive : withDeployedLive;
    hasSecrets = true;
    return open({ prefix: cluster.prefix, dockerProvider }, work);
  };
  return { cluster, catalog, hook: undefined, storedBy, docker: openDocker(), withLive: connect, ...rest };
}

async function runSteps(run: Run, isDue: (step: Step) => boolean): Promise<void> {
  await withOneReading(async () => {
    const { mode, site } = await readMode(run.cluster.prefix, run.docker);
    const refusal = siteRefusal(run.cluster, site);
    if (refusal !== undefined) throw new UserError(refusal);
    run.site = site;
    const due = steps.filter((step) => isDue(step) && step.modes[mode] === 'run');
    for (const step of due) await step.run(run);
  });
}
