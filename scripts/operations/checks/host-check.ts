/** The rule for ports, memory, disk and report replicas. It needs no image. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { systemClock } from '../../lib/clock.js';
import { hostPorts } from '../../../cluster/topology.js';
import { findShortages } from '../../preflight/capacity.js';
import { findObstacles, findPortObstacles, portObstacles } from '../../preflight/guards.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import type { PendingDeploy } from './pending-deploy.js';
import { reportRefusals } from './report-refusals.js';
import type { RuleFindings } from './walk-rules.js';

export async function checkHost(deploy: PendingDeploy): Promise<RuleFindings> {
  const { cluster, docker, deleted } = deploy;
  const { objects } = deploy.seen;
  const isNew = objects.containers.length + objects.volumes.length + objects.networks.length === 0;
  const [conflicts, shortages] = await Promise.all([
    isNew ? findObstacles(cluster, docker, { sweepComes: true, deleted }) : findBusyPorts(cluster, docker),
    findShortages(cluster, cluster.server, docker),
  ]);
  const ofServers = [...portsOfOtherServers(cluster, objects), ...reportRefusals(cluster.nodes, objects.containers)];
  return { refusals: [...conflicts, ...ofServers, ...shortages] };
}

/** Milliseconds in which a pooler that the same deploy starts or stops holds its port without being listed as running. */
const settling = 3_000;

async function findBusyPorts(cluster: HookCluster, docker: Docker): Promise<string[]> {
  if ((await findPortObstacles(cluster, docker)).length === 0) return [];
  await systemClock.sleep(settling);
  return findPortObstacles(cluster, docker);
}

/** Servers are replaced in no fixed order, so one cannot count on another having left its port. */
function portsOfOtherServers(cluster: HookCluster, { containers }: ClusterObjects): string[] {
  // each has a machine of its own
  if (cluster.machines !== undefined) return [];
  const staying = containers.filter(({ node, status }) => status === 'running' && node in cluster.definitions);
  const busy = hostPorts(cluster).flatMap(({ port, container }) => {
    const holder = staying.find(
      (one) => one.container !== container && [one.postgres?.port, one.healthPort].includes(port),
    );
    return holder === undefined ? [] : [{ port, holder: `${holder.container} until that is replaced` }];
  });
  return portObstacles(busy, cluster);
}
