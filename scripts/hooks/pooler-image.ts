/** Pooler-image runs before the poolers are created, and builds their image. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';
import { buildCompanionImage } from '../operations/machines/build-image.js';
import { openEngines } from '../access/engines.js';

await main(async () => {
  const { cluster } = readHookCall('pooler-image', process.env);
  // a new machine gets nothing before it is checked
  if (cluster.machines !== undefined) await checkAndPrepareDeploy(cluster);
  await buildCompanionImage(cluster, 'pooler', { docker: openEngines(), report: openReport() });
  return 0;
});
