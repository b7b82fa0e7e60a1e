/** Pooler runs after the cluster has formed. It gives PgBouncer the server addresses and a way to check passwords. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { configurePoolers } from '../operations/clients/companions.js';
import { withDeployedLive } from '../access/open.js';

await main(async () => {
  const { cluster } = readHookCall('pooler', process.env);
  return withDeployedLive(cluster, async (live) => {
    await configurePoolers(cluster, live, openReport());
    return 0;
  });
});
