/** From whatever there is to a healthy cluster: what npm start and npx pgraft_cluster --init both do. */
import { imageTag } from '../../cluster/image-tag.js';
import type { ClusterSettings } from '../../cluster/settings.js';
import { reloadableLines } from '../../cluster/postgres-settings.js';
import { clusterTopology } from '../../cluster/topology.js';
import { findShortages } from '../lib/capacity.js';
import { changeRecord, isDeployUnfinished, openDeployRecord, openPauseNote } from '../lib/deploy-record.js';
import { askWhetherDockerAnswers } from '../lib/docker-answer.js';
import { InterruptedError, UserError } from '../lib/errors.js';
import { isFirstDeployUnfinished } from '../lib/first-deploy.js';
import { findObstacles, findUnmanaged } from '../lib/guards.js';
import { refuseDuringDeploy, refuseDuringOperation, withOperation } from '../lib/operation.js';
import { programDirectory } from '../lib/paths.js';
import { within, type Report } from '../lib/report.js';
import { $ } from '../lib/shell.js';
import { findTerraform, runStacks } from '../lib/terraform.js';
import { containersOf, openDocker } from '../status/docker.js';
import { askState } from '../status/node-state.js';
import { withLive, type Live } from '../status/open.js';
import { openWatch, readCluster } from '../status/read.js';
import type { ClusterView } from '../status/view.js';
import { handOverBackups } from './hand-over-backups.js';
import { sendSecrets, offerSettings } from './send-secrets.js';
import { endPause } from './pause.js';
import { settle } from './settle.js';
import { removeLeftovers } from './sweep.js';
import { sweepKilledDeploy } from './sweep-killed.js';
import { openWayIn } from './way-in.js';

export interface BringUpOptions {
  readonly report: Report;
  /** Called when nothing stands in the way any more, before anything is created. */
  readonly beforeDeploy?: () => void;
  /** Hears each line that Terraform prints. */
  readonly output: (line: string) => void;
}

/**
 * Create what is missing, start what was stopped, and wait until the cluster is healthy.
 *
 * @throws UserError before anything is created when something stands in the way; later when a step fails; InterruptedError
 */
export async function bringUp(settings: ClusterSettings, options: BringUpOptions): Promise<ClusterView> {
  const { prefix } = settings;
  refuseDuringOperation(prefix);
  refuseDuringDeploy(prefix);
  // what a killed one left would stand in the way; before the first one there is nothing, nor a directory to note that in
  const hasDeployed = openDeployRecord(prefix).read() !== undefined;
  if (hasDeployed) await sweep(settings, options.report);
  const terraform = await prepare(settings, options.report);
  return withOperation(prefix, 'npm start', async () => {
    if (!hasDeployed) await sweep(settings, options.report);
    return bringUpAlone(settings, terraform, options);
  });
}

async function sweep(settings: ClusterSettings, report: Report): Promise<void> {
  for (const name of await sweepKilledDeploy(settings, $)) report.note(`removed ${name}, which a killed deploy left`);
}

/** What stands in the way; nothing is created, the directory of the lock neither. @returns the Terraform to use */
async function prepare(settings: ClusterSettings, report: Report): Promise<string> {
  const { prefix } = settings;
  return report.step('ports and names are free, memory and disk suffice', async () => {
    // after a killed first deploy the hook Guard does that, under Terraform's lock
    const sweepComes = isFirstDeployUnfinished(prefix);
    // a volume may hold data by now, so it is gone on with instead
    if (isDeployUnfinished(prefix) && !sweepComes) {
      await removeLeftovers(await findUnmanaged(prefix, $), ['container', 'network'], $);
    }
    const looked = findObstacles(clusterTopology(settings), $, { sweepComes });
    const [program, obstacles] = await Promise.all([findTerraform($), looked]);
    const { memory = 0, packages, postgresRelease } = settings;
    const image = imageTag(programDirectory, packages, postgresRelease);
    obstacles.push(...(await findShortages(clusterTopology(settings), { image, memory }, $)));
    if (obstacles.length > 0) throw new UserError(`nothing was created: ${obstacles.join('\n       ')}`);
    return program;
  });
}

async function bringUpAlone(
  settings: ClusterSettings,
  terraform: string,
  { report, beforeDeploy, output }: BringUpOptions,
): Promise<ClusterView> {
  const { prefix } = settings;
  beforeDeploy?.();
  await startStopped(prefix, report);
  // a server that is replaced may need it to come back
  await withLive(settings, async (live) => letIn(await readCluster(live), live, report));
  changeRecord(prefix, { unfinished: true });
  const { status, interruptedBy, cause, log } = await runStacks('deploy', settings, terraform, output);
  if (status !== 0 && interruptedBy !== undefined) {
    throw new InterruptedError(
      interruptedBy,
      'interrupted: what was made so far stays; npm start goes on from there, npm run destroy removes it',
    );
  }
  if (status !== 0) {
    const why = (await askWhetherDockerAnswers($)) ?? cause;
    throw new UserError(`${why}\nnpm start goes on from there; all that Terraform said is in ${log}`);
  }
  changeRecord(prefix, { unfinished: undefined });
  return withLive(settings, async (live) => {
    await tellForgetful(settings, live, report);
    await takeBackSettings(settings, live, report);
    await handOverBackups(
      { prefix, nodes: clusterTopology(settings).nodes, backup: settings.backup },
      { docker: live.docker, report: within(() => undefined) },
    );
    const view = await readCluster(live);
    // a deploy that was killed while the primary restarted in place, and was then set back
    if (view !== undefined) await endPause(live, view, openPauseNote(prefix));
    await letIn(view, live, report);
    return report.step('the cluster is healthy', async (progress) =>
      settle(openWatch(live, live.clock), live.clock, progress),
    );
  });
}

async function letIn(view: ClusterView | undefined, live: Live, report: Report): Promise<void> {
  const problem = view === undefined ? undefined : await openWayIn(view, live);
  if (problem !== undefined) report.note(problem);
}

/** Terraform has no hook for a volume that was emptied, or spoilt, under its container. */
async function tellForgetful(settings: ClusterSettings, { docker, secrets }: Live, report: Report): Promise<void> {
  if (secrets?.formed !== true) return;
  const { nodes } = clusterTopology(settings);
  const answers = await Promise.all(
    nodes.map(async ({ container }) => ({ container, answer: await askState(docker, container, 5_000) })),
  );
  const forgetful = answers.filter(({ answer }) => answer.asked && answer.state.configured === 'no');
  for (const { container } of forgetful) {
    await report.step(`${container} gets the secrets again`, async () =>
      sendSecrets(container, { docker, secrets, nodes }),
    );
  }
}

/** What the servers were given by somebody else, or what was damaged: the deploy only hands over what has changed since the last one. */
async function takeBackSettings(settings: ClusterSettings, { docker }: Live, report: Report): Promise<void> {
  const reloadable = reloadableLines(settings);
  const { nodes } = clusterTopology(settings);
  await Promise.all(nodes.map(async ({ container }) => offerSettings(container, { docker, reloadable, report })));
}

/** Terraform would make a stopped container anew, since it publishes no ports (provider/README.md); so those that were stopped by hand are started here. */
async function startStopped(prefix: string, report: Report): Promise<void> {
  const docker = openDocker($);
  const containers = containersOf(await docker.objects(prefix));
  const paused = containers.filter(({ status }) => status === 'paused').map(({ container }) => container);
  if (paused.length > 0) {
    throw new UserError(
      `${paused.join(', ')}: paused, and stays so until you say otherwise; run docker unpause ${paused.join(' ')}, then npm start`,
    );
  }
  // one that was created and could never be started is Terraform's to make anew, maybe with other settings
  const stopped = containers.filter(({ status }) => status === 'exited');
  if (stopped.length === 0) return;
  const names = stopped.map(({ container }) => container);
  await report.step(`started again: ${names.join(', ')}`, async () => docker.start(names));
}
