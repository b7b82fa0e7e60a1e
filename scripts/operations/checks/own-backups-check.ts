/** The rule that a cluster does not begin empty beside its own backups. Read-only. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { besideBackupsText } from '../../../cluster/marker.js';
import { backupsVolume } from '../../../cluster/topology.js';
import { isRefusal } from '../../lib/errors.js';
import { archiveFor } from '../../state/archives.js';
import { hasBeginEmptyFlag } from '../../state/deploy-record.js';
import { findData } from '../backups/find-data.js';
import { storeText } from '../backups/locate-archive.js';
import { readNewestArchive, type NewestArchive } from '../backups/newest-archive.js';
import { requestedRestore } from '../backups/pending-restore.js';
import type { Store } from '../backups/store-files.js';
import { isOfStore } from '../backups/unseal-archives.js';
import type { PendingDeploy } from './pending-deploy.js';
import { hasRestoredData } from './trial.js';
import type { RuleFindings } from './walk-rules.js';

export async function checkOwnBackups(deploy: PendingDeploy): Promise<RuleFindings> {
  const { cluster, docker, report } = deploy;
  const { prefix, backup } = cluster;
  if (hasBeginEmptyFlag(prefix)) return {};
  // without backup the volume is read, because that setting may have been lost with the shell or the .env that had it
  const where = storeText(backup ?? {}, prefix);
  const unchecked = (why: string) => ({
    unchecked: [`Whether cluster ${prefix} would begin empty beside its own backups in ${where}: ${why}.`],
    lacksRule: true,
  });
  try {
    if (!(await beginsEmpty(deploy))) return {};
  } catch (error) {
    if (!isOfStore(error)) throw error;
    // this deploy may be what repairs the servers
    return unchecked(error.message);
  }
  const volume = backupsVolume(prefix);
  if (backup?.s3 === undefined && !(await docker.engineOf(volume).hasVolume(volume))) return {};
  if (!deploy.isBuilt) return unchecked('the image is not built yet');
  let store: Store;
  try {
    store = backup === undefined ? {} : archiveFor(prefix, backup).archive;
  } catch (error) {
    // a review may run without the S3 keys that the deploy gets
    if (report !== undefined || !isRefusal(error)) throw error;
    return unchecked(error.message);
  }
  try {
    return judge(cluster, await readNewestArchive(cluster, store, docker), where);
  } catch (error) {
    if (!isOfStore(error)) throw error;
    // without a marker, only the store knows whether the value of beginEmpty is new
    if ((await deploy.marker())?.mayBeginEmpty === true) return unchecked(error.message);
    const reason = `${where} cannot be listed, and may have some: ${error.message}. Fix that first`;
    return { refusals: [besideBackupsText(cluster, reason)] };
  }
}

function judge(cluster: HookCluster, newest: NewestArchive | undefined, where: string): RuleFindings {
  if (newest === undefined || newest.isDestroyed) return {};
  const found = `${where} has its archive ${newest.name}`;
  if (cluster.beginEmpty !== undefined && !newest.isConsentUsed)
    return { marked: { kind: 'empty' }, remarks: [`${found}, and beginEmpty leaves that unrestored`] };
  const leftover = newest.isConsentUsed ? ', and an earlier deploy has used up the value of beginEmpty' : '';
  return { refusals: [besideBackupsText(cluster, `${found}${leftover}`)] };
}

/**
 * An unfinished first deploy proves nothing by itself, because it may have been a restore whose request is gone.
 *
 * @throws UserError as findData()
 */
async function beginsEmpty({ cluster, docker, marker }: PendingDeploy): Promise<boolean> {
  if (cluster.standbyOf !== undefined || requestedRestore(cluster) !== undefined) return false;
  // the rule `marker` refuses that cluster if it has no data
  if ((await marker())?.mayBeginEmpty === false) return false;
  return (await findData(cluster, docker)) === undefined && !(await hasRestoredData(cluster, docker));
}
