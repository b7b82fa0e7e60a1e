# shellcheck shell=bash
#
# How much of its WAL a server keeps beyond the slots and the archive (decision 0026). pg_rewind copies all of the
# primary's pg_wal, so what is kept in vain makes every rewind longer. Sizes are in MiB.

# Twice the WAL since the start of the last checkpoint: the next checkpoint must keep that WAL for a rewind, and more is
# written until the next look. A checkpoint that has only just begun tells nothing of the load, and lowers nothing.
#
# No row while wal_keep_size stands in for slots: a member that is away may lack one that reaches back far enough, if its
# slot was invalidated. A standby's slots follow the primary's oldest segment, and so hold all that it has not archived
# (decision 0028). No row either if an operator has chosen how much is kept, also by a slot.
readonly needed_wal="
  SELECT div(greatest(
      2 * (CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - redo_lsn),
      CASE WHEN checkpoint_time > now() - interval '30 s' THEN pg_size_bytes(current_setting('wal_keep_size')) ELSE 0 END), 1048576)
    FROM pg_control_checkpoint()
   WHERE CASE WHEN pg_is_in_recovery() THEN EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')
                AND EXISTS (SELECT FROM pg_replication_slots WHERE slot_name ~ '^pgraft_node_[0-9]+$' AND wal_status IN ('reserved', 'extended'))
              ELSE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name ~ '^pgraft_node_[0-9]+(_clone)?\$' AND NOT active) END
     AND (SELECT count(*) = 3 FROM pg_settings
           WHERE name IN ('wal_keep_size', 'min_wal_size', 'max_slot_wal_keep_size') AND sourcefile LIKE '%/sized-wal.conf')"

# A standby leaves this much of its room free: its reserve, and two of the largest cycles of the primary's checkpoints.
readonly room_beside_queue=5120

# A new primary has queued the WAL that it kept as a standby before it asks for a checkpoint.
readonly is_settled_primary="
  SELECT CASE WHEN writable THEN timeline_id = ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int ELSE false END
    FROM pgraft_get_cluster_status(), pg_control_checkpoint()"

# most_kept_wal <room> <the usual limit>: prints max_slot_wal_keep_size. With backups, a standby has to keep the whole
# WAL queue, or a failover would leave a gap. Its slots hold only what the primary holds, so a higher limit costs nothing
# while the store works. A server that does not say whether it is a settled primary keeps the kind of limit that it has.
most_kept_wal() {
  local step=$(($2 / 8 < 1024 ? $2 / 8 : 1024)) is_usual=f # the step keeps the value steady
  local most=$((($1 - room_beside_queue) / step * step))
  if ((most <= $2)) || ! has_store; then
    is_usual=t
  elif [[ ! -e "$data_dir/standby.signal" ]]; then
    is_usual="$(try_local_query "$is_settled_primary")"
    [[ -n "$is_usual" ]] || ! grep -qsx "max_slot_wal_keep_size = '$2MB'" "$sized_wal_file" || is_usual=t
  fi
  if [[ "$is_usual" == t ]]; then printf '%s' "$2"; else printf '%s' "$most"; fi
}

# kept_wal <max_wal_size> <size of pg_wal>: prints the settings. Unless PostgreSQL tells that less will do, it keeps
# max_wal_size, within which it plans two checkpoints.
kept_wal() {
  local keep="$1" least needed=''
  least="$(clamp $(($1 / 16)) 64 "$1")"
  (($2 <= 2 * least)) || needed="$(try_local_query "$needed_wal")"
  if [[ "$needed" =~ ^[0-9]+$ ]]; then
    while ((keep / 2 >= least && keep / 2 >= needed)); do
      keep=$((keep / 2))
    done
  fi
  setting wal_keep_size "${keep}MB"
  # A checkpoint would rename what it frees for a load that has ended, and pg_rewind copies recycled segments too.
  # On a disk that is nearly full, renamed segments would keep room that the writes need in order to return (R52).
  { ((keep == $1 || keep > least)) && ! is_inside_reserve; } || setting wal_recycle off
}
