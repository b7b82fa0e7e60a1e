/** Brings the folder of a standalone cluster up to its servers, before a deploy, a plan or a destroy relies on it. */
import { commandName, projectNoun } from '../../../base/commands.mjs';
import { loadSettings } from '../../../cluster/settings/load.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { statePath } from '../../../cluster/state-path.js';
import { UnreachableError } from '../../access/docker-errors.js';
import { needsStart } from '../../access/docker.js';
import { withLive } from '../../access/open.js';
import { readCluster } from '../../access/read.js';
import { systemClock } from '../../lib/clock.js';
import { isRefusal, unless, unlessRefusal, UserError } from '../../lib/errors.js';
import { findUnmanaged } from '../../preflight/guards.js';
import { projectDirectory } from '../../lib/paths.js';
import { changeRecord } from '../../state/deploy-record.js';
import { deployedObjects, expectOwnStates } from '../../state/terraform-state.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { withLocks, type Admitted } from '../../operations/entry/enter.js';
import { takeRemembered } from '../../operations/adoption/remembered-settings.js';
import { isNewToFolder, readStanding, type Standing } from '../../operations/adoption/standing.js';
import { withoutDeniedServers } from '../../operations/deploy/start-stopped.js';
import type { Tools } from '../../operations/shared/tools.js';
import { readLocalRecord } from '../../state/deploy-record.js';

/** Milliseconds for servers that were started to report their members. */
const startDeadline = 60_000;

export interface CaughtUp {
  /** As they are now. */
  readonly settings: ClusterSettings;
  /** This folder has deployed last, and that deploy has made containers which its state lacks. */
  readonly lags: boolean;
  /** Another folder has deployed the cluster, and this one had no state of it. */
  readonly isNewHere: boolean;
  /** The servers' record of the last deploy, if that was this folder's. */
  readonly last?: Standing['last'];
}

/**
 * The caller holds the lock.
 *
 * @param startsServers whether stopped servers may be started, in order to be asked
 * @param seen what the servers have answered under that lock
 * @throws UserError when the state is another cluster's, or lacks objects of this one and cannot be rebuilt
 */
export async function catchUpForDeploy(
  given: ClusterSettings,
  tools: Tools,
  { startsServers = false, seen }: { readonly startsServers?: boolean; readonly seen?: Admitted } = {},
): Promise<CaughtUp> {
  const { prefix } = given;
  const standing = await compare(prefix, tools, seen);
  await forgetUnsavedJoin(prefix);
  const settings = withRemembered(given, standing, tools);
  const { kind, isNewHere, last } = standing;
  if (kind !== 'behind') return { settings, lags: await isLagging(prefix, standing, tools), isNewHere, last };
  if (isNewHere)
    tools.report.note(
      `another ${projectNoun} has deployed cluster ${prefix}; a deploy gives it the settings of this one. For a second cluster, set PGRAFT_PREFIX`,
    );
  try {
    if (startsServers) await startServers(settings, tools);
    return { settings: await rebuild(settings, standing, tools), lags: false, isNewHere };
  } catch (error) {
    // a state that has every object still works, and this deploy may be what brings the servers back
    if (!isRefusal(error)) throw error;
    if ((await findUnmanaged(prefix, tools.docker)).length > 0) throw new NotRebuiltError(notRebuilt(prefix, error));
    tools.report.note(`warning: ${notRebuilt(prefix, error)}`);
    return { settings, lags: false, isNewHere };
  }
}

/**
 * The caller holds the lock. A destroy goes on although the servers do not answer.
 *
 * @param isConfirmed whether the command asks, or was told not to
 * @returns the settings as they are now
 * @throws UserError when the state is another cluster's, or there is none and nobody confirms
 */
export async function catchUpForDestroy(
  given: ClusterSettings,
  tools: Tools,
  { isConfirmed = true } = {},
): Promise<ClusterSettings> {
  const { prefix } = given;
  // a state that has every object removes them all, however old it is
  if (!(await lacksContainers(prefix, tools))) return given;
  const standing = await compare(prefix, tools);
  if (standing.kind !== 'behind') return given;
  if (standing.isNewHere && !isConfirmed)
    throw new UserError(
      `nothing was removed: another ${projectNoun} has deployed cluster ${prefix}; to remove that cluster with all its data anyway, run ${commandName('destroy')}`,
    );
  const settings = withRemembered(given, standing, tools);
  return orWarning(settings, tools, async () => rebuild(settings, standing, tools));
}

/** Takes the locks only to rebuild the state. A plan is made even without Docker. */
export async function catchUpForPlan(given: ClusterSettings, tools: Tools): Promise<Omit<CaughtUp, 'isNewHere'>> {
  const { prefix } = given;
  const standing = await unless(UnreachableError, compare(prefix, tools));
  if (standing === undefined) return { settings: given, lags: false };
  const settings = withRemembered(given, standing, tools);
  if (standing.kind !== 'behind') {
    // a silent machine is the review's to report
    return { settings, lags: (await isLagging(prefix, standing, tools).catch(unlessRefusal)) === true };
  }
  const what = commandName('plan');
  // compared again, since a deploy may have ended in between
  const locked = async () => (await catchUpForDeploy(settings, tools)).settings;
  const rebuilt = async () => withLocks({ prefix, what, docker: tools.docker }, () => locked);
  return { settings: await orWarning(settings, tools, rebuilt), lags: false };
}

/** OpenTofu saves even a local state only every 20 s. One that has no container yet is for Guard to clean up after. */
async function forgetUnsavedJoin(prefix: string): Promise<void> {
  const { firstDeploy } = readLocalRecord(prefix);
  if (firstDeploy?.joins !== true) return;
  const deployed = await deployedObjects(statePath(projectDirectory, prefix));
  if (!deployed.some(({ type }) => type === 'docker_container'))
    changeRecord(prefix, { firstDeploy: { ...firstDeploy, joins: undefined } });
}

/** Until a first deploy has reached Join, each attempt runs Guard, which removes what a killed one has left. */
async function isLagging(prefix: string, { kind }: Standing, tools: Tools): Promise<boolean> {
  const { firstDeploy } = readLocalRecord(prefix);
  const isOwnDeploy = firstDeploy?.finished === false ? firstDeploy.joins === true : kind === 'last';
  return isOwnDeploy && lacksContainers(prefix, tools);
}

async function lacksContainers(prefix: string, { docker }: Tools): Promise<boolean> {
  return (await findUnmanaged(prefix, docker)).some(({ kind }) => kind === 'container');
}

async function compare(
  prefix: string,
  { docker }: Tools,
  seen?: Admitted,
): Promise<Standing & { readonly isNewHere: boolean }> {
  await expectOwnStates(prefix);
  const standing = await readStanding(prefix, docker, seen);
  return { ...standing, isNewHere: await isNewToFolder(prefix, standing, docker) };
}

function withRemembered(settings: ClusterSettings, standing: Standing, { report }: Tools): ClusterSettings {
  return takeRemembered(settings.prefix, standing, report) ? loadSettings(projectDirectory) : settings;
}

async function rebuild(settings: ClusterSettings, standing: Standing, tools: Tools): Promise<ClusterSettings> {
  // it is large, and seldom needed
  const { replaceState } = await import('./adopt.js');
  // without the servers' settings.json, a cluster that differs from the code may have been meant so
  await replaceState(settings, standing, { ...tools, keepsActual: standing.last === undefined });
  return loadSettings(projectDirectory);
}

async function startServers(settings: ClusterSettings, { docker, report }: Tools): Promise<void> {
  const { containers } = await docker.objects(settings.prefix);
  const stopped = containers.filter(needsStart).map(({ container }) => container);
  const names = await withoutDeniedServers(stopped, containers, { docker, report });
  if (names.length === 0) return;
  await report.step(`started again: ${names.join(', ')}`, async () => {
    await docker.start(names);
    const look = async () =>
      (await withLive(settings, readCluster))?.members.length ? found(true) : notYet('no server reports them');
    const fix = `see ${commandName('status')}`;
    await waitUntil('the members', look, { deadline: startDeadline, fix, clock: systemClock });
  });
}

async function orWarning(settings: ClusterSettings, { report }: Tools, work: () => Promise<ClusterSettings>) {
  try {
    return await work();
  } catch (error) {
    if (!isRefusal(error)) throw error;
    report.note(`warning: ${notRebuilt(settings.prefix, error)}`);
    return settings;
  }
}

class NotRebuiltError extends UserError {}

function notRebuilt(prefix: string, error: UserError): string {
  const lead = `the Terraform state here is missing or older than cluster ${prefix}, and cannot be rebuilt: `;
  return error instanceof NotRebuiltError ? error.message : `${lead}${error.message}`;
}
