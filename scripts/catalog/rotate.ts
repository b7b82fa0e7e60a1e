/** Replaces a role's password. The verifier is its only record, so a rotation has either happened or not. */
import { commandName } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import { isClusterRole } from '../../cluster/settings/catalog.js';
import { messageOf, UserError } from '../lib/errors.js';
import { answeringObjects } from '../access/docker.js';
import type { Live } from '../access/open.js';
import { updateRolePassword } from '../operations/clients/write-credentials.js';
import { expectLogin, newPassword, readLogins } from './passwords.js';
import { awaitPrimary, superuserPassword } from './session.js';
import { passwordSql } from './statements.js';

/** @returns the credentials volumes that have the new password @throws UserError */
export async function rotatePassword(role: string, live: Live): Promise<string[]> {
  if (role === 'app' || isClusterRole(role))
    throw new UserError(`role ${shownName(role)} belongs to the cluster; SECURITY.md says how its password is changed`);
  const { prefix, docker } = live;
  const again = `run ${commandName('rotate-password')} again`;
  const query = await awaitPrimary(live);
  expectLogin(role, await readLogins([role], live, query));
  const { password, verifier } = newPassword(superuserPassword(live), role);
  await query(passwordSql(role, verifier), { hasVerifier: true }).catch((error: unknown) => {
    throw new UserError(`role ${shownName(role)} may have either password now: ${messageOf(error)}; ${again}`);
  });
  try {
    const { containers } = await answeringObjects(prefix, docker);
    return await updateRolePassword({ prefix, containers }, { role, password }, docker);
  } catch (error) {
    throw new UserError(
      `role ${shownName(role)} has a new password, but a credentials volume may have the former one: ${messageOf(error)}; ${again}`,
    );
  }
}
