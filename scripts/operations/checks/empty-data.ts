/** Whether a deploy creates an empty cluster, which alone can wait until its code and its machines are complete. Read-only. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { wayToRestore } from '../../../cluster/marker.js';
import { isFirstDeployUnfinished } from '../../state/deploy-record.js';
import { requestedRestore } from '../backups/pending-restore.js';
import { compareMarker } from './marker-check.js';
import type { PendingDeploy } from './pending-deploy.js';

/** A standby cluster and a restore begin with data, and may be part of a recovery. */
export function beginsWithData(cluster: HookCluster): boolean {
  return cluster.standbyOf !== undefined || requestedRestore(cluster) !== undefined;
}

/** A volume belongs to an existing cluster, a copy or a first deploy that is resumed, so none of them has to be read. */
export async function beginsEmpty(deploy: PendingDeploy): Promise<boolean> {
  if (beginsWithData(deploy.cluster)) return false;
  const formed = await deploy.marker();
  if (formed !== undefined) return formed.mayBeginEmpty && (await compareMarker(deploy, formed)).kind === 'empty';
  return !isFirstDeployUnfinished(deploy.cluster.prefix) && deploy.seen.servers.length === 0;
}

/** Ends the refusal of an empty cluster: a recovery that has forgotten to ask for the restore looks the same. */
export function withWayToRecover(refusal: string, cluster: HookCluster): string {
  return `${refusal}. If you mean to recover a lost cluster, ${wayToRestore(cluster)} instead`;
}
