/** Brings a cluster from any state to a healthy one. Shared by npm start and npx pgraft_cluster --init. */
import { commandName } from '../../../base/commands.mjs';
import { catalogOf } from '../../../cluster/catalog.js';
import { hookCluster } from '../../../cluster/container-definition.js';
import { fileProblems } from '../../../cluster/declared-packages.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { imageTag } from '../../../cluster/image-tag.js';
import { lossText, reportsLoss, reportsOwnBackups } from '../../../cluster/marker.js';
import { doubtsOf } from '../../../cluster/settings/doubts.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { clusterTopology } from '../../../cluster/topology.js';
import { logRedactor } from '../../plan/redact.js';
import { findShortages } from '../../preflight/capacity.js';
import {
  changeRecord,
  isDeployUnfinished,
  isFirstDeployUnfinished,
  openDeployRecord,
} from '../../state/deploy-record.js';
import { knownSecrets } from '../../state/secrets.js';
import { InterruptedError, UserError } from '../../lib/errors.js';
import { findObstacles, findUnmanaged } from '../../preflight/guards.js';
import { withOneReading } from '../../lib/one-reading.js';
import { programDirectory } from '../../lib/paths.js';
import type { Report } from '../../lib/report.js';
import { $, required } from '../../lib/shell.js';
import { findTerraform, runStacks } from '../../lib/terraform.js';
import { containersOf, openDocker, type ClusterObjects, type Docker } from '../../access/docker.js';
import { dockerOn } from '../../access/engine.js';
import type { ClusterView } from '../../access/view.js';
import { rebuildDeployedImage } from '../machines/build-image.js';
import { prepareAndEnter, refuseWhileChanging } from '../entry/enter.js';
import { expectAnswering, expectFitMachines, expectMarkedMayGo } from '../checks/expect-machines.js';
import { reconcileAll } from '../reconcile/reconcile.js';
import { catchUpForDeploy } from '../adoption/catch-up.js';
import { markDeploy } from '../adoption/last-deploy.js';
import { sweepKilledDeploy } from './sweep-killed.js';
import { removeLeftovers } from './sweep.js';
import { onTheirEngines, whyUnreachable } from '../../access/engines.js';
import { engineFix } from '../../access/docker-errors.js';
import { refreshSecrets } from '../../access/recover-secrets.js';

export interface StartOptions {
  readonly report: Report;
  /** Called after the preflight checks have passed, before anything is created. */
  readonly beforeDeploy?: () => void;
  /**
   * Called when stopped servers run again, before anything is changed. Throws to stop there. `isNewHere` says that
   * another checkout has deployed the cluster, and this one had no state of it.
   */
  readonly confirm?: (settings: ClusterSettings, isNewHere: boolean) => Promise<void>;
  /** The data is from a backup, which has no slots. Their loss is then no failure. @default false */
  readonly isRestored?: boolean;
  /** Receives each line that Terraform prints. */
  readonly output: (line: string) => void;
}

/**
 * Creates what is missing, starts stopped containers, and waits until npm run status would call the cluster healthy.
 *
 * @throws UserError when a preflight check fails (nothing was created) or a later step fails; InterruptedError
 */
export async function startCluster(given: ClusterSettings, options: StartOptions): Promise<ClusterView> {
  return withOneReading(async () => checkAndStart(given, options));
}

async function checkAndStart(given: ClusterSettings, options: StartOptions): Promise<ClusterView> {
  const { prefix } = given;
  refuseWhileChanging(prefix);
  // the warnings of this stack's synthesis are printed only by the cdktf CLI
  for (const doubt of doubtsOf(given)) options.report.note(`warning: ${doubt}`);
  if (given.hosts !== undefined) {
    const remarks = await options.report.step('the machines answer, and reach each other', async () => {
      await expectAnswering(prefix, openDocker());
      return expectFitMachines(clusterOf(given), openDocker());
    });
    for (const remark of remarks) options.report.note(`warning: ${remark}`);
  }
  const prepare = async () => {
    const tools = { docker: openDocker(), report: options.report };
    const { settings, isLast, isNewHere } = await catchUpForDeploy(given, tools, { startsServers: true });
    const cluster = clusterOf(settings);
    // Leftovers of a killed deploy would fail the preflight checks. Before the first deploy there are none, and the
    // directory for the record does not exist yet.
    const hasDeployed = openDeployRecord(prefix).read() !== undefined;
    if (hasDeployed) await sweep(settings, isLast, options.report);
    const terraform = await preflight(settings, cluster, options.report);
    return async () => {
      if (!hasDeployed) await sweep(settings, isLast, options.report);
      return startClusterLocked(settings, cluster, terraform, { ...options, isNewHere });
    };
  };
  return prepareAndEnter('start', { prefix, what: commandName('start') }, prepare);
}

function clusterOf(settings: ClusterSettings): HookCluster {
  return hookCluster(settings, imageTag(programDirectory, settings));
}

async function sweep(settings: ClusterSettings, isLast: boolean, report: Report): Promise<void> {
  for (const name of await sweepKilledDeploy(settings, openDocker(), { isLast }))
    report.note(`removed ${name}, which a killed deploy left`);
}

/** Creates nothing, not even the directory of the lock. @returns the Terraform binary to use */
async function preflight(settings: ClusterSettings, { server }: HookCluster, report: Report): Promise<string> {
  const { prefix } = settings;
  const docker = openDocker();
  const topology = clusterTopology(settings);
  return report.step('ports and names are free, memory and disk suffice', async () => {
    // after a killed first deploy the Guard hook cleans up, under Terraform's lock
    const sweepComes = isFirstDeployUnfinished(prefix);
    // volumes may already hold data, so they are reused
    if (isDeployUnfinished(prefix) && !sweepComes) {
      await removeLeftovers(await findUnmanaged(prefix, docker), ['container', 'network'], docker);
    }
    const [program, ...found] = await Promise.all([
      findTerraform($),
      findObstacles(topology, docker, { sweepComes }),
      findShortages(topology, server, docker),
    ]);
    const obstacles = [...fileProblems(server.packageFiles), ...found.flat()];
    if (obstacles.length > 0) throw new UserError(`nothing was created: ${obstacles.join('\n       ')}`);
    return program;
  });
}

async function startClusterLocked(
  settings: ClusterSettings,
  cluster: HookCluster,
  terraform: string,
  { report, beforeDeploy, confirm, output, isRestored, isNewHere }: StartOptions & { readonly isNewHere: boolean },
): Promise<ClusterView> {
  const { prefix } = settings;
  const docker = openDocker();
  beforeDeploy?.();
  await startStopped(await docker.objects(prefix), docker, report);
  await rebuildDeployedImage(cluster, { docker, report });
  await refreshSecrets(docker, prefix);
  await expectMarkedMayGo(settings, docker);
  await confirm?.(settings, isNewHere);
  await markDeploy(prefix, docker);
  changeRecord(prefix, { unfinished: true });
  const secrets = knownSecrets(prefix);
  const logLine = logRedactor();
  const redact = (line: string) => logLine(line, secrets);
  const { status, interruptedBy, cause, log } = await runStacks('deploy', settings, terraform, output, redact);
  if (status !== 0 && interruptedBy !== undefined) {
    throw new InterruptedError(
      interruptedBy,
      `interrupted: what was made so far stays; ${commandName('start')} resumes from there, ` +
        `and ${commandName('destroy')} removes the whole cluster with all its data`,
    );
  }
  // running it again would not help
  if (status !== 0 && reportsLoss(cause)) throw new UserError(lossText(cluster));
  if (status !== 0 && reportsOwnBackups(cause)) throw new UserError(cause);
  if (status !== 0) {
    const why = (await whyUnreachable(docker)) ?? cause;
    throw new UserError(`${why}\n${commandName('start')} resumes from there; the full Terraform output is in ${log}`);
  }
  changeRecord(prefix, { unfinished: undefined });
  const { dockerProvider } = settings;
  return reconcileAll({ cluster, catalog: catalogOf(settings) }, { report, dockerProvider, isRestored });
}

/** Terraform would recreate a stopped container because it publishes no ports (provider/README.md). */
export async function startStopped(objects: ClusterObjects, docker: Docker, report: Report): Promise<void> {
  const containers = containersOf(objects);
  const paused = containers.filter(({ status }) => status === 'paused').map(({ container }) => container);
  if (paused.length > 0) {
    const commands = await onTheirEngines(docker, paused, String, async (engine, own) =>
      Promise.resolve(`${dockerOn(engine)} unpause ${own.join(' ')}`),
    );
    throw new UserError(
      `${paused.join(', ')}: paused in Docker, and this command does not unpause containers; run ${commands.join(' && ')}, then ${commandName('start')}`,
    );
  }
  // a container that never started is left for Terraform to recreate, possibly with other settings
  const stopped = containers.filter(({ status }) => status === 'exited');
  const stranded = stopped.filter(({ lostNetwork }) => lostNetwork).map(({ container }) => container);
  if (stranded.length > 0) {
    // Terraform recreates them with their volumes
    await report.step(
      `their network is gone, so they are recreated with their data: ${stranded.join(', ')}`,
      async () =>
        onTheirEngines(docker, stranded, String, async (engine, own) =>
          required(await engine.remove('container', own), 'docker container rm', engineFix),
        ),
    );
  }
  const names = stopped.map(({ container }) => container).filter((container) => !stranded.includes(container));
  if (names.length === 0) return;
  await report.step(`started again: ${names.join(', ')}`, async () => docker.start(names));
}
