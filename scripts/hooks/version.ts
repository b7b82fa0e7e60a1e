/** Version runs at the end of a deploy that changes the version or a server's container, and records it on each server. */
import { readHookCall } from '../../cluster/hook-input.js';
import { openDocker } from '../access/docker.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { holdMachinesForRun } from '../operations/machines/lock.js';
import { recordVersion } from '../operations/version.js';

await main(async () => {
  const { cluster } = readHookCall('version', process.env);
  const tools = { docker: openDocker(), report: openReport() };
  // no other hook has taken the lock if only the version changes
  await holdMachinesForRun(cluster, tools.docker);
  await recordVersion(cluster, tools);
  return 0;
});
