/**
 * Pooler-check runs before a deploy removes the poolers to replace them. Terraform does not wait for the trial with that,
 * so their clients would be left without an address by a port that is taken, and would wait for the image's build.
 */
import { readHookCall } from '../../cluster/hook-input.js';
import { openDocker } from '../access/docker.js';
import { main } from '../lib/command.js';
import { UserError } from '../lib/errors.js';
import { openReport } from '../lib/report.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';
import { findPoolerRefusals } from '../operations/checks/pooler-refusals.js';
import { buildCompanionImage } from '../operations/machines/build-image.js';

await main(async () => {
  const { cluster } = readHookCall('pooler-resume', process.env);
  // a new machine gets nothing before it is checked
  if (cluster.machines !== undefined) await checkAndPrepareDeploy(cluster);
  const docker = openDocker();
  const obstacles = await findPoolerRefusals(cluster, docker);
  if (obstacles.length > 0) throw new UserError(`the poolers were not changed: ${obstacles.join('\n       ')}`);
  await buildCompanionImage(cluster, 'pooler', { docker, report: openReport() });
  return 0;
});
