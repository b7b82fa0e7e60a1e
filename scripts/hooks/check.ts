/** Check runs after a server's container is created. It waits until a member is healthy or a new server answers. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { openPauseNote } from '../lib/deploy-record.js';
import { openReport } from '../lib/report.js';
import { backUpState } from '../lib/terraform-state.js';
import { openRollingUpdateLock } from '../lib/rolling-update-lock.js';
import { withLive } from '../status/open.js';
import { openWatch } from '../status/read.js';
import { checkNode } from '../operations/check.js';

await main(async () => {
  const { input, cluster } = readHookCall('check', process.env);
  await backUpState(input.prefix);
  await withLive(input, async (live) => {
    const known = { formed: live.secrets?.formed ?? false, members: live.secrets?.members ?? [] };
    const { docker, clock, sql } = live;
    const [lock, pause] = [openRollingUpdateLock(input.prefix), openPauseNote(input.prefix)];
    const look = openWatch(live, clock);
    await checkNode(
      { id: input.node, container: input.container },
      {
        docker,
        sql,
        clock,
        report: openReport(),
        look,
        known,
        secrets: live.secrets,
        nodes: cluster.nodes,
        lock,
        pause,
        reloadable: cluster.reloadable,
      },
    );
  });
  return 0;
});
