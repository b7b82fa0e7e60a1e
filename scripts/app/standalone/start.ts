/** Brings a standalone cluster from any state to a healthy one, for start, deploy, restore and pgraft_cluster --init. */
import { isDeepStrictEqual } from 'node:util';
import { commandName } from '../../../base/commands.mjs';
import { catalogOf } from '../../../cluster/catalog.js';
import { hookCluster } from '../../../cluster/container-definition.js';
import { fileProblems } from '../../../cluster/declared-packages.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hookAddress } from '../../../cluster/hooks.js';
import { machinesOf } from '../../../cluster/hosts.js';
import { imageTag } from '../../../cluster/image-tag.js';
import { doubtsOf } from '../../../cluster/settings/doubts.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { clusterTopology } from '../../../cluster/topology.js';
import { containersOf, openDocker, type ClusterObjects } from '../../access/docker.js';
import { whyUnreachable } from '../../access/engines.js';
import { refreshSecrets } from '../../access/recover-secrets.js';
import type { ClusterView } from '../../access/view.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import { once } from '../../lib/once.js';
import { seemsStandalone } from '../../lib/own-stack.js';
import { programDirectory } from '../../lib/paths.js';
import type { Report } from '../../lib/report.js';
import { $ } from '../../lib/shell.js';
import { findTerraform } from '../../lib/terraform.js';
import { expectAnswering, expectFitMachines, expectMarkedMayGo } from '../../operations/checks/expect-machines.js';
import { beginReview, type PendingReview } from '../../operations/checks/plan-review.js';
import { startStopped } from '../../operations/deploy/start-stopped.js';
import { removeLeftovers } from '../../operations/deploy/sweep.js';
import { prepareAndEnter, refuseWhileChanging } from '../../operations/entry/enter.js';
import { rebuildDeployedImage } from '../../operations/machines/build-image.js';
import { reconcileAll } from '../../operations/reconcile/reconcile.js';
import type { Review } from '../../plan/review.js';
import { findShortages } from '../../preflight/capacity.js';
import { findObstacles, findUnmanaged, findUnproven } from '../../preflight/guards.js';
import { isDeployUnfinished, isNewAttempt, readLocalRecord, rememberSettings } from '../../state/deploy-record.js';
import { deploy } from '../deploy.js';
import type { SavedPlan } from '../saved-plan.js';
import { applyStandalone } from './apply.js';
import { synthesizeStandalone } from './built-in-app.js';
import { catchUpForDeploy, type CaughtUp } from './catch-up.js';
import { withPickedPort } from './pick-page-port.js';
import { openTerraformLog } from './terraform-log.js';

/** A change that is planned, and not applied yet. */
export interface PlannedChange extends Pick<CaughtUp, 'settings' | 'isNewHere'> {
  readonly plan: SavedPlan;
  readonly review: () => Promise<Review>;
}

export interface StartOptions {
  readonly report: Report;
  /** Called after the preflight checks have passed, before anything is created. */
  readonly beforeDeploy?: () => void;
  /** Called when stopped servers run again and the plan is saved. Throws to stop there. */
  readonly confirm?: (change: PlannedChange) => Promise<void>;
  /** `confirm` always asks for the review, which checks the machines too. @default false */
  readonly isReviewed?: boolean;
  /** The data is from a backup, which has no slots. Their loss is then no failure. @default false */
  readonly isRestored?: boolean;
  /** A new cluster on the loopback publishes its status page, at ports that are picked now. @default false */
  readonly picksPagePort?: boolean;
  /** Receives each line that Terraform prints. */
  readonly output: (line: string) => void;
}

/**
 * Creates what is missing, starts stopped containers, and waits until npm run status would call the cluster healthy.
 * It holds the cluster's locks from before the plan to the end.
 *
 * @throws UserError when a preflight check fails (nothing was created) or a later step fails; InterruptedError
 */
export async function startCluster(given: ClusterSettings, options: StartOptions): Promise<ClusterView> {
  const { prefix } = given;
  const { report } = options;
  refuseWhileChanging(prefix);
  // the warnings of this stack's synthesis are printed only by the cdktf CLI
  for (const doubt of doubtsOf(given)) report.note(`warning: ${doubt}`);
  await checkHosts(given, options);
  return prepareAndEnter('start', { prefix, what: commandName('start') }, async (seen) => {
    const docker = openDocker();
    const found = await catchUpForDeploy(given, { docker, report }, { startsServers: true, seen });
    const picked = options.picksPagePort === true ? await withPickedPort(found.settings, docker) : undefined;
    const caughtUp = { ...found, settings: picked ?? found.settings };
    const checkRoom = once(async () => {
      await preflight(caughtUp, report);
      options.beforeDeploy?.();
    });
    // before the checkout's lock, so that a first start which is refused leaves no directory
    if (!seemsStandalone(prefix)) await checkRoom();
    return async () => {
      // before the synthesis, which reads the settings for itself
      if (picked !== undefined) rememberSettings(prefix, { pagePort: picked.healthPort });
      return deployStandalone(caughtUp, checkRoom, options);
    };
  });
}

/** The caller holds both locks. */
async function deployStandalone(
  { settings, lags, isNewHere, last }: CaughtUp,
  checkRoom: () => Promise<void>,
  { report, confirm, isReviewed = false, isRestored, output }: StartOptions,
): Promise<ClusterView> {
  const { prefix, dockerProvider } = settings;
  const [cluster, docker] = [clusterOf(settings), openDocker()];
  const log = openTerraformLog(prefix, output);
  let pending: PendingReview | undefined;
  const pendingReview = () => (pending ??= beginReview(settings));
  const wakeServers = async () => {
    const objects = await docker.objects(prefix);
    // a port that is taken would fail their start in Docker's words
    if (hasStopped(objects)) await checkRoom();
    await startStopped(objects, docker, report, lags ? await findUnproven(prefix, docker) : []);
    await rebuildDeployedImage(cluster, { docker, report });
  };
  const askServers = async () => {
    await refreshSecrets(docker, prefix);
    await expectMarkedMayGo(settings, docker);
    if (isReviewed) await pendingReview().anticipated;
  };
  // these run while Terraform plans, and must not outlast the locks
  let checks: Promise<unknown> = Promise.resolve();
  let isPlanned = false;
  return deploy({
    async prepare() {
      const [stack] = await allEnded([synthesizeStandalone(settings, { writes: true }), wakeServers()]);
      checks = allEnded([checkRoom(), askServers()]);
      checks.catch(() => undefined);
      return { ...stack, replace: joinOfRestore(prefix), isWhole: !lags, note: report.note.bind(report) };
    },
    async approve(plan) {
      isPlanned = true;
      await checks;
      log.add([...plan.text.split('\n'), '']);
      // what the repair could not add to the state is an obstacle now
      if (lags) await preflight({ settings, lags: false }, report);
      const review = async () => pendingReview().review({ json: await plan.json(), isBlind: plan.isBlind });
      await confirm?.({ settings, isNewHere, plan, review });
      return plan;
    },
    apply: async (plan) =>
      applyStandalone({ ...plan, env: { ...plan.env, ...pending?.hookVariables() } }, cluster, { log, last }),
    async finish({ isEmpty }) {
      // a restored cluster has a new archive, which must work
      const hasDeployed = !isEmpty && isRestored !== true;
      return reconcileAll(
        { cluster, catalog: catalogOf(settings) },
        { report, dockerProvider, isRestored, hasDeployed },
      );
    },
  }).catch(async (error: unknown) => {
    // the refusal of a check says more than Terraform's error for the same cause
    await (isRefusal(error) ? checks : checks.catch(() => undefined));
    if (isPlanned || !isRefusal(error)) throw error;
    log.add([error.message]);
    const silence = await whyUnreachable(docker);
    throw silence === undefined ? error : new UserError(silence);
  });
}

function hasStopped(objects: ClusterObjects): boolean {
  return containersOf(objects).some(({ status }) => status !== 'running');
}

/** Like Promise.all(), but it leaves nothing running when it throws. */
async function allEnded<A, B>(work: readonly [Promise<A>, Promise<B>]): Promise<[A, B]> {
  await Promise.allSettled(work);
  return Promise.all(work);
}

/** Join restores the data, and a state that has outlived the volumes says that it has run. So it has to be replaced. */
function joinOfRestore(prefix: string): string | undefined {
  return readLocalRecord(prefix).restore && hookAddress('join');
}

function clusterOf(settings: ClusterSettings): HookCluster {
  return hookCluster(settings, imageTag(programDirectory, settings));
}

async function checkHosts(settings: ClusterSettings, { report, isReviewed = false }: StartOptions): Promise<void> {
  const { prefix, hosts } = settings;
  if (hosts === undefined) return;
  if (isReviewed && (await mayCheckLater(settings))) return;
  const remarks = await report.step('the machines answer, and reach each other', async () => {
    await expectAnswering(prefix, openDocker());
    return expectFitMachines(clusterOf(settings), openDocker());
  });
  for (const remark of remarks) report.note(`warning: ${remark}`);
}

/** The review checks the machines too. That is early enough if no machine is new, and nothing has to be started before it. */
async function mayCheckLater(settings: ClusterSettings): Promise<boolean> {
  const { prefix } = settings;
  const deployed = machinesOf(readLocalRecord(prefix));
  if (!seemsStandalone(prefix) || !isDeepStrictEqual(deployed, machinesOf(settings))) return false;
  const docker = openDocker();
  await expectAnswering(prefix, docker);
  return !hasStopped(await docker.objects(prefix));
}

/** Creates nothing, not even the directory of the lock. */
async function preflight({ settings, lags }: Pick<CaughtUp, 'settings' | 'lags'>, report: Report): Promise<void> {
  const { prefix } = settings;
  const docker = openDocker();
  const topology = clusterTopology(settings);
  const { server } = clusterOf(settings);
  await report.step('ports and names are free, memory and disk suffice', async () => {
    // after a killed first deploy the Guard hook cleans up, under Terraform's lock
    const sweepComes = isNewAttempt(prefix);
    // nothing proves that what a new machine has is this state's, so the repair of the state leaves it over
    if (isDeployUnfinished(prefix) && !sweepComes)
      await removeLeftovers(await findUnmanaged(prefix, docker), lags ? ['network'] : ['container', 'network'], docker);
    const [, ...found] = await Promise.all([
      findTerraform($),
      findObstacles(topology, docker, { sweepComes: sweepComes || lags }),
      findShortages(topology, server, docker),
    ]);
    const obstacles = [...fileProblems(server.packageFiles), ...found.flat()];
    if (obstacles.length > 0) throw new UserError(`nothing was created: ${obstacles.join('\n       ')}`);
  });
}
