/** Check runs after a server's container is created. It waits until a member is healthy or a new server answers. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { openRollingUpdateLock } from '../lib/rolling-update-lock.js';
import { backUpState } from '../state/terraform-state.js';
import { currentBackupLines } from '../operations/backups/backup-settings.js';
import { checkNode } from '../operations/members/check.js';
import { endTurn } from '../operations/sites/reconcile-site.js';
import { passiveSite } from '../operations/sites/rules.js';
import { openDocker } from '../access/docker.js';
import { withDeployedLive } from '../access/open.js';
import { openWatch } from '../access/read.js';

await main(async () => {
  const { input, cluster } = readHookCall('check', process.env);
  await backUpState(input.prefix);
  const docker = openDocker();
  if ((await passiveSite(cluster, docker)) !== undefined) {
    await endTurn(input, openRollingUpdateLock(input.prefix), { docker, report: openReport() });
    return 0;
  }
  await withDeployedLive(input, async (live) => {
    const known = { formed: live.secrets?.formed ?? false, members: live.secrets?.members ?? [] };
    const { nodes, reloadable } = cluster;
    const lock = openRollingUpdateLock(input.prefix);
    const look = openWatch(live, live.clock);
    const backup = known.formed ? await currentBackupLines(cluster, live.docker) : [];
    const tools = { ...live, report: openReport(), look, known, nodes, lock, reloadable, backup };
    await checkNode({ id: input.node, container: input.container }, tools);
  });
  return 0;
});
