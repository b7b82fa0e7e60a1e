/** Finds out for plan review whether the cluster is newer than the program that has made the plan. Read-only. */
import { programVersion } from '../../../base/version.mjs';
import type { Observation } from '../../access/observation.js';
import { UserError } from '../../lib/errors.js';
import type { ClusterChanges } from '../../plan/changes.js';
import { clusterVersionIn, isNewerCluster } from '../shared/version.js';

export async function checkVersion(
  prefix: string,
  look: () => Promise<Observation<'version'>>,
  { version: { after: program = programVersion() } }: ClusterChanges,
): Promise<{ newer?: string; unknown?: string[] }> {
  try {
    const cluster = clusterVersionIn(await look());
    if (!isNewerCluster(cluster, program)) return {};
    return {
      newer: `Cluster ${prefix} has version ${cluster}, which ${program} refuses to change. Get pgraft-cluster ${cluster} or newer.`,
    };
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { unknown: [`Whether the cluster is newer than version ${program}: ${error.message}.`] };
  }
}
