/** Credentials runs after the cluster has formed. It writes the login details for application containers. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { UserError } from '../lib/errors.js';
import { isPlaceholder, unknownPassword } from '../lib/secrets.js';
import { withDeployedLive } from '../access/open.js';
import { writeCredentials } from '../operations/clients/write-credentials.js';

await main(async () => {
  const { cluster } = readHookCall('credentials', process.env);
  return withDeployedLive(cluster, async ({ secrets, docker }) => {
    if (secrets === undefined)
      throw new UserError(`no server of ${cluster.prefix} gives its secrets; start the servers, then deploy again`);
    if (isPlaceholder(secrets.application_password))
      throw new UserError(`the credentials were not written: ${unknownPassword(cluster.prefix)}, then deploy again`);
    await writeCredentials(cluster, secrets, docker);
    return 0;
  });
});
