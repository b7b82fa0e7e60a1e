/** Tells the servers of a new cluster with `hosts` whether to size themselves by their whole machines. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { activeEngines } from '../../access/engines.js';
import type { Report } from '../../lib/report.js';
import { runNodeCommand } from '../shared/node-commands.js';
import { clustersBeside } from './other-clusters.js';

/** Call before the first data. They share the machines if one has another cluster's server, as beside a restored copy. */
export async function sendSizing(
  { prefix, nodes, machines }: HookCluster,
  docker: Docker,
  report: Report,
): Promise<void> {
  if (machines === undefined) return;
  const [other] = await clustersBeside(prefix, activeEngines(docker).engines);
  if (other !== undefined)
    report.note(`cluster ${other} has these machines too, so the buffers and the WAL limits stay small`);
  const sizing = other === undefined ? 'own' : 'shared';
  await Promise.all(nodes.map(async ({ container }) => runNodeCommand(container, ['sizing', sizing], { docker })));
}
