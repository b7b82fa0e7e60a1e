/** Credentials runs after the cluster has formed. It writes the login details for application containers. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { withDeployedLive } from '../access/open.js';
import { deployCredentials } from '../operations/credentials/deploy-credentials.js';

await main(async () => {
  const { cluster } = readHookCall('credentials', process.env);
  await withDeployedLive(cluster, async (live) => deployCredentials(cluster, live, openReport()));
  return 0;
});
