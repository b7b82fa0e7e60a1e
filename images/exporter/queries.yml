# Metrics that Debian's exporter lacks. Only the primary reports those of the archive and the backups, because it makes them.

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
        description: 1 if the archive is missing, or a hole, a damaged file or a failed rehearsal has no intact backup after it.
    - verified_timestamp_seconds:
        usage: GAUGE
        description: When the last complete verification of the archive began, in Unix time; 0 when there is none.

pgraft_recovery_files:
  query: select failed from pgraft_exporter.recovery_files()
  metrics:
    - failed:
        usage: GAUGE
        description: 1 if the primary cannot keep the sealed key, the description, a password or a history file in the backup store, or may not read them.

pgraft_logical_slots:
  query: select valid, lost, wal_limit_ratio from pgraft_exporter.slots()
  metrics:
    - valid:
        usage: GAUGE
        description: Logical slots that this server has as the primary, or would have after a promotion.
    - lost:
        usage: GAUGE
        description: Losses of logical slots that nobody has acknowledged.
    - wal_limit_ratio:
        usage: GAUGE
        description: The largest share of max_slot_wal_keep_size that a logical slot has used; above 1 it is invalidated.

# waitstart is null for a moment after a wait has begun.
pgraft_lock:
  query: >-
    select count(*) as waiting_clients,
           greatest(extract(epoch from clock_timestamp() - min(waitstart)), 0) as longest_wait_seconds
      from pg_locks join pg_stat_activity using (pid) where not granted and backend_type = 'client backend'
  metrics:
    - waiting_clients:
        usage: GAUGE
        description: Sessions of clients that wait for a lock.
    - longest_wait_seconds:
        usage: GAUGE
        description: How long the first of those sessions has waited, 0 when none waits.
