import type { HookCluster } from '../../../cluster/hook-input.js';
import { companionTag, patchSettingsOf } from '../../../cluster/image-tag.js';
import { exportersOf } from '../../../cluster/topology.js';
import { programDirectory } from '../../lib/paths.js';

/** The tags of the images that the cluster's containers are declared with. */
export function declaredImages(cluster: HookCluster): string[] {
  const patch = patchSettingsOf(cluster.server);
  return [
    cluster.server.image,
    ...(cluster.poolers === undefined ? [] : [companionTag('pooler', programDirectory, patch)]),
    ...(exportersOf(cluster).length === 0 ? [] : [companionTag('exporter', programDirectory, patch)]),
  ];
}
