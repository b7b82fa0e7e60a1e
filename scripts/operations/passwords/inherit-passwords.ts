/**
 * Keeps the passwords of declared roles known in a cluster that was restored under another name. It gets those passwords
 * themselves: the superuser's, from which they are derived, would open the source cluster to whoever controls the copy.
 */
import { isClusterRole } from '../../../cluster/settings/catalog.js';
import { InterruptedError, messageOf } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import type { Live } from '../../access/open.js';
import { acceptCertificates } from '../access/client-authorities.js';
import { storePasswords } from '../backups/stored-passwords.js';
import { recordPasswords } from '../shared/spread-passwords.js';
import { findPassword } from '../../catalog/passwords.js';
import { awaitPrimary } from '../../catalog/session.js';

/**
 * A failure is a warning: the passwords stay valid.
 *
 * @param live the restored cluster
 * @param readStored the passwords in the archive of the source
 */
export async function inheritPasswords(live: Live, readStored: () => Promise<string[]>, report: Report): Promise<void> {
  const { prefix, docker } = live;
  try {
    const query = await awaitPrimary(live);
    const logins = await query<{ role: string; verifier: string }>(
      'select rolname as role, rolpassword as verifier from pg_authid where rolpassword is not null',
    );
    const declared = logins.filter(({ role }) => role !== 'app' && !isClusterRole(role));
    const stored = declared.length === 0 ? [] : await readStored();
    const others = declared.flatMap(({ role, verifier }) => findPassword(stored, role, verifier) ?? []);
    if (others.length === 0) return;
    await recordPasswords(prefix, docker, { others });
    await storePasswords(prefix, docker, report);
    await acceptCertificates(live, report);
  } catch (error) {
    if (error instanceof InterruptedError) throw error;
    report.note(`warning: the passwords of declared roles are valid in ${prefix}, but not known: ${messageOf(error)}`);
  }
}
