/** Pooler-roll runs before the poolers of a machine are replaced. No other pooler and no server stops until they serve again. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { openRollingUpdateLock } from '../lib/rolling-update-lock.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';
import { preparePoolerReplacement } from '../operations/deploy/roll-poolers.js';
import { buildCompanionImage } from '../operations/machines/build-image.js';
import { withDepartureTools } from '../operations/members/departure-tools.js';

await main(async () => {
  const { input, cluster } = readHookCall('pooler-roll', process.env);
  // after a failed deploy, no Pooler-check precedes this
  await checkAndPrepareDeploy(cluster);
  await withDepartureTools(cluster, openRollingUpdateLock(cluster.prefix), async (tools) => {
    await buildCompanionImage(cluster, 'pooler', { docker: tools.live.docker, report: tools.report });
    await preparePoolerReplacement(input.node, tools);
  });
  return 0;
});
