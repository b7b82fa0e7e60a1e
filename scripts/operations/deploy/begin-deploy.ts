/** Called by main.ts before a plain cdktf deploy or destroy: takes the lock and cleans up after a killed deploy. */
import { resolve } from 'node:path';
import { claimOutputDirectory } from '../../../cluster/state-path.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import type { Docker } from '../../access/docker.js';
import { claimDeploy } from '../../lib/operation.js';

/**
 * @param outdir where the stack is about to be synthesized
 * @param root absolute path of the project
 * @throws UserError naming the running operation or the obstacle; SettingsError when `outdir` belongs to another
 *   cluster. In both cases nothing was synthesized
 */
export async function beginDeploy(settings: ClusterSettings, outdir: string, root: string): Promise<void> {
  const { prefix } = settings;
  const begun = claimDeploy(prefix, { outdir: resolve(outdir) });
  claimOutputDirectory(outdir, root, prefix);
  if (begun === undefined) return;
  // imported lazily: most synth runs are read-only and do not need these modules
  const { openDocker } = await import('../../access/docker.js');
  const docker = openDocker();
  const { expectAnswering, expectMarkedMayGo } = await import('./expect-machines.js');
  await expectAnswering(prefix, docker);
  const { refuseNewerCluster } = await import('../version.js');
  await refuseNewerCluster(prefix, docker);
  if (begun === 'deploy') await expectMarkedMayGo(settings, docker);
  // What another operator's deploy is creating looks like a leftover. The first hook takes the lock again, for as long
  // as Terraform runs, which can outlive cdktf.
  const { withMachines } = await import('../machines/lock.js');
  const prepare = begun === 'deploy' ? prepareDeploy : prepareDestroy;
  await withMachines(prefix, `cdktf ${begun}`, async () => prepare(settings, docker), docker);
}

async function prepareDeploy(settings: ClusterSettings, docker: Docker): Promise<void> {
  const { sweepKilledDeploy } = await import('./sweep-killed.js');
  await sweepKilledDeploy(settings, docker);
}

async function prepareDestroy(settings: ClusterSettings, docker: Docker): Promise<void> {
  const { prefix } = settings;
  const { expectOwnStates, hasTeardown } = await import('../../lib/terraform-state.js');
  await expectOwnStates(prefix);
  const { refuseWhileProtected } = await import('../../lib/protection.js');
  await refuseWhileProtected(settings, docker);
  const { refuseWhileAttached } = await import('../../lib/attached.js');
  await refuseWhileAttached(prefix, docker);
  if (await hasTeardown(prefix)) return;
  // Teardown enters the state after Guard, so a killed first deploy can leave objects without it
  const { sweepFirstDeploy } = await import('./sweep.js');
  await sweepFirstDeploy(prefix, ['container', 'volume', 'network'], docker);
}
