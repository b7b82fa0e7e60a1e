/** Whether a deploy restores the cluster, and what has to be out of its way. Most hooks load this. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { RestoreRequest } from '../../../cluster/settings/restore.js';
import { clusterLabel, restoringLabel, volumeName } from '../../../cluster/topology.js';
import { closeArchives } from '../../state/archives.js';
import { UserError } from '../../lib/errors.js';
import { generateSecrets, readSecrets, secretsPath, writeSecrets } from '../../state/secrets.js';
import type { Docker } from '../../access/docker.js';
import { upStates } from '../../access/engine-lists.js';
import { dockerOn } from '../../access/engine.js';
import { firstServerId } from '../../access/engines.js';
import { readLocalRecord } from '../../state/deploy-record.js';
import { findData } from './find-data.js';
import type { RestoreSource } from './restore-source.js';

/** The prop restoreFrom, or the request of an npm run restore that has not finished. */
export function requestedRestore({ prefix, restoreFrom }: HookCluster): RestoreRequest | undefined {
  return restoreFrom ?? readLocalRecord(prefix).restore;
}

/**
 * What a deploy of `cluster` restores. The image must be built.
 *
 * @returns undefined if no restore is requested, or the cluster has data
 * @throws UserError when it is requested and cannot begin
 */
export async function pendingRestore(cluster: HookCluster, docker: Docker): Promise<RestoreSource | undefined> {
  const request = requestedRestore(cluster);
  if (request === undefined || !(await isRestoreDue(cluster, docker))) return undefined;
  // imported lazily: it brings the libraries that read times
  const { findSource } = await import('./restore-source.js');
  return findSource(cluster, request, docker);
}

/** Call before empty data is created, which must never stand in for a requested restore. @throws UserError */
export function expectNoRestore(cluster: HookCluster): void {
  if (requestedRestore(cluster) === undefined) return;
  throw new UserError(
    'a restore is requested, but a volume of this cluster has or once had data, so nothing is restored, and no empty cluster is created either; ' +
      `list the volumes with docker volume ls --filter label=${clusterLabel}=${cluster.prefix}${cluster.machines ? ' on each machine' : ''}, ` +
      `remove those whose data you no longer need, then deploy again`,
  );
}

/** The archive that a restore is to read gets no further write, not even that of the store's trial. */
export async function closeArchivesToRestore(cluster: HookCluster, docker: Docker): Promise<void> {
  if (await isRestoreDue(cluster, docker)) closeArchives(cluster.prefix);
}

/** Whether a restore is requested and no volume has data. @throws as findData() */
export async function isRestoreDue(cluster: HookCluster, docker: Docker): Promise<boolean> {
  return requestedRestore(cluster) !== undefined && (await findData(cluster, docker)) === undefined;
}

/**
 * Call only when no volume has data. This machine may still remember the lost cluster: the restored one must not write
 * to its archive, or accept its servers. Its passwords stay, because the archive may lack them.
 */
export function forgetLostCluster(prefix: string): void {
  closeArchives(prefix);
  const path = secretsPath(prefix);
  const secrets = readSecrets(path);
  if (secrets?.formed !== true) return;
  const { application_password, superuser_password } = secrets;
  writeSecrets(path, { ...generateSecrets(), application_password, superuser_password });
}

/** The container of a restore outlives a command that is killed, and goes on writing to the first volume. */
export async function stopAbandonedRestore(prefix: string, docker: Docker): Promise<void> {
  const volume = volumeName(prefix, firstServerId(docker));
  const engine = docker.engineOf(volume);
  const filters = { label: [`${restoringLabel}=${volume}`], status: upStates };
  const list = async () => (await engine.containers(filters)).map(({ id }) => id);
  const ids = await list();
  if (ids.length === 0) return;
  // this fails if it has just ended by itself
  await engine.remove('container', ids, { force: true });
  if ((await list()).length > 0)
    throw new UserError(`an earlier restore still runs; stop it with ${dockerOn(engine)} rm --force ${ids.join(' ')}`);
}
