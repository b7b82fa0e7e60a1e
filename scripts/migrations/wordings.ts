/** The images up to 0.2.0 give no codes. These words of theirs stand for one, and never change. Pure. */

export const releasedWordings = {
  unsupported: /unknown command|unknown secret|arguments given instead of 0/,
  'no-backups': /has no backup settings/,
  'backup-running': /another one is being made/,
  'tls-damaged': /the TLS state of this server is damaged/,
  'other-app-password': /another 'application_password' is in use/,
  'other-superuser-password': /another 'superuser_password' is in use/,
  'not-configured': /is not configured/,
  'transaction-open': /is still open/,
} as const;

/** For the problem of a server that follows an archive. */
export const followWordings = { 'bad-segment': /^WAL segment/, 'store-unread': /^the archive / } as const;

/** For the message of `pgraft-node state`, in these phases. Only 0.1.0 gives no `reason`. */
export const reasonWordings = [
  { reason: 'replaying', says: /^replays its WAL/, phases: ['starting'] },
  { reason: 'crashing', says: /^PostgreSQL ended with status/, phases: ['starting'] },
  { reason: 'copying', says: /^copies the data of/, phases: undefined },
  { reason: 'searching', says: /\b(looks|waits) for (the|a) confirmed primary\b/, phases: ['rejoining', 'waiting'] },
] as const;

export function reasonFor({ phase, message }: { readonly phase: string; readonly message: string }) {
  const fits = reasonWordings.filter(({ phases }) => phases?.some((one) => one === phase) ?? true);
  return fits.find(({ says }) => says.test(message))?.reason ?? '';
}

export function codeFor<Code extends string>(wordings: Record<Code, RegExp>, message: string): Code | undefined {
  return (Object.keys(wordings) as Code[]).find((code) => wordings[code].test(message));
}
