/** This hook runs after Catalog. It writes the login details of single roles for application containers. */
import { readHookCall, readHookDeclaration } from '../../cluster/hook-input.js';
import { decodeLogins, roleVolume } from '../../cluster/role-credentials.js';
import { main } from '../lib/command.js';
import { UserError } from '../lib/errors.js';
import { withDeployedLive } from '../access/open.js';
import { readLogins, unknownRolePassword } from '../catalog/passwords.js';
import { awaitReader } from '../catalog/session.js';
import { writeLogins } from '../operations/credentials/write-credentials.js';

await main(async () => {
  const { cluster } = readHookCall('role-credentials', process.env);
  const wanted = decodeLogins(readHookDeclaration(process.env));
  return withDeployedLive(cluster, async (live) => {
    const roles = wanted.map(({ role }) => role);
    const known = await readLogins(roles, live, await awaitReader(live));
    const logins = wanted.map((login) => {
      const password = known.get(login.role)?.password;
      if (password !== undefined) return { ...login, password, volume: roleVolume(cluster.prefix, login) };
      throw new UserError(`the credentials were not written: ${unknownRolePassword(login.role)}; then deploy again`);
    });
    await writeLogins(cluster, logins, live.docker);
    return 0;
  });
});
