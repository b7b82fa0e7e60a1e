/** Finds the clusters that share a cluster's machines. */
import { clusterLabel, nodeLabel } from '../../../cluster/topology.js';
import type { Engine } from '../../access/engine.js';
import { rowsOfAll } from '../../access/engines.js';

/** @returns the prefixes of the others with a server there, running or not */
export async function clustersBeside(prefix: string, engines: readonly Engine[]): Promise<string[]> {
  const list = ['ps', '--all', '--filter', `label=${nodeLabel}`, '--format', `{{.Label "${clusterLabel}"}}`];
  const rows = await rowsOfAll({ engines }, list);
  return [...new Set(rows.flat())].filter((cluster) => cluster !== prefix);
}
