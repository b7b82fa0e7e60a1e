/** For a command that does other work in a standby cluster. Read-only. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Live } from '../../access/open.js';
import { readServerRecords } from '../../access/server-records.js';
import { siteRecord, type Following, type Site } from '../../access/site.js';
import { unlessRefusal } from '../../lib/errors.js';
import { declarationRecord } from '../../access/declaration-record.js';

export interface RecordedStandby {
  /** As it was deployed. */
  readonly cluster: HookCluster;
  readonly site: Site & { readonly following: Following };
}

/** @returns undefined unless a majority of the servers runs, and says that the cluster follows another */
export async function findStandby({ prefix, docker }: Live): Promise<RecordedStandby | undefined> {
  const records = await readServerRecords(prefix, docker, { onlyRunning: true }).catch(unlessRefusal);
  const site = records?.get(siteRecord);
  if (site?.following === undefined) return undefined;
  const applied = records?.get(declarationRecord);
  return applied && { cluster: applied.cluster, site: { ...site, following: site.following } };
}
