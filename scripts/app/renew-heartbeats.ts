/** Gives an app's clusters a changed URL of their heartbeat. It is in no plan, and an empty plan runs no hook that would. */
import { commandName } from '../../base/commands.mjs';
import { openDocker } from '../access/docker.js';
import { withLive } from '../access/open.js';
import { openReport } from '../lib/report.js';
import { withHookVariables } from '../operations/checks/plan-review.js';
import { withMachines } from '../operations/machines/lock.js';
import { reportFirstCall } from '../operations/settings/first-call.js';
import { applyHeartbeat, compareHeartbeat } from '../operations/settings/heartbeat-url.js';
import { refuseNewerCluster } from '../operations/shared/version.js';
import { clustersIn } from '../plan/clusters.js';
import { declarationOf } from '../plan/declaration.js';

/** @param json the plan that was applied @throws UserError */
export async function renewHeartbeats(json: string): Promise<void> {
  for (const planned of clustersIn(json)) {
    const { prefix, plan } = planned;
    const cluster = declarationOf(prefix, plan)?.cluster;
    if (cluster?.heartbeat === undefined) continue;
    await withHookVariables(planned, async () => {
      const docker = openDocker();
      const { refusal, change } = await compareHeartbeat(cluster, docker);
      if (refusal === undefined && change === undefined) return;
      await withMachines(prefix, commandName('deploy'), async () => {
        await refuseNewerCluster(prefix, docker);
        const report = openReport();
        if (await applyHeartbeat(cluster, { docker, report }))
          await reportFirstCall({ cluster, report, withLive: async (work) => withLive(cluster, work) });
      });
    });
  }
}
