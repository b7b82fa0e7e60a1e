/** The programs in C give no codes, so these words of theirs stand for one and must never change. Pure. */
export const compiledWordings = {
  /** The error of a login at the session address (images/pooler/relay/admission.c). */
  'outside-allow-from': /is outside the cluster's allowFrom$/,
  /** The message of pgraft_get_cluster_status() (PGRAFT_REPORTS_MESSAGE). */
  'awaits-reports': /^replay waits for a query/,
  /** The error of pgraft's functions in a server that has not loaded it (server/shared.c). */
  'not-loaded': /^pgraft is not running in this server/,
} as const;
