# shellcheck shell=bash
#
# WAL that nothing needs must not keep a disk below its floor (R52). PostgreSQL removes WAL only at a checkpoint, and it
# makes none while all writes are refused. Sizes are in MiB.

readonly checkpoint_overdraft=32 # into the reserve; the floor is at least twice as deep

# A checkpoint helps if it can remove segments here, or if the standbys have no recent one for their restartpoints. It is
# not repeated without such a reason, because each one makes archive_timeout begin another segment.
readonly checkpoint_makes_room="
  WITH server AS (
    SELECT pg_size_bytes(current_setting('wal_segment_size')) AS bytes, pg_current_wal_lsn() AS position,
           least(pg_current_wal_lsn() - least(pg_size_bytes(current_setting('wal_keep_size')), pg_current_wal_lsn() - '0/0'),
                 (SELECT min(restart_lsn) FROM pg_replication_slots)) AS kept_from
  )
  SELECT CASE WHEN nullif(current_setting('pgraft.room_left'), '')::bigint / 1048576 <= -$checkpoint_overdraft THEN
           position - (SELECT redo_lsn FROM pg_control_checkpoint()) > bytes
           OR (SELECT count(*) > 1 FROM pg_ls_waldir()
                WHERE name ~ '^[0-9A-F]{24}\$' AND substr(name, 9) < substr(pg_walfile_name(kept_from), 9)
                  AND name || '.ready' NOT IN (SELECT name FROM pg_ls_archive_statusdir())) END
    FROM server"

checkpointer=''

# remove_spare_wal: one round of the upkeep, after update_wal_limits has turned the recycling of segments off.
remove_spare_wal() {
  postgresql_runs || return 0
  if [[ -e "$data_dir/standby.signal" ]]; then
    ! is_inside_reserve || try_local_query CHECKPOINT
  elif [[ "$(try_local_query "$checkpoint_makes_room")" == t ]]; then
    begin_checkpoints
  fi
}

# begin_checkpoints: on the primary. The standbys learn of the first checkpoint before its files are gone, so they need a
# second one.
begin_checkpoints() {
  [[ -z "$checkpointer" ]] || ! is_alive "$checkpointer" || return 0
  local_query 'SET statement_timeout = 0; CHECKPOINT; SELECT pg_sleep(3); CHECKPOINT' >/dev/null &
  checkpointer=$!
}
