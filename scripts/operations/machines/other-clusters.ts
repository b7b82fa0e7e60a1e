/** Finds the clusters that share a cluster's machines. */
import { clusterLabel, nodeLabel } from '../../../cluster/topology.js';
import type { Engine } from '../../access/engine.js';

/** @returns the prefixes of those with a server there, running or not */
export async function otherClusters(prefix: string, engines: readonly Engine[]): Promise<string[]> {
  const list = ['ps', '--all', '--filter', `label=${nodeLabel}`, '--format', `{{.Label "${clusterLabel}"}}`];
  const rows = await Promise.all(engines.map(async (engine) => engine.rows(list)));
  return [...new Set(rows.flat(2))].filter((cluster) => cluster !== prefix);
}
