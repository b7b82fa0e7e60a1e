/** The images up to 0.2.0 give no codes. These words of theirs stand for one, and never change. Pure. */

export const releasedWordings = {
  /** The image is older than the sub-command, or than one of its arguments. */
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

/** For the message of `pgraft-node state`, in these phases. Only the first release gives no `reason`. */
export const reasonWordings = [
  { reason: 'replaying', says: /^replays its WAL/, phases: ['starting'] },
  { reason: 'crashing', says: /^PostgreSQL ended with status/, phases: ['starting'] },
  { reason: 'copying', says: /^copies the data of/, phases: undefined },
  { reason: 'searching', says: /\b(looks|waits) for (the|a) confirmed primary\b/, phases: ['rejoining', 'waiting'] },
] as const;

/** The programs in C give no codes in today's images either. */
export const compiledWordings = {
  /** The error of a login at the session address (images/pooler/relay/admission.c). */
  'outside-allow-from': /is outside the cluster's allowFrom$/,
  /** The message of pgraft_get_cluster_status() (PGRAFT_REPORTS_MESSAGE). */
  'awaits-reports': /^replay waits for a query/,
  /** The error of pgraft's functions in a server that has not loaded it (server/shared.c). */
  'not-loaded': /^pgraft is not running in this server/,
} as const;

export function codeFor<Code extends string>(wordings: Record<Code, RegExp>, message: string): Code | undefined {
  return (Object.keys(wordings) as Code[]).find((code) => wordings[code].test(message));
}
