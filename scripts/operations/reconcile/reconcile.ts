/** Runs the steps: a hook runs its own, and `start` all of them. */
import { lastingPart, type Declaration } from '../../../cluster/declaration.js';
import { readHookCall, readHookCatalog } from '../../../cluster/hook-input.js';
import type { HookName } from '../../../cluster/hooks.js';
import { openDocker } from '../../access/docker.js';
import { modeIn } from '../../access/mode.js';
import { refreshSecrets } from '../../access/recover-secrets.js';
import { isPassive } from '../../access/site.js';
import type { ClusterView } from '../../access/view.js';
import { UserError } from '../../lib/errors.js';
import { openReport, type Report } from '../../lib/report.js';
import { siteRefusal } from '../sites/rules.js';
import { awaitServers, awaitVerdict, expectFollowing } from './health.js';
import { look } from './look.js';
import { Sessions } from './sessions.js';
import type { Fact, Run, Step, Work } from '../shared/step.js';
import { steps } from './steps.js';

/**
 * Runs the steps of `hook` with what Terraform has handed to this process.
 *
 * @param first work of that hook alone, which may change the cluster's mode. @default - there is none
 */
export async function reconcileHook(hook: HookName, report: Report = openReport(), first?: Work): Promise<void> {
  const declaration = { cluster: readHookCall(hook, process.env).cluster, catalog: readHookCatalog(process.env) };
  const own = steps.filter(({ hooks }) => hooks.includes(hook));
  await runPass(declaration, { report, hook, first, steps: own }, () => undefined);
}

export interface ReconcileOptions extends Partial<Pick<Run, 'storedBy' | 'isRestored' | 'hasDeployed'>> {
  readonly report: Report;
  /** For the status page. */
  readonly dockerProvider?: ClusterView['provider'];
}

/**
 * Runs every step. Call it under the cluster's lock, when all declared containers exist and were started.
 *
 * @returns the status, which is healthy but for outsideProblems(), and with `hasDeployed` but for its backups
 * @throws UserError when a step fails, or the cluster does not become healthy
 */
export async function reconcileAll(declaration: Declaration, options: ReconcileOptions): Promise<ClusterView> {
  return runPass(lastingPart(declaration), { ...options, steps }, async (run) => {
    if (run.healthy !== undefined) return run.healthy;
    if (isPassive(run.site ?? {})) return expectFollowing(run);
    await awaitServers(run);
    return awaitVerdict(run);
  });
}

/** Like reconcileAll(), for a cluster that needs a deploy. Its `nodes` are those that run. It does not wait for health. */
export async function reconcileBeforeDeploy(declaration: Declaration, options: ReconcileOptions): Promise<void> {
  const needed = steps.filter(({ beforeDeploy }) => beforeDeploy === true);
  await runPass(lastingPart(declaration), { ...options, steps: needed }, () => undefined);
}

interface Pass extends ReconcileOptions {
  readonly hook?: HookName;
  readonly first?: Work | undefined;
  readonly steps: readonly Step[];
}

/** Observes the cluster, applies the steps that are due, and observes again what one of them has changed. */
async function runPass<T>(declaration: Declaration, pass: Pass, finish: (run: Run) => T | Promise<T>): Promise<T> {
  const { cluster } = declaration;
  const tools = { docker: openDocker(), sessions: new Sessions(cluster.prefix, pass.dockerProvider) };
  const applyIfDue = async (run: Run, work: Work, later: readonly Work[]) => {
    if (!work.isDue(run)) return;
    const outdated = await work.apply(run);
    if (outdated === 'all') tools.sessions.close();
    const facts = factsOf(later).filter((fact) => outdated === 'all' || outdated.includes(fact));
    if (facts.length > 0) run.seen = await look(cluster, facts, tools, outdated === 'all' ? undefined : run.seen);
  };
  try {
    const seen = await look(cluster, factsOf([pass.first ?? [], pass.steps].flat()), tools);
    const run = openRun(declaration, pass, { ...tools, seen });
    if (pass.first !== undefined) await applyIfDue(run, pass.first, pass.steps);
    const { mode, site } = modeIn(run.seen);
    const refusal = siteRefusal(cluster, site);
    if (refusal !== undefined) throw new UserError(refusal);
    run.site = site;
    const ofMode = pass.steps.filter(({ modes }) => modes[mode] === 'run');
    for (const [index, step] of ofMode.entries()) await applyIfDue(run, step, ofMode.slice(index + 1));
    if (run.failure !== undefined) throw run.failure;
    return await finish(run);
  } finally {
    tools.sessions.close();
  }
}

/** The mode needs the records, and a login the secrets. */
function factsOf(works: readonly Work[]): Fact[] {
  return works.flatMap(({ reads = [] }) => ['records' as const, 'secrets' as const, ...reads]);
}

function openRun(
  { cluster, catalog }: Declaration,
  { hook, storedBy, isRestored, hasDeployed, report }: Pass,
  { docker, sessions, seen }: Pick<Run, 'docker' | 'seen'> & { readonly sessions: Sessions },
): Run {
  let hasSecrets = false;
  const withLive: Run['withLive'] = async (work) => {
    // once, because a step may send or write them
    if (!hasSecrets) {
      hasSecrets = true;
      await refreshSecrets(docker, cluster.prefix, undefined, run.seen);
    }
    return work(await sessions.open());
  };
  const withNewLive: Run['withLive'] = async (work) => {
    sessions.close();
    return withLive(work);
  };
  const run = {
    cluster,
    catalog,
    hook,
    storedBy,
    isRestored,
    hasDeployed,
    report,
    docker,
    seen,
    withLive,
    withNewLive,
  };
  return run;
}
