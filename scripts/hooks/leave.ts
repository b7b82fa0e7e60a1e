/** Leave runs before a server is deleted from a running cluster. It removes the member, then its volume's holder. */
import { readHookCall } from '../../cluster/hook-input.js';
import { ownerOf } from '../../base/lock.mjs';
import { main } from '../lib/command.js';
import { openRollingUpdateLock } from '../lib/rolling-update-lock.js';
import { withDepartureTools } from '../operations/members/departure-tools.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';
import { releaseVolume } from '../operations/protection/protect.js';
import { removeMember } from '../operations/members/remove-member.js';
import { passiveSite } from '../operations/sites/rules.js';
import { openEngines } from '../access/engines.js';

await main(async () => {
  const { input, cluster } = readHookCall('leave', process.env);
  if (input.present === 'yes') await checkAndPrepareDeploy(cluster);
  // this process owns the lock, because no later hook continues the removal
  const lock = openRollingUpdateLock(cluster.prefix, ownerOf(process.pid));
  await withDepartureTools(cluster, lock, async (tools) => {
    if ((await passiveSite(cluster, tools.live.docker)) === undefined) await removeMember(input, tools);
  });
  await releaseVolume(input.node, cluster, openEngines());
  return 0;
});
