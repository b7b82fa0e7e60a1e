/** Protect runs after the cluster has formed. It turns the protection of its volumes on or off, as declared. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { applyProtection } from '../operations/deploy/protect.js';
import { openDocker } from '../access/docker.js';

await main(async () => {
  const { cluster } = readHookCall('protect', process.env);
  await applyProtection(cluster, { docker: openDocker(), report: openReport() });
  return 0;
});
