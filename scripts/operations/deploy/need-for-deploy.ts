/** Finds what only Terraform can repair in a cluster of a user's stack. Pure. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { exportersOf } from '../../../cluster/topology.js';
import { containersOf, type ClusterObjects } from '../../access/docker.js';

/** @returns why the containers are not those of the applied declaration; undefined if they are */
export function needForDeploy(cluster: HookCluster, objects: ClusterObjects): string | undefined {
  const declared = [...cluster.nodes, ...(cluster.poolers ?? []), ...exportersOf(cluster)].map(nameOf);
  // Terraform recreates one that never started
  const present = containersOf(objects)
    .filter(({ status }) => status !== 'created' && status !== 'dead')
    .map(nameOf);
  const missing = declared.filter((container) => !present.includes(container));
  if (missing.length > 0) return `only Terraform can recreate ${missing.join(', ')}`;
  const changed = objects.containers.filter(({ node, definition }) => definition !== cluster.definitions[String(node)]);
  const others = [...new Set([...changed.map(nameOf), ...present.filter((name) => !declared.includes(name))])];
  return others.length === 0 ? undefined : `a deploy has changed ${others.join(', ')} and has not finished`;
}

function nameOf({ container }: { readonly container: string }): string {
  return container;
}
