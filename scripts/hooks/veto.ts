/**
 * Veto runs first in a destroy. It fails while the cluster is protected, is newer than this program or not the state's,
 * or another operator changes it. Terraform then touches none of it. Otherwise it saves the keys of the archives,
 * and marks the one in use.
 */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { refuseWhileProtected } from '../access/protection.js';
import { openReport } from '../lib/report.js';
import { closeArchives } from '../state/archives.js';
import { saveArchives } from '../operations/backups/archive-record.js';
import { markDestroyed } from '../operations/backups/destroy-mark.js';
import { refuseOtherCluster } from '../operations/checks/marker-check.js';
import { holdMachinesForRun } from '../operations/machines/lock.js';
import { openDocker } from '../access/docker.js';
import { refuseNewerCluster } from '../operations/shared/version.js';

await main(async () => {
  const { cluster } = readHookCall('veto', process.env);
  const docker = openDocker();
  await holdMachinesForRun(cluster, docker);
  await refuseNewerCluster(cluster.prefix, docker);
  await refuseWhileProtected(cluster, docker);
  await refuseOtherCluster(cluster, docker);
  // no later hook is sure to find the servers' volumes
  const { prefix, nodes } = cluster;
  await saveArchives({ prefix, docker, containers: nodes.map(({ container }) => container) }, openReport());
  await markDestroyed(cluster, { docker, report: openReport() });
  // this tells Teardown that it has nothing to mark
  closeArchives(prefix);
  return 0;
});
