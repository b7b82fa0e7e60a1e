/** Finds the machines of the cluster that this process is about. */
import { hookClusterVariable, readHookCluster } from '../../cluster/hook-input.js';
import { machinesOf, type Machine } from '../../cluster/hosts.js';
import { loadSettings } from '../../cluster/settings/load.js';
import { projectDirectory } from '../lib/paths.js';

/** A hook gets them from Terraform, because a user's stack has its settings in code. @throws SettingsError */
export function declaredMachines(): { prefix: string; machines: readonly Machine[] | undefined } {
  if (process.env[hookClusterVariable]) {
    const { prefix, machines } = readHookCluster(process.env);
    return { prefix, machines };
  }
  const settings = loadSettings(projectDirectory);
  return { prefix: settings.prefix, machines: machinesOf(settings) };
}
