/** Credentials runs after the cluster has formed. It writes the login details for application containers. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { UserError } from '../lib/errors.js';
import { changedPassword, isPlaceholder, unknownPassword } from '../state/secrets.js';
import { fitsVerifier } from '../lib/verifier.js';
import { withDeployedLive } from '../access/open.js';
import { awaitReader } from '../catalog/session.js';
import { writeCredentials } from '../operations/credentials/write-credentials.js';

await main(async () => {
  const { cluster } = readHookCall('credentials', process.env);
  return withDeployedLive(cluster, async (live) => {
    const { secrets, docker } = live;
    if (secrets === undefined)
      throw new UserError(`no server of ${cluster.prefix} gives its secrets; start the servers, then deploy again`);
    if (isPlaceholder(secrets.application_password))
      throw new UserError(`the credentials were not written: ${unknownPassword(cluster.prefix)}, then deploy again`);
    const query = await awaitReader(live);
    // not by a login, which would also fail while the role or its database is closed on purpose
    const [app] = await query<{ verifier: string }>(
      "select coalesce(rolpassword, '') as verifier from pg_authid where rolname = 'app'",
    );
    if (app !== undefined && !fitsVerifier(secrets.application_password, app.verifier))
      throw new UserError(`the credentials were not written: ${changedPassword(cluster.prefix)}, then deploy again`);
    await writeCredentials(cluster, secrets, docker);
    return 0;
  });
});
