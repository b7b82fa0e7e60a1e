/** For `restore --keep-passwords`: the password of a role may be derived from a former one of the original's superuser. */
import type { Live } from '../../../access/open.js';
import { InterruptedError, messageOf } from '../../../lib/errors.js';
import type { Report } from '../../../lib/report.js';
import { acceptCertificates } from '../../access/client-authorities.js';
import { keepFormerPasswords, storePasswords } from '../stored-passwords.js';

/**
 * A failure is a warning: the passwords stay valid.
 *
 * @param live the copy
 * @param stored the passwords in the archive of the original
 */
export async function takeFormerPasswords(live: Live, stored: readonly string[], report: Report): Promise<void> {
  const { prefix, docker, secrets } = live;
  try {
    if (secrets === undefined) throw new Error('no server has given its secrets');
    await keepFormerPasswords(prefix, { secrets, stored }, docker);
    await storePasswords(prefix, docker, report);
    await acceptCertificates(live, report);
  } catch (error) {
    if (error instanceof InterruptedError) throw error;
    report.note(
      `warning: the passwords of declared roles are valid in ${prefix}, but may not be known: ${messageOf(error)}`,
    );
  }
}
