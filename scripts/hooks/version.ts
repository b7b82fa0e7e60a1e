/**
 * Version runs at the end of a deploy that changes the version or a server's container. It records the version on each
 * server, and updates the extensions.
 */
import { readHookCall } from '../../cluster/hook-input.js';
import { openDocker } from '../access/docker.js';
import { withDeployedLive } from '../access/open.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { updateExtensions } from '../operations/extensions/update-extensions.js';
import { holdMachinesForRun } from '../operations/machines/lock.js';
import { recordVersion } from '../operations/version.js';

await main(async () => {
  const { cluster } = readHookCall('version', process.env);
  const tools = { docker: openDocker(), report: openReport() };
  // no other hook has taken the lock if only the version changes
  await holdMachinesForRun(cluster, tools.docker);
  await recordVersion(cluster, tools);
  // a roll alone does not run Join
  await withDeployedLive(cluster, async (live) => updateExtensions(live, tools.report));
  return 0;
});
