/**
 * A cluster of 0.1.0 has `protectData` but no holders. The hook Protect comes last, and a deploy that fails before it has
 * already given the resources names that synthesis no longer guards. So the volumes are held before the deploy begins.
 */
import type { HookCluster } from '../../cluster/hook-input.js';
import type { Docker } from '../access/docker.js';
import { readProtection } from '../access/protection.js';

/** @returns the deployed part of `cluster`, if that should be protected and has no holder */
export async function findUnheld(cluster: HookCluster, docker: Docker): Promise<HookCluster | undefined> {
  if (!cluster.protectData) return undefined;
  const [{ containers, volumes }, { holders }] = await Promise.all([
    docker.objects(cluster.prefix),
    readProtection(cluster.prefix, docker),
  ]);
  // the declared image may not be built yet
  const image = containers[0]?.image;
  if (holders.length > 0 || image === undefined) return undefined;
  const nodes = cluster.nodes.filter(({ volume }) => volumes.includes(volume));
  return { ...cluster, nodes, server: { ...cluster.server, image } };
}
