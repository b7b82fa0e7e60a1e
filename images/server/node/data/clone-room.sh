# shellcheck shell=bash
#
# A copy that does not fit beside the old data takes its place (R31). Data that may have confirmed commits goes only if
# the primary is not left with the only copy, or if the operator accepts that.

# expect_room_in_place <host> <port>: fails the step if removing the old data would not help.
expect_room_in_place() {
  local lack own=0
  ! has_data || own="$(size_of "$data_dir")"
  lack="$(lack_of_room "$1" "$2" "$own")" || exit 1
  [[ -n "$lack" ]] || return 0
  ((own > 0)) || fail "$lack; the copy begins as soon as it fits"
  fail "$lack; the copy begins as soon as it fits in place of the old data"
}

# expect_dispensable <LSN up to which this server may have confirmed>: fails the step while the old data has to stay.
expect_dispensable() {
  if [[ -e "$in_place_file" ]]; then
    note "the old data is removed first, as reinit --in-place allows; the primary may hold the only copy until the clone ends"
  elif ! has_other_copy "$1"; then
    : >"$only_copy_file"
    fail "$(only_copy_advice)"
  fi
}

# has_other_copy <LSN>: asks the primary that was just found whether it is still confirmed, and whether another complete
# voter has flushed its WAL that far. A slot follows its stream from the first reply on, which gives it a lag. Only a
# complete standby's name ends in its incarnation (R10).
has_other_copy() {
  [[ "$(query_member "$primary_host" "$primary_port" "
    SELECT count(*) > 0 FROM pgraft_get_cluster_status() AS s, pgraft_get_nodes() AS n
      JOIN pg_catalog.pg_replication_slots AS r ON r.slot_name = 'pgraft_node_' || n.node_id
      JOIN pg_catalog.pg_stat_activity AS a ON a.pid = r.active_pid
    WHERE $is_confirmed AND s.promotion_term = $primary_term AND n.node_id <> $PGRAFT_NODE_ID AND n.state = 'follower'
      AND n.replication_lag_bytes IS NOT NULL AND a.application_name ~ '_[0-9a-f]+\$' AND r.restart_lsn >= '$1'" \
    ' replication=database' 2>/dev/null)" == t ]]
}

only_copy_advice() {
  printf '%s' "no room for a copy of the data of $primary_host:$primary_port beside the old data, and no other standby is known \
to have all the commits that this server has confirmed: bring another standby back, or make room on this server's disk; \
if you can do neither, npm run reinit -- ${PGRAFT_NAME:-$HOSTNAME} --in-place removes the old data first, \
and the primary holds the only copy until the clone ends"
}

measured_free=''  # free_bytes at the last measurement
measured_at=0     # its clock
remeasure_ms=600000

# measure_clone_room: writes, for the status, the free bytes that a clone would need and those that the data would give
# back. It looks at every file, so it waits until the free space has changed by a fiftieth.
measure_clone_room() {
  local tables own
  [[ -d "$data_dir/base" ]] && postgresql_runs || return 0
  read -r free_bytes reserve_bytes < <(measure_room && echo "$free_bytes $reserve_bytes") || return 1 # it may exit
  clock
  if [[ -n "$measured_free" ]] && ((now < measured_at + remeasure_ms)) &&
    ((50 * (free_bytes > measured_free ? free_bytes - measured_free : measured_free - free_bytes) <= measured_free)); then
    return 0
  fi
  { read -r tables _ && read -r own _; } < <(du --summarize --block-size 1 "$data_dir/base" "$data_dir" 2>/dev/null) || return 1
  # du counts no file twice, so the second figure lacks the first
  atomic_write "$clone_room_file" "$(($(with_wal "$tables") + reserve_bytes)) $((tables + own))"
  measured_free="$free_bytes" measured_at="$now"
}
