/** This hook runs after Catalog. It writes the login details of single roles for application containers. */
import { readHookCall, readHookDeclaration } from '../../cluster/hook-input.js';
import { decodeLogins } from '../../cluster/role-credentials.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { withDeployedLive } from '../access/open.js';
import { deployRoleCredentials } from '../operations/credentials/deploy-credentials.js';

await main(async () => {
  const { cluster } = readHookCall('role-credentials', process.env);
  const wanted = decodeLogins(readHookDeclaration(process.env));
  await withDeployedLive(cluster, async (live) => deployRoleCredentials(cluster, wanted, live, openReport()));
  return 0;
});
