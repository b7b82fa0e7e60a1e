/** npx pgraft_cluster: the documented cluster script, built on npm start. pgraft_cluster.mjs has checked the flags. */
import { loadSettings } from '../../cluster/settings/load.js';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import { statePath } from '../../cluster/state-path.js';
import type { ClusterCall } from '../lib/cluster-flags.mjs';
import { listed } from '../preflight/guards.js';
import { projectDirectory } from '../lib/paths.js';
import { openProgress, type Progress } from '../lib/progress.js';
import { rememberSettings } from '../state/deploy-record.js';
import { deployedIds } from '../state/terraform-state.js';
import { initialize } from '../app/standalone/init.js';
import { destroyCluster } from '../app/standalone/destroy.js';
import { objectsOf } from '../operations/shared/labelled-objects.js';
import { printStatus } from '../status/show-status.js';

/** Do what the flags ask for. @returns the exit status */
export async function run(call: Exclude<ClusterCall, { action: 'help' | 'version' }>): Promise<number> {
  if (call.action === 'status') return printStatus(loadSettings(projectDirectory));
  const progress = openProgress(process.stdout, process.stderr);
  try {
    await (call.action === 'init' ? init(call.nodes, progress) : destroy(progress));
    return 0;
  } finally {
    progress.end();
  }
}

async function init(asked: number | undefined, progress: Progress): Promise<void> {
  const usual = loadSettings(projectDirectory);
  // the flag overrides all other settings, also in child processes
  if (asked !== undefined) process.env['PGRAFT_NODES'] = String(asked);
  const settings = loadSettings(projectDirectory);
  const beforeDeploy = () => {
    if (settings.nodes !== usual.nodes) rememberSettings(settings.prefix, { nodes: settings.nodes });
  };
  await initialize(settings, { progress, beforeDeploy });
}

async function destroy(progress: Progress): Promise<void> {
  const settings = loadSettings(projectDirectory);
  const { prefix } = settings;
  if ((await objectsOf(prefix)).length === 0 && !(await isDeployed(settings))) {
    progress.print(`there is no cluster ${prefix}: nothing was removed`);
    return;
  }
  progress.working(`Destroying cluster ${prefix}...`);
  const removed = (await destroyCluster(settings, { progress })) ?? [];
  for (const object of removed) progress.print(`✓ Removed ${listed([object])}`);
  progress.print('✓ Cluster destroyed');
}

/** A start that failed early may have left only a state entry, such as an image. */
async function isDeployed({ prefix }: ClusterSettings): Promise<boolean> {
  return (await deployedIds(statePath(projectDirectory, prefix))).size > 0;
}
