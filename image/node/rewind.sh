# shellcheck shell=bash
#
# pg_rewind: steps back to the fork and takes from the primary what has changed since. When it cannot, the server is cloned.

primary_checkpoint_ms=10000 # then pg_rewind goes on without it

# The first part of the name of a segment is its timeline.
readonly await_checkpoint_sql="DO \$\$ BEGIN
  WHILE (SELECT lpad(to_hex(timeline_id), 8, '0') <> lower(left(pg_walfile_name(pg_current_wal_lsn()), 8)) FROM pg_control_checkpoint()) LOOP
    PERFORM pg_sleep(0.05);
  END LOOP;
END \$\$"

recovered='' # by recover_to_end: a record of its own was written, so that it fits nobody's history any more

rewind_data() {
  local awaited history
  pgraft-data prepare "$data_dir" "$rejoin_file" # a power cut may have cost a history file
  read_rejoin && [[ "${rejoin[how]}" == rewind ]] || return 0
  await_checkpoint &
  awaited=$!
  if [[ "$(cluster_state)" != 'shut down' ]]; then
    if [[ "${rejoin[data]}" == whole ]]; then
      mark_wal_end
    else
      recover_to_end
    fi
  fi
  [[ "${rejoin[how]}" == rewind ]] || return 0
  wait "$awaited" ||
    note "the primary has made no checkpoint since it was promoted, see the line above: more WAL than necessary is replayed"
  history=''
  while [[ -z "$history" ]]; do
    aim_at_primary # again, just before (R7)
    [[ -n "$aimed" ]] || return 0
    history="$(promotion_history)" || true # it is asked again
    [[ -n "$history" ]] || tick
  done
  begin_rewind
  set_phase rejoining "rewinds to the history of ${rejoin[host]}:${rejoin[port]}, primary of term ${rejoin[term]}"
  keep_wal
  if renumber_timelines "$history" && run_pg_rewind && restore_wal "$fork" "$fork_timeline"; then
    finish_rejoin
  elif is_worth_another_try && restore_numbers; then
    note "the primary, or the way to it, went away before anything was changed here: the data is left as it was"
    end_rewind
  else
    note "pg_rewind has not done it, or WAL that it needs is gone, see the lines above: clones instead"
    set_rejoin how clone
  fi
}

# begin_rewind: from here on the data is not whole; without its incarnation it would not be started even if pgraft/rejoin were lost.
begin_rewind() {
  set_rejoin state working
  durable_remove "$data_incarnation_file"
}

# end_rewind: of data in which nothing was changed.
end_rewind() {
  durable_write "$data_incarnation_file" "$(read_line "$incarnation_file")"$'\n'
  set_rejoin state requested
}

# await_checkpoint: of the primary, while this server recovers. One that was promoted a moment ago is making its first; until then pg_control says
# where it would begin as the standby that it was, and what is rewound would have to replay from there: more than necessary, and perhaps more than
# this server has. Only time depends on it, so that any server may be asked, and may fail.
await_checkpoint() {
  PGPASSFILE="$replication_pgpass_file" PGCONNECT_TIMEOUT=2 PGOPTIONS="$session_options -c statement_timeout=$primary_checkpoint_ms" \
    timeout $((primary_checkpoint_ms / 1000 + 1)) psql -X -q --no-password --command "$await_checkpoint_sql" \
    --dbname "$(member_connection "${rejoin[host]}" "${rejoin[port]}") dbname=postgres" </dev/null {data_lock}<&-
}

# mark_wal_end: pg_rewind wants data of a clean shutdown, of which it takes the end of WAL only. The role worker has read that from the disk;
# to replay up to there would take as long as the server wrote since its last checkpoint. It may still be started: as a standby, which replays up to the mark.
mark_wal_end() {
  local timeline=1
  if ((${#rejoin_links[@]} > 0)); then
    read -r timeline _ <<<"${rejoin_links[-1]}"
  fi
  if ! pgraft-mark-wal-end "$data_dir" "$timeline" "${rejoin[end]}"; then
    note "the end of WAL cannot be marked, see the line above: recovers up to there"
    recover_to_end
  fi
}

# recover_to_end: nobody has noted where the WAL of data ends that an earlier rejoin has left incomplete. Replay all that is here, in
# single-user mode, which must not see standby.signal (R19). Also after a clean stop in recovery: pg_rewind would take that for complete, though
# pages may be newer than what was replayed, and miss them.
# Its checkpoint leaves all WAL where it is: pg_rewind goes back from the fork to the checkpoint before.
recover_to_end() {
  recovered=yes
  begin_rewind
  set_phase rejoining 'recovers from its own WAL, as pg_rewind needs it'
  write_configuration
  durable_remove "$data_dir/standby.signal" "$data_dir/recovery.signal"
  if ! postgres --single -F -D "$data_dir" -c config_file="$configuration_dir/postgresql.conf" -c shared_preload_libraries= \
    -c wal_keep_size=1TB template1 </dev/null >/dev/null; then
    note "recovery in single-user mode has failed: clones instead"
    set_rejoin how clone
  fi
}

# promotion_history: of the primary, if that is still the confirmed one; it may have died since it was asked last.
promotion_history() {
  query_member "${rejoin[host]}" "${rejoin[port]}" "SELECT convert_from(pg_read_binary_file('pgraft.chain'), 'UTF8')
    FROM pgraft_get_cluster_status() AS s WHERE $is_confirmed AND s.promotion_term = ${rejoin[term]}" ' replication=database'
}

renumbered=() # timelines of this data, as <number>=<new number>

# renumber_timelines <history of the primary>: two promotions may have taken the same number, and pg_rewind tells them apart by nothing else (R1).
# Those of this data get numbers that nobody uses.
renumber_timelines() {
  local numbers
  numbers="$(pgraft-data new-numbers "$data_dir" <(printf '%s\n' "$1"))" || return 1
  [[ -n "$numbers" ]] || return 0
  mapfile -t renumbered <<<"$numbers"
  pgraft-renumber-timelines "$data_dir" "${renumbered[@]}"
}

# restore_numbers: as they were before.
restore_numbers() {
  local pair back=()
  for pair in "${renumbered[@]}"; do
    back+=("${pair#*=}=${pair%=*}")
  done
  ((${#back[@]} == 0)) || pgraft-renumber-timelines "$data_dir" "${back[@]}"
}

readonly rewind_library=/usr/lib/postgresql/17/lib/pgraft_rewind_without_wal.so # what comes after the fork is streamed

cut_off=''     # whether its connection failed
untouched=yes # pg_rewind says how much it will copy just before it begins to
fork=''       # where the histories part, as it says
fork_timeline=''

# run_pg_rewind: false also when it finds nothing to do: the role worker has seen that the histories differ.
run_pg_rewind() {
  local output status=0
  output="$(
    PGPASSFILE="$replication_pgpass_file" PGOPTIONS="$session_options" LC_ALL=C LD_PRELOAD="$rewind_library" pg_rewind --target-pgdata "$data_dir" \
      --no-ensure-shutdown --sync-method=syncfs --progress --source-server "$(member_connection "${rejoin[host]}" "${rejoin[port]}") dbname=postgres" 2>&1
  )" || status=$?
  grep -v 'kB (.*%) copied' <<<"$output" >&2 || true
  [[ "$output" != *'need to copy'* ]] || untouched=''
  [[ "$output" != *'connection to server'*' failed: '* && "$output" != *'server closed the connection'* ]] || cut_off=yes
  if [[ "$output" =~ 'diverged at WAL location '($lsn_pattern)' on timeline '([0-9]+) ]]; then
    fork="${BASH_REMATCH[1]}"
    fork_timeline="${BASH_REMATCH[2]}"
  fi
  ((status == 0)) && [[ "$output" != *'no rewind required'* ]]
}

# is_worth_another_try: the data was not touched, and the connection failed, or the primary that was to be copied from is none any more.
is_worth_another_try() {
  local term="${rejoin[term]}" node="${rejoin[node]}"
  [[ -n "$untouched" && -z "$recovered" ]] || return 1
  [[ -z "$cut_off" ]] || return 0
  ! find_primary || [[ "$primary_term" != "$term" || "$primary_node" != "$node" ]]
}

# cluster_state: as pg_control says, such as "shut down", "shut down in recovery", "in production".
cluster_state() {
  LC_ALL=C pg_controldata "$data_dir" | sed -n 's/^Database cluster state: *//p'
}

room_search_ms=30000 # then the data is cloned, over connections of replication

# pg_rewind <arguments>: the program, until it gets one of the primary's ordinary connections: it cannot use one of replication. Sessions that come
# again and again take also reserved ones, for as long as they log in. Nothing was changed before it is connected.
pg_rewind() {
  local output status
  clock
  local until=$((now + room_search_ms))
  while true; do
    status=0
    output="$(command pg_rewind "$@" 2>&1)" || status=$?
    clock
    if ((status == 0 || now >= until)) || [[ "$output" != *' failed: FATAL: '*@(too many|connection slots)* ]]; then
      printf '%s\n' "$output"
      return "$status"
    fi
    tick
  done
}

# What is rewound replays from where the last common checkpoint began up to the fork from its own WAL, and streams what comes after it. pg_rewind
# 17 removes segments that the primary has not: so they are linked beside the data before, and put back. From the fork on they have WAL that the
# primary never had: that is cut off.

# keep_wal: hard links, which need no room.
keep_wal() {
  remove_directory "$kept_wal_dir"
  make_private_directory "$kept_wal_dir"
  find "$data_dir/pg_wal" -maxdepth 1 -type f -regex '.*/[0-9A-F]*' -exec ln -t "$kept_wal_dir" {} +
}

# restore_wal <LSN of the fork> <its timeline>: false when a segment is neither here nor kept: the data cannot be used then.
restore_wal() {
  local label
  [[ -n "$1" ]] && read_segment_size "$data_dir" && label="$(cat "$data_dir/backup_label")" || return 1
  [[ "$label" =~ 'START WAL LOCATION: '($lsn_pattern) ]] || return 1
  pgraft-own-wal "$kept_wal_dir" "$data_dir/pg_wal" "$segment_size" "${BASH_REMATCH[1]}" "$1" "$2" "$(pgraft-data timeline "$data_dir")"
}

# read_segment_size <data directory>: into segment_size, in bytes; 1 when the control file does not tell.
read_segment_size() {
  segment_size=0
  if [[ "$(LC_ALL=C pg_controldata "$1" 2>/dev/null)" =~ 'Bytes per WAL segment:'\ *([0-9]{1,10}) ]]; then
    segment_size="${BASH_REMATCH[1]}"
  fi
  ((segment_size > 0))
}
