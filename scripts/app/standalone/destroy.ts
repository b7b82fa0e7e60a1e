/** Removes a cluster and all its resources. Shared by npm run destroy and npx pgraft_cluster --destroy. */
import { commandName } from '../../../base/commands.mjs';
import { isLost, machineName } from '../../../cluster/hosts.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { stalePath, statePath } from '../../../cluster/state-path.js';
import { refuseWhileAttached } from '../../preflight/attached.js';
import { forgetRecord, forgetSettings, isDeployUnfinished } from '../../state/deploy-record.js';
import { InterruptedError, UserError } from '../../lib/errors.js';
import { findUnmanaged, listed, removalCommands } from '../../preflight/guards.js';
import { projectDirectory, removePrivateFile } from '../../lib/paths.js';
import type { Progress } from '../../lib/progress.js';
import { refuseWhileProtected } from '../../access/protection.js';
import { progressReport } from '../../lib/report.js';
import { removeSecrets, secretsPath } from '../../state/secrets.js';
import { $ } from '../../lib/shell.js';
import { expectOwnStates } from '../../state/terraform-state.js';
import { findTerraform } from '../../lib/terraform.js';
import { openDocker, type Docker } from '../../access/docker.js';
import { admit, withLocks } from '../../operations/entry/enter.js';
import { refuseOwnStack } from '../../operations/checks/stack-kind.js';
import { settingsForDestroy } from '../../operations/deploy/destroy-settings.js';
import { catchUpForDestroy } from './catch-up.js';
import { noteIn, progressIn } from '../../operations/deploy/deploy-lines.js';
import { expectAnswering } from '../../operations/checks/expect-machines.js';
import { removeLeftovers } from '../../operations/deploy/sweep.js';
import { removeUnusedRules } from '../../operations/firewall/remove-rules.js';
import { whyUnreachable } from '../../access/engines.js';
import { objectsOf, type RemovedObject } from '../../operations/shared/labelled-objects.js';
import { initialize } from '../saved-plan.js';
import { deployedOnLostMachines, synthesizeStandalone } from './built-in-app.js';
import { openTerraformLog, type TerraformLog } from './terraform-log.js';

export interface DestroyOptions {
  /** Confirms the removal of the objects found. @default - no confirmation is needed */
  readonly confirmed?: (found: readonly RemovedObject[]) => Promise<boolean>;
  readonly progress: Progress;
}

/**
 * @returns the removed objects; undefined when the removal was not confirmed
 * @throws UserError when the cluster is protected, or any object is left; InterruptedError
 */
export async function destroyCluster(
  declared: ClusterSettings,
  { confirmed, progress }: DestroyOptions,
): Promise<readonly RemovedObject[] | undefined> {
  const settings = settingsForDestroy(declared);
  // before the question, which would otherwise be asked in vain
  await findTerraform($);
  const docker = openDocker();
  await expectAnswering(settings.prefix, docker);
  const before = await objectsOf(settings.prefix, docker);
  // before the question, during which no lock is held
  await admit('destroy', settings.prefix, docker);
  await refuseWhileProtected(settings, docker);
  await refuseOwnStack(settings.prefix, 'destroy', docker);
  await refuseWhileAttached(settings.prefix, docker);
  if (confirmed !== undefined && !(await confirmed(before))) return undefined;
  const what = commandName('destroy');
  const removal = async () => remove(settings, before, { progress, docker, isConfirmed: confirmed !== undefined });
  return withLocks({ prefix: settings.prefix, what, docker }, () => removal);
}

interface RemovalTools {
  readonly progress: Progress;
  /** Opened before the destroy, which forgets the machines. */
  readonly docker: Docker;
  readonly isConfirmed: boolean;
}

async function remove(
  given: ClusterSettings,
  before: readonly RemovedObject[],
  { progress, docker, isConfirmed }: RemovalTools,
): Promise<readonly RemovedObject[]> {
  await expectOwnStates(given.prefix);
  const settings = await catchUpForDestroy(given, { docker, report: progressReport(progress) }, { isConfirmed });
  // read it now: the Teardown hook changes the record
  const unfinished = isDeployUnfinished(settings.prefix);
  const output = (line: string) => {
    const note = noteIn(line);
    if (note !== undefined) progress.print(note);
    const detail = progressIn(line);
    if (detail !== undefined) progress.detail(detail);
  };
  const log = openTerraformLog(settings.prefix, output);
  const { status, interruptedBy, cause } = await runDestroy(settings, log);
  let left = await objectsOf(settings.prefix, docker);
  const rest = left.length === 0 ? 'nothing is left in Docker' : `still there: ${listed(left)}`;
  if (status !== 0 && interruptedBy !== undefined) {
    throw new InterruptedError(
      interruptedBy,
      `interrupted: ${rest}; run ${commandName('destroy')} again, it removes the rest`,
    );
  }
  if (status !== 0) {
    const why = (await whyUnreachable(docker)) ?? cause;
    throw new UserError(`${why}\n${rest}; run it again. The full Terraform output is in ${log.path}`);
  }
  if (left.length > 0 && unfinished) {
    await removeLeftovers(await findUnmanaged(settings.prefix, docker), ['container', 'volume', 'network'], docker);
    left = await objectsOf(settings.prefix, docker);
  }
  if (left.length > 0) {
    throw new UserError(
      `Terraform did not know of these, and they are still there: ${listed(left)}; if they may go with all their data, run: ` +
        removalCommands(left).join(' && '),
    );
  }
  // Terraform does not run Sweep if Guard was killed, and Sweep spares a machine that has a leftover
  await removeUnusedRules(settings.prefix, { docker, report: progressReport(progress) });
  for (const machine of docker.machines?.filter(isLost) ?? []) {
    progress.print(
      `warning: ${machineName(machine)} is marked lost and was not asked; its disk may still have the data`,
    );
  }
  removeSecrets(secretsPath(settings.prefix));
  forgetSettings(settings.prefix);
  forgetRecord(settings.prefix);
  removePrivateFile(stalePath(statePath(projectDirectory, settings.prefix)));
  return before;
}

/** No saved plan: the hooks tell a destroy from a shrink by Terraform's command line (decision 0005). */
async function runDestroy(settings: ClusterSettings, log: TerraformLog): ReturnType<TerraformLog['run']> {
  // the stack reads the settings again, and a destroy may have left this one out
  const variables = { PGRAFT_PROTECT_DATA: String(settings.protectData) };
  const stack = await synthesizeStandalone(settings, { writes: true, variables });
  await initialize(stack);
  const lost = await deployedOnLostMachines(settings);
  if (lost.length > 0) {
    // a destroy ignores `removed` blocks, and would ask the machine
    const forgotten = await log.run(['state', 'rm', ...lost], stack);
    if (forgotten.interruptedBy !== undefined || forgotten.status !== 0) return { ...forgotten, status: 1 };
  }
  return log.run(['destroy', '-auto-approve', '-input=false', '-no-color'], stack);
}
