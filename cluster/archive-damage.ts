/**
 * An SQL condition on a row of `pgraft_archives`: the newest commits cannot be restored from that archive. The exporter
 * and the heartbeat both ask it. images/server/node/backups/archive-record.sh makes the tables.
 */
export const archiveIsDamaged = `(missing_since is not null
  or exists (select from public.pgraft_archive_faults where archive = name and not superseded)
  or exists (select from public.pgraft_archive_gaps where until > newest_start))`;
