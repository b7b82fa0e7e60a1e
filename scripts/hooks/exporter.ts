/** Exporter runs after the cluster has formed. It gives the exporter the server addresses and a login. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { configureExporter } from '../operations/clients/companions.js';
import { withDeployedLive } from '../access/open.js';

await main(async () => {
  const { cluster } = readHookCall('exporter', process.env);
  return withDeployedLive(cluster, async (live) => {
    await configureExporter(cluster, live, openReport());
    return 0;
  });
});
