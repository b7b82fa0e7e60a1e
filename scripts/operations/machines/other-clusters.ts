/** Finds the clusters that share a cluster's machines. */
import { clusterLabel, nodeLabel } from '../../../cluster/topology.js';
import type { Engine } from '../../access/engine.js';
import { fromAll } from '../../access/engines.js';

/** @returns the prefixes of the others with a server there, running or not */
export async function clustersBeside(prefix: string, engines: readonly Engine[]): Promise<string[]> {
  const servers = await fromAll({ engines }, async (engine) =>
    engine.containers({ label: [nodeLabel] }, { cluster: clusterLabel }),
  );
  return [...new Set(servers.map(({ labels }) => labels.cluster))].filter((cluster) => cluster !== prefix);
}
