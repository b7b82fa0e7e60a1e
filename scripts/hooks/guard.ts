/**
 * Guard runs before anything is created. It cleans up after a killed first deploy, and checks that ports and names are
 * free and that PostgreSQL accepts the settings.
 */
import { chosenEngine, unreachable } from '../../cluster/docker-engine.js';
import { readHookCall } from '../../cluster/hook-input.js';
import { closeArchives } from '../state/archives.js';
import { findShortages } from '../preflight/capacity.js';
import { main } from '../lib/command.js';
import { UserError } from '../lib/errors.js';
import { beginFirstDeploy } from '../state/deploy-record.js';
import { findObstacles, listObjects } from '../preflight/guards.js';
import { removeSecrets, secretsPath } from '../state/secrets.js';
import { backUpState } from '../state/terraform-state.js';
import { awaitPorts, findDeletedClusters } from '../operations/deploy/deleted-clusters.js';
import { expectFitMachines } from '../operations/checks/expect-machines.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';
import { requestedRestore } from '../operations/backups/pending-restore.js';
import { sweepFirstDeploy } from '../operations/deploy/sweep.js';
import { openDocker } from '../access/docker.js';
import { refuseNewerCluster } from '../operations/shared/version.js';

await main(async () => {
  const { cluster } = readHookCall('guard', process.env);
  const remote = cluster.machines === undefined ? unreachable(chosenEngine()) : undefined;
  if (remote !== undefined) throw new UserError(`nothing was created: ${remote}`);
  const docker = openDocker();
  await expectFitMachines(cluster, docker);
  await refuseNewerCluster(cluster.prefix, docker);
  await backUpState(cluster.prefix);
  await sweepFirstDeploy(cluster.prefix, ['container', 'network'], docker);
  const deleted = await findDeletedClusters(cluster, docker);
  const obstacles = await findObstacles(cluster, docker, { deleted });
  if (obstacles.length === 0) await awaitPorts(cluster, deleted, docker);
  obstacles.push(...(await findShortages(cluster, cluster.server, docker)));
  if (obstacles.length > 0) throw new UserError(`nothing was created: ${obstacles.join('\n       ')}`);
  // no hook runs when a cluster is deleted from its stack, so its secrets and archives may still be on record
  const isNew = !(await listObjects(docker)).some((object) => object.cluster === cluster.prefix);
  if (isNew) closeArchives(cluster.prefix);
  await checkAndPrepareDeploy(cluster);
  // A restore may need its passwords, and replaces the rest. That includes a restore that follows a refusal.
  if (isNew && requestedRestore(cluster) === undefined) removeSecrets(secretsPath(cluster.prefix));
  beginFirstDeploy(cluster.prefix);
  console.log('ports and names are free, memory and disk suffice');
  return 0;
});
