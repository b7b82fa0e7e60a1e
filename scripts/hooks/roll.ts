/** Roll runs before a container of a running cluster is replaced. It lets only one server stop at a time. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { openRollingUpdateLock } from '../lib/rolling-update-lock.js';
import { withDepartureTools } from '../operations/members/departure-tools.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';
import { prepareReplacement } from '../operations/members/roll.js';
import { awaitTurn } from '../operations/sites/reconcile-site.js';
import { passiveSite } from '../operations/sites/rules.js';

await main(async () => {
  const { input, cluster } = readHookCall('roll', process.env);
  if (input.containerId === '') {
    console.log(`nothing to do: no server had the id ${input.node}`);
    return 0;
  }
  await checkAndPrepareDeploy(cluster);
  await withDepartureTools(cluster, openRollingUpdateLock(cluster.prefix), async (tools) => {
    if ((await passiveSite(cluster, tools.live.docker)) === undefined) return prepareReplacement(input, tools);
    // no Check follows for a server that goes
    if (input.node in cluster.definitions) await awaitTurn(input, tools.lock, tools.report);
  });
  return 0;
});
