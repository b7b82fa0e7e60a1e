/** Checks the machines of `hosts` before anything is made on them. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { whyUnreachable } from '../../access/engines.js';
import { merged, type Findings } from '../checks/findings.js';

export async function checkMachines(cluster: HookCluster, docker: Docker): Promise<Findings> {
  const problem = cluster.machines && (await whyUnreachable(docker));
  return merged({ refusals: problem === undefined ? [] : [problem] });
}
