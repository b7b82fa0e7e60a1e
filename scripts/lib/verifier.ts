/** Checks a password against PostgreSQL's record of it. Pure. */
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto';

/** Whether `password` logs in to a role whose `rolpassword` is `verifier` (RFC 5802). The servers accept only SCRAM. */
export function fitsVerifier(password: string, verifier: string): boolean {
  const [, iterations, salt = '', storedKey] = /^SCRAM-SHA-256\$(\d+):([^$]+)\$([^:]+):/.exec(verifier) ?? [];
  if (storedKey === undefined) return false;
  // PostgreSQL normalizes a password, unless it has a character that SASLprep prohibits
  return [...new Set([password, password.normalize('NFKC')])].some((spelling) => {
    const salted = pbkdf2Sync(spelling, Buffer.from(salt, 'base64'), Number(iterations), 32, 'sha256');
    const clientKey = createHmac('sha256', salted).update('Client Key').digest();
    return createHash('sha256').update(clientKey).digest('base64') === storedKey;
  });
}
