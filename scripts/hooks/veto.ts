/**
 * Veto runs first in a destroy. It fails while the cluster is protected, is newer than this program, or another
 * operator changes it. Terraform then touches none of it.
 */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { refuseWhileProtected } from '../lib/protection.js';
import { holdMachinesForRun } from '../operations/machines/lock.js';
import { openDocker } from '../access/docker.js';
import { refuseNewerCluster } from '../operations/version.js';

await main(async () => {
  const { cluster } = readHookCall('veto', process.env);
  const docker = openDocker();
  await holdMachinesForRun(cluster, docker);
  await refuseNewerCluster(cluster.prefix, docker);
  await refuseWhileProtected(cluster, docker);
  return 0;
});
