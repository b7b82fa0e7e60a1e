/** Pooler-start runs when the poolers of a machine are created. In a running cluster it has them serve at once. */
import { readHookCall } from '../../cluster/hook-input.js';
import { withDeployedLive } from '../access/open.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { openRollingUpdateLock } from '../lib/rolling-update-lock.js';
import { resumePoolersOn, withPoolersLocked } from '../operations/deploy/resume-poolers.js';
import { finishPoolerReplacement } from '../operations/deploy/roll-poolers.js';

await main(async () => {
  const { input, cluster } = readHookCall('pooler-start', process.env);
  const report = openReport();
  const resume = async () =>
    withPoolersLocked(cluster.prefix, async () =>
      withDeployedLive(cluster, async (live) => resumePoolersOn(input.node, cluster, live, report)),
    );
  await finishPoolerReplacement(input.node, resume, { lock: openRollingUpdateLock(cluster.prefix), report });
  return 0;
});
