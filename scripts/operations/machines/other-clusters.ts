/** Finds the clusters that share a cluster's machines. */
import { clusterLabel, nodeLabel } from '../../../cluster/topology.js';
import { rowsOfAll, type Engines } from '../../access/engines.js';

/** @returns the prefixes of those with a server there, running or not */
export async function otherClusters(prefix: string, engines: Engines): Promise<string[]> {
  const list = ['ps', '--all', '--filter', `label=${nodeLabel}`, '--format', `{{.Label "${clusterLabel}"}}`];
  return [...new Set((await rowsOfAll(engines, list)).flat())].filter((cluster) => cluster !== prefix);
}
