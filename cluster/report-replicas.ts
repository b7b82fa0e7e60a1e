/** The setting `reportReplicas`: servers that stream, and neither vote nor confirm (safety.md R44). Pure. */

/** In the container of a report replica, with the value `yes`. */
export const reportVariable = 'PGRAFT_IS_REPORT_REPLICA';

/** A server as it is declared, or as its container was found. */
interface Server {
  readonly reportReplica?: true | undefined;
}

export function reportReplicasAmong<T extends Server>(servers: readonly T[]): T[] {
  return servers.filter(({ reportReplica }) => reportReplica === true);
}

export function withoutReportReplicas<T extends Server>(servers: readonly T[]): T[] {
  return servers.filter(({ reportReplica }) => reportReplica !== true);
}

/**
 * The cause and the fix, if these servers cannot be the report replicas.
 *
 * @param servers with those of machines that are marked lost, so that recover runs when only a report replica is left
 */
export function whyNoReportReplicas(wanted: readonly number[], servers: readonly number[]): string | undefined {
  const unknown = wanted.find((id) => !servers.includes(id));
  if (unknown !== undefined) return `no server has the id ${unknown}; add it to nodes or hosts, or leave it out here`;
  if (wanted.length > 0 && servers.every((id) => wanted.includes(id)))
    return 'no server would be left to vote and to accept writes; add servers to nodes or hosts, or name fewer';
  return wanted.includes(1) ? 'server 1 creates the first data, so it must vote; name a later server' : undefined;
}
