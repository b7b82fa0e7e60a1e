/** Called by main.ts before a plain cdktf deploy or destroy: takes the lock, catches up with the servers, and repairs the state after a killed deploy. */
import { resolve } from 'node:path';
import { claimOutputDirectory } from '../../../cluster/state-path.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import type { Docker } from '../../access/docker.js';
import { claimDeploy } from '../../lib/operation.js';

/**
 * @param outdir where the stack is about to be synthesized
 * @param root absolute path of the project
 * @returns the settings to synthesize, with those that the servers remember
 * @throws UserError naming the running operation or the obstacle; SettingsError when `outdir` belongs to another
 *   cluster. In both cases nothing was synthesized
 */
export async function beginDeploy(settings: ClusterSettings, outdir: string, root: string): Promise<ClusterSettings> {
  const { prefix } = settings;
  const begun = claimDeploy(prefix, { outdir: resolve(outdir) });
  claimOutputDirectory(outdir, root, prefix);
  if (begun === undefined) return settings;
  // imported lazily: most synth runs are read-only and do not need these modules
  const { openDocker } = await import('../../access/docker.js');
  const docker = openDocker();
  const { expectAnswering, expectMarkedMayGo } = await import('../../operations/checks/expect-machines.js');
  await expectAnswering(prefix, docker);
  // not enter(): cdktf has had the operation lock since before it synthesizes, and keeps it after this process
  const { admit } = await import('../../operations/entry/enter.js');
  await admit(begun, prefix, docker);
  if (begun === 'deploy') await expectMarkedMayGo(settings, docker);
  // What another operator's deploy is creating looks like a leftover. The first hook takes the lock again, for as long
  // as Terraform runs, which can outlive cdktf.
  const { withMachines } = await import('../../operations/machines/lock.js');
  const prepare = begun === 'deploy' ? prepareDeploy : prepareDestroy;
  return withMachines(prefix, `cdktf ${begun}`, async () => prepare(settings, docker), docker);
}

async function prepareDeploy(given: ClusterSettings, docker: Docker): Promise<ClusterSettings> {
  const { catchUpForDeploy } = await import('./catch-up.js');
  const { settings, lags } = await catchUpForDeploy(given, { docker, report: await openPlainReport() });
  if (lags) await repairState(settings);
  const { markDeploy } = await import('../../operations/adoption/last-deploy.js');
  await markDeploy(settings.prefix, docker);
  return settings;
}

/** As a deploy does before its review. cdktf then makes its own plan, from the repaired state. */
async function repairState(settings: ClusterSettings): Promise<void> {
  const { synthesizeStandalone } = await import('./built-in-app.js');
  const { initialize, makePlan, withPlanFile } = await import('../saved-plan.js');
  const { resumeStack } = await import('../resume-stack.js');
  const stack = await synthesizeStandalone(settings, { writes: true });
  await initialize(stack);
  await withPlanFile(async (file) => resumeStack(await makePlan(stack, file), 'deploy'));
}

async function prepareDestroy(declared: ClusterSettings, docker: Docker): Promise<ClusterSettings> {
  const { settingsForDestroy } = await import('../../operations/deploy/destroy-settings.js');
  const given = settingsForDestroy(declared);
  const { prefix } = given;
  const { expectOwnStates, hasTeardown } = await import('../../state/terraform-state.js');
  await expectOwnStates(prefix);
  const { refuseWhileProtected } = await import('../../access/protection.js');
  await refuseWhileProtected(given, docker);
  const { refuseWhileAttached } = await import('../../preflight/attached.js');
  await refuseWhileAttached(prefix, docker);
  const { catchUpForDestroy } = await import('./catch-up.js');
  const settings = await catchUpForDestroy(given, { docker, report: await openPlainReport() });
  if (await hasTeardown(prefix)) return settings;
  // Teardown enters the state after Guard, so a killed first deploy can leave objects without it
  const { sweepFirstDeploy } = await import('../../operations/deploy/sweep.js');
  await sweepFirstDeploy(prefix, ['container', 'volume', 'network'], docker);
  return settings;
}

async function openPlainReport() {
  const { lineReport } = await import('../../lib/report.js');
  return lineReport(console.log);
}
