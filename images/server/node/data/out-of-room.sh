# shellcheck shell=bash
#
# A standby that has stopped on a full disk returns by itself (R52). It often cannot replay its way out, because the
# record that drops an aborted table comes after the WAL that does not fit. Its temporary files go first. If that does not
# help, it is cloned in place, once the primary's data fits and another standby has all commits (R31).
#
# The request for a clone goes through Raft, which has to write. So a ballast file keeps some room for it. An empty
# ballast file means that this room is in use, and PostgreSQL is then not started, because its replay would take it.

readonly ballast_bytes=$((8 * megabyte))
readonly full_bytes=$((16 * megabyte))   # the largest segment of WAL may not fit into less
readonly usable_bytes=$((32 * megabyte)) # more than a full disk has without its ballast
stuck_rounds=0

# watch_full_disk: one round of the upkeep. A stream also ends at a failover, so one round without it proves nothing.
watch_full_disk() {
  local free
  ! is_out_of_room || signal_postmaster QUIT # a postmaster that was just starting has missed the first signal
  [[ -e "$formed_file" ]] && has_data && ! is_out_of_room && ! rejoin_pending || return 0
  free="$(measure_room && printf '%s' "$free_bytes")" || return 1
  if ((free >= full_bytes)) || ! (is_left_behind && { has_temporary_files || would_clone_fit; }); then
    stuck_rounds=0
    ((free < usable_bytes)) || keep_ballast
  elif ((++stuck_rounds > 1)); then
    stuck_rounds=0
    note "this server's disk is full, and the server does not stream from the primary: PostgreSQL is stopped, so that \
removing its temporary files, or else a clone, can free space"
    : >"$out_of_room_file"
    signal_postmaster QUIT
  fi
}

keep_ballast() {
  [[ ! -s "$ballast_file" ]] || return 0
  { fallocate --length "$ballast_bytes" "$ballast_file.new" && mv -fT "$ballast_file.new" "$ballast_file"; } 2>/dev/null ||
    rm -f "$ballast_file.new"
}

is_out_of_room() {
  [[ -e "$out_of_room_file" || (-e "$ballast_file" && ! -s "$ballast_file") ]]
}

# is_left_behind: a confirmed primary answers, and this server does not stream from it. Sets what find_primary sets.
is_left_behind() {
  local -A rejoin=([host]=- [port]=0 [term]=0)
  ! is_following && ! is_demoted && ! is_upgrade_marked || return 1
  find_primary && [[ "$(query_member "$primary_host" "$primary_port" "
    SELECT count(*) FROM pg_catalog.pg_replication_slots WHERE slot_name = 'pgraft_node_$PGRAFT_NODE_ID' AND active" \
    ' replication=database' 2>/dev/null)" == 0 ]]
}

# would_clone_fit: asks the primary that was just found. The clone checks both conditions again before it removes data.
would_clone_fit() {
  local lack
  has_other_copy 0/0 && lack="$(lack_of_room "$primary_host" "$primary_port" "$(size_of "$data_dir")")" && [[ -z "$lack" ]]
}

has_temporary_files() {
  compgen -G "$data_dir/base/pgsql_tmp/*" >/dev/null
}

# take_room_back: called by the main loop, while PostgreSQL is stopped.
take_room_back() {
  is_out_of_room || return 0
  [[ ! -e "$out_of_room_file" ]] || remove_temporary_files
  measure_room
  if ((free_bytes >= usable_bytes)); then
    [[ -s "$ballast_file" ]] || rm -f "$ballast_file" || true # the disk may be read-only
  elif [[ -e "$ballast_file" ]]; then
    : >"$ballast_file" || true
  else
    return 0 # there is no ballast, so only the file in memory tells that it is out of room
  fi
  rm -f "$out_of_room_file"
}

# await_clone_or_room: one round of the main loop. The server votes meanwhile.
await_clone_or_room() {
  set_phase starting "its disk is full; PostgreSQL starts again if you make room on its disk; otherwise the server replaces \
its data with a clone, as soon as the primary's data fits on that disk and another standby has all commits"
  if (is_left_behind && would_clone_fit); then
    note "its disk is full, and the primary's data fits in place of its own: it asks for a clone"
    rm -f "$clones_file" # the earlier clones have not failed (R30)
    stop_voter
    request_clone
  else
    start_voter
    pause_for 5000
  fi
}
