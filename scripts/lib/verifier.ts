/** Makes PostgreSQL's record of a password, and checks a password against one. */
import { createHash, createHmac, pbkdf2Sync, randomBytes, timingSafeEqual } from 'node:crypto';

/** PostgreSQL's default. */
export const scramRounds = 4096;

/** Whether `password` logs in to a role whose `rolpassword` is `verifier` (RFC 5802). The servers accept only SCRAM. */
export function fitsVerifier(password: string, verifier: string): boolean {
  // PostgreSQL normalizes a password, unless it has a character that SASLprep prohibits
  return [...new Set([password, password.normalize('NFKC')])].some((spelling) => matchesPassword(verifier, spelling));
}

/**
 * The SCRAM verifier of a password (RFC 5803), computed here so that statement logs never contain the password. One
 * round is enough for a random password (images/server/node/data/initialize.sh).
 */
export function verifierOf(password: string, salt = randomBytes(16), rounds = 1): string {
  const salted = pbkdf2Sync(password, salt, rounds, 32, 'sha256');
  const mac = (text: string) => createHmac('sha256', salted).update(text).digest();
  const stored = createHash('sha256').update(mac('Client Key')).digest('base64');
  return `SCRAM-SHA-256$${rounds}:${salt.toString('base64')}$${stored}:${mac('Server Key').toString('base64')}`;
}

/** Whether `verifier`, read from pg_authid, matches `password`. */
export function matchesPassword(verifier: unknown, password: string): boolean {
  if (typeof verifier !== 'string') return false;
  const [, rounds, salt] = /^SCRAM-SHA-256\$(\d+):([^$]+)\$/.exec(verifier) ?? [];
  if (rounds === undefined || salt === undefined) return false;
  const own = Buffer.from(verifierOf(password, Buffer.from(salt, 'base64'), Number(rounds)));
  return own.length === verifier.length && timingSafeEqual(own, Buffer.from(verifier));
}
