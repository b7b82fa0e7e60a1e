/**
 * Replaces a role's password. One `ALTER ROLE` makes it take effect, and the verifier tells which password is in force.
 * So an interruption leaves either the former or the new one, and both can be found.
 */
import { randomBytes } from 'node:crypto';
import { commandName } from '../../../base/commands.mjs';
import { shownName } from '../../../cluster/catalog.js';
import { isClusterRole } from '../../../cluster/settings/catalog.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { randomPassword } from '../../state/secrets.js';
import { scramRounds, verifierOf } from '../../lib/verifier.js';
import type { ChosenSecrets } from '../../access/choose-secrets.js';
import { answeringObjects } from '../../access/docker.js';
import type { StoredRole } from '../../access/held-secrets.js';
import { withLive, type Live } from '../../access/open.js';
import { updateClientFiles } from '../../state/client-files.js';
import { acceptCertificates, needsCertificate } from '../access/client-authorities.js';
import { askArchives } from '../backups/archive-record.js';
import { archiveNow } from '../backups/make-backup.js';
import { archivePasswords } from '../backups/stored-passwords.js';
import { updateRolePassword } from '../credentials/write-credentials.js';
import { recordPasswords, spreadPasswords } from '../shared/spread-passwords.js';
import { clientIdentity } from '../../catalog/client-certificate.js';
import { expectLogin, newPassword, readLogins } from '../../catalog/passwords.js';
import { awaitPrimary } from '../../catalog/session.js';
import { passwordSql } from '../../catalog/statements.js';
import { prepareClients, type OpenClients } from './open-clients.js';

/** Milliseconds. A store that is down must not hold up a rotation. */
const archiveDeadline = 10_000;

const again = () => `run ${commandName('rotate-password')} again`;

export interface Rotation extends OpenClients {
  /** The credentials volumes that have the new password. */
  readonly volumes: readonly string[];
  /** The role got a client certificate in place of a password. */
  readonly isCertificate: boolean;
}

/** @throws UserError */
export async function rotatePassword(
  role: string,
  live: Live,
  report: Report,
  endsSessions = false,
): Promise<Rotation> {
  if (isClusterRole(role) && role !== 'postgres')
    throw new UserError(`role ${shownName(role)} belongs to the cluster; SECURITY.md says how its password is changed`);
  const { prefix, docker } = live;
  const query = await awaitPrimary(live);
  expectLogin(role, await readLogins([role], live, query));
  const present = await spreadPasswords(prefix, { docker, report });
  if (present === undefined)
    throw new UserError(
      `no server of ${prefix} answered when asked for the cluster's passwords and keys; start the servers, then ${again()}`,
    );
  const followClients = await prepareClients({ role, endsSessions }, live, query);
  const isStored = role === 'app' || role === 'postgres';
  const isCertificate = !isStored && (await needsCertificate(role, live));
  const { password, verifier } = isStored
    ? await storeNewPassword(role, present, live)
    : newPassword(present.secrets.superuser_password, role, isCertificate);
  await query(passwordSql(role, verifier), { hasVerifier: true }).catch((error: unknown) => {
    throw new UserError(`role ${shownName(role)} may have either password now: ${messageOf(error)}; ${again()}`);
  });
  // before sessions end, whose clients would come back. A failure waits, since the other servers have the new one
  const [accepted] = await Promise.allSettled(isCertificate ? [acceptCertificates(live, report)] : []);
  const clients = await followClients(password);
  const unfinished = (what: string, error: unknown) =>
    new UserError(
      `role ${shownName(role)} has a new ${isCertificate ? 'certificate' : 'password'}, but ${what}: ${messageOf(error)}; ${again()}`,
    );
  let volumes: string[];
  try {
    const { containers } = await answeringObjects(prefix, docker);
    volumes = await updateRolePassword({ prefix, containers }, { role, password }, docker);
  } catch (error) {
    throw unfinished('a credentials volume may have the former one', error);
  }
  if (isCertificate) updateClientFiles(prefix, role, await clientIdentity(role, password));
  if (accepted?.status === 'rejected')
    throw unfinished('a server may accept the former one in its place', accepted.reason);
  if (isStored) {
    try {
      const spread = await spreadPasswords(prefix, { docker, report });
      if (spread?.confirmed.includes(role) !== true) throw new Error('no primary confirms it');
    } catch (error) {
      throw unfinished("secrets.json and the servers' files may have the former one", error);
    }
  }
  await archiveChange(live, report);
  return { ...clients, volumes, isCertificate };
}

/** A standby cluster gets the change only from the archive, and `follow` may be the next command. */
async function archiveChange({ prefix, docker }: Live, report: Report): Promise<void> {
  try {
    if ((await askArchives({ prefix, docker })).isOff) return;
    // opened again, since the superuser's password may be the one that has changed
    const archived = await withLive({ prefix }, async (live) =>
      archiveNow(live, report, { deadline: archiveDeadline }),
    );
    if (archived === undefined) throw new Error('no server accepts writes');
  } catch (error) {
    report.note(
      `warning: the archive may lack this change so far, and with it a restore or a standby cluster: ${messageOf(error)}`,
    );
  }
}

/** Makes a password that survives the loss of a minority of the servers, and with backups that of all. */
async function storeNewPassword(role: StoredRole, present: ChosenSecrets, { prefix, docker }: Live) {
  const password = randomPassword();
  const history = { ...present.history, [role]: [password, ...present.history[role]] };
  try {
    const primary = present.servers.find(({ isPrimary }) => isPrimary);
    if (primary === undefined) throw new Error('the primary does not answer');
    const problem = await archivePasswords(primary.container, Object.values(history).flat(), docker);
    if (problem !== undefined) throw new Error(`the archive does not take the new one: ${problem}`);
    await recordPasswords(prefix, docker, history);
  } catch (error) {
    throw new UserError(`role ${role} keeps its password: ${messageOf(error)}; ${again()} when that is fixed`);
  }
  return { password, verifier: verifierOf(password, randomBytes(16), scramRounds) };
}
