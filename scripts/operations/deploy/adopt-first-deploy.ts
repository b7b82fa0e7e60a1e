/** Lets a folder resume the killed first deploy of a standalone cluster. No state can be rebuilt for that, since it has no members. */
import { hookCluster } from '../../../cluster/container-definition.js';
import { imageTag } from '../../../cluster/image-tag.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { statePath } from '../../../cluster/state-path.js';
import type { Docker } from '../../access/docker.js';
import { unlessRefusal } from '../../lib/errors.js';
import { programDirectory, projectDirectory } from '../../lib/paths.js';
import { findUnmanaged } from '../../preflight/guards.js';
import { beginFirstDeploy } from '../../state/deploy-record.js';
import { deployedIds } from '../../state/terraform-state.js';
import { findData } from '../backups/find-data.js';
import { refuseOwnStack } from '../checks/stack-kind.js';
import { withLocks } from '../entry/enter.js';
import { startedAndUnformed } from '../members/unformed.js';

/**
 * The next deploy then makes the containers again, and keeps the volumes.
 *
 * @returns false, and changes nothing, unless the cluster is known never to have formed
 */
export async function adoptFirstDeploy(settings: ClusterSettings, what: string, docker: Docker): Promise<boolean> {
  const { prefix } = settings;
  // the adoption of a formed cluster has the words for a refusal
  const isDue = async () => (await isUnformed(settings, docker).catch(unlessRefusal)) === true;
  if (!(await isDue())) return false;
  // another operator's first deploy looks the same while it runs
  return withLocks({ prefix, what, docker }, () => async () => {
    if (!(await isDue())) return false;
    await refuseOwnStack(prefix, 'adopt', docker);
    beginFirstDeploy(prefix);
    return true;
  });
}

async function isUnformed(settings: ClusterSettings, docker: Docker): Promise<boolean> {
  const { prefix } = settings;
  if ((await deployedIds(statePath(projectDirectory, prefix))).size > 0) return false;
  const objects = await findUnmanaged(prefix, docker);
  if (objects.length === 0) return false;
  const servers = await startedAndUnformed(objects, docker);
  const volumes = objects.filter(({ kind }) => kind === 'volume');
  const isOfUnformed = (volume: { name: string }) => servers.some(({ name }) => volume.name === `${name}-data`);
  if (servers.length > 0 && volumes.every(isOfUnformed)) return true;
  return (await findData(hookCluster(settings, imageTag(programDirectory, settings)), docker)) === undefined;
}
