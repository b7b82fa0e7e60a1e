/** Removes the firewall's rules of an app's clusters whose machines have all left. Such a cluster declares no hook that would. */
import { isActive, machinesOf } from '../../cluster/hosts.js';
import type { DeclaredCluster } from '../../cluster/inventory.js';
import { UnreachableError } from '../access/docker-errors.js';
import { openDocker } from '../access/docker.js';
import { enginesFor } from '../access/engines.js';
import { caught } from '../lib/errors.js';
import { openReport } from '../lib/report.js';
import { removeUnusedRules } from '../operations/firewall/remove-rules.js';

export async function removeGoneRules(clusters: readonly DeclaredCluster[]): Promise<void> {
  for (const cluster of clusters) {
    const [{ prefix }, machines] = [cluster, machinesOf(cluster)];
    if (machines === undefined || machines.some(isActive)) continue;
    const tools = { docker: openDocker(enginesFor(prefix, machines)), report: openReport() };
    // the construct may stay in the code after its machines are switched off
    const silence = await removeUnusedRules(prefix, tools).catch(caught(UnreachableError));
    if (silence) tools.report.note(`warning: the ports that cluster ${prefix} had may stay closed: ${silence.message}`);
  }
}
