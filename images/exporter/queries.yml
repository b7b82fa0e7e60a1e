# Metrics that Debian's exporter lacks. Only the primary reports them, because it archives WAL and takes the backups.

# pg_monitor is enough to list that directory.
pgraft_archive:
  query: >-
    select coalesce(extract(epoch from now() - min(modification)), 0) as waiting_seconds,
           count(*) * pg_size_bytes(current_setting('wal_segment_size')) as waiting_bytes
      from pg_ls_archive_statusdir() where name like '%.ready' having not pg_is_in_recovery()
  metrics:
    - waiting_seconds:
        usage: GAUGE
        description: Age of the oldest WAL file that is not archived yet, 0 when there is none.
    - waiting_bytes:
        usage: GAUGE
        description: WAL that is not archived yet.

# scripts/operations/clients/companions.ts makes the functions
pgraft_backup:
  query: >-
    select last_timestamp_seconds, failed, damaged, verified_timestamp_seconds
      from pgraft_exporter.backup(), pgraft_exporter.archive()
  metrics:
    - last_timestamp_seconds:
        usage: GAUGE
        description: When the last backup was complete, in Unix time; 0 when there is none.
    - failed:
        usage: GAUGE
        description: 1 if the last attempt at a backup failed.
    - damaged:
        usage: GAUGE
        description: 1 if the archive is missing, or a hole, a damaged file or a failed rehearsal has no sound backup after it.
    - verified_timestamp_seconds:
        usage: GAUGE
        description: When the last complete verification of the archive began, in Unix time; 0 when there is none.
