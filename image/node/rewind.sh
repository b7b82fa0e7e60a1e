# shellcheck shell=bash
#
# Rewinds diverged data to the fork with pg_rewind, which copies the changed pages from the primary. If that fails, the
# rejoin falls back to a clone.

primary_checkpoint_ms=10000 # how long to wait for the primary's first checkpoint

# The first part of the name of a segment is its timeline.
readonly await_checkpoint_sql="DO \$\$ BEGIN
  WHILE (SELECT lpad(to_hex(timeline_id), 8, '0') <> lower(left(pg_walfile_name(pg_current_wal_lsn()), 8)) FROM pg_control_checkpoint()) LOOP
    PERFORM pg_sleep(0.05);
  END LOOP;
END \$\$"

recovered='' # set by recover_to_end, which writes a WAL record that fits no other server's history

rewind_data() {
  local awaited history
  pgraft-data prepare "$data_dir" "$rejoin_file" # a power cut may have lost a history file
  read_rejoin && [[ "${rejoin[how]}" == rewind ]] || return 0
  await_checkpoint &
  awaited=$!
  if [[ "$(control_value 'Database cluster state')" != 'shut down' ]]; then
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
    aim_at_primary # confirm it again just before the rewind (R7)
    [[ -n "$aimed" ]] || return 0
    history="$(promotion_history)" || true # the loop retries
    [[ -n "$history" ]] || tick
  done
  begin_rewind
  set_phase rejoining "rewinds to the history of ${rejoin[host]}:${rejoin[port]}, primary of term ${rejoin[term]}"
  keep_wal
  if renumber_timelines "$history" && run_pg_rewind && restore_wal "$fork" "$fork_timeline"; then
    finish_rejoin
  elif is_worth_another_try && restore_numbers; then
    note "the primary, or the way to it, went away before anything was changed here: the data is left as it was"
    undo_begin_rewind
  else
    note "pg_rewind failed, or WAL that it needs is gone, see the lines above: clones instead"
    set_rejoin how clone
  fi
}

# begin_rewind: from here on the data is not intact. Without its incarnation, it is not started even if pgraft/rejoin is
# lost.
begin_rewind() {
  set_rejoin state working
  durable_remove "$data_incarnation_file"
}

# undo_begin_rewind: undoes begin_rewind. Only for data that was not changed.
undo_begin_rewind() {
  durable_write "$data_incarnation_file" "$(read_line "$incarnation_file")"$'\n'
  set_rejoin state requested
}

# await_checkpoint: waits for the primary's first checkpoint since its promotion. Until then its pg_control has the last
# restartpoint, and the rewound data would replay from there: more WAL than necessary, and perhaps more than this server
# has. Only speed depends on this, so the primary need not be confirmed and a failure is harmless.
await_checkpoint() {
  PGPASSFILE="$replication_pgpass_file" PGCONNECT_TIMEOUT=2 PGOPTIONS="$session_options -c statement_timeout=$primary_checkpoint_ms" \
    timeout $((primary_checkpoint_ms / 1000 + 1)) psql -X -q --no-password --command "$await_checkpoint_sql" \
    --dbname "$(member_connection "${rejoin[host]}" "${rejoin[port]}") dbname=postgres" </dev/null {data_lock}<&-
}

# mark_wal_end: pg_rewind requires a clean shutdown, but only to find the end of WAL. The role worker has already read
# that from disk, so marking it saves replaying everything since the last checkpoint. The data can still start as a
# standby, which replays up to the mark.
mark_wal_end() {
  local timeline=1
  if ((${#rejoin_history[@]} > 0)); then
    read -r timeline _ <<<"${rejoin_history[-1]}"
  fi
  if ! pgraft-mark-wal-end "$data_dir" "$timeline" "${rejoin[end]}"; then
    note "the end of WAL cannot be marked, see the line above: recovers up to there"
    recover_to_end
  fi
}

# recover_to_end: the end of WAL is unknown for data that an earlier rejoin left incomplete. So this replays all local
# WAL in single-user mode, which must not see standby.signal (R19). That is needed even after a clean shutdown in
# recovery: pages may be newer than the replay position, and pg_rewind would miss them. The final checkpoint must keep
# all WAL, because pg_rewind reads back from the fork to the checkpoint before it.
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

# promotion_history: prints the primary's history if it is still confirmed. It may have died since the last query.
promotion_history() {
  query_member "${rejoin[host]}" "${rejoin[port]}" "SELECT convert_from(pg_read_binary_file('pgraft.chain'), 'UTF8')
    FROM pgraft_get_cluster_status() AS s WHERE $is_confirmed AND s.promotion_term = ${rejoin[term]}" ' replication=database'
}

renumbered=() # timelines of this data, as <number>=<new number>

# renumber_timelines <history of the primary>: two promotions may have chosen the same timeline number, and pg_rewind
# compares nothing else (R1). So the timelines of this data get unused numbers.
renumber_timelines() {
  local numbers
  numbers="$(pgraft-data new-numbers "$data_dir" <(printf '%s\n' "$1"))" || return 1
  [[ -n "$numbers" ]] || return 0
  mapfile -t renumbered <<<"$numbers"
  pgraft-renumber-timelines "$data_dir" "${renumbered[@]}"
}

# restore_numbers: undoes renumber_timelines.
restore_numbers() {
  local pair back=()
  for pair in "${renumbered[@]}"; do
    back+=("${pair#*=}=${pair%=*}")
  done
  ((${#back[@]} == 0)) || pgraft-renumber-timelines "$data_dir" "${back[@]}"
}

readonly rewind_library=/usr/lib/postgresql/17/lib/pgraft_rewind_without_wal.so # WAL after the fork is streamed

cut_off=''    # whether pg_rewind's connection failed
untouched=yes # until pg_rewind prints how much it will copy, which it does just before its first write
fork=''       # the LSN at which pg_rewind says the histories diverge
fork_timeline=''

# run_pg_rewind: finding nothing to do counts as a failure, because the role worker saw the histories differ.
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

# is_worth_another_try: the data is untouched, and either the connection failed or the source is no longer the primary.
is_worth_another_try() {
  local term="${rejoin[term]}" node="${rejoin[node]}"
  [[ -n "$untouched" && -z "$recovered" ]] || return 1
  [[ -z "$cut_off" ]] || return 0
  ! find_primary || [[ "$primary_term" != "$term" || "$primary_node" != "$node" ]]
}

# control_value <label>: prints a value of pg_controldata.
control_value() {
  LC_ALL=C pg_controldata "$data_dir" | sed -n "s/^$1: *//p"
}

connect_retry_ms=30000 # after this the data is cloned, which needs only replication connections

# pg_rewind <arguments>: wraps the program, and retries while the primary has no free connection. pg_rewind cannot use a
# replication connection, and reconnecting clients occupy even the reserved ones while they log in. Retrying is safe,
# because it changes nothing before it connects.
pg_rewind() {
  local output status
  clock
  local until=$((now + connect_retry_ms))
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

# Rewound data replays its own WAL from the start of the last common checkpoint up to the fork, and streams the rest.
# pg_rewind 17 removes segments that the primary lacks, so they are saved first and restored afterwards. Their WAL
# beyond the fork, which the primary never had, is cut off.

# keep_wal: uses hard links, which need no disk space.
keep_wal() {
  remove_directory "$kept_wal_dir"
  make_private_directory "$kept_wal_dir"
  find "$data_dir/pg_wal" -maxdepth 1 -type f -regex '.*/[0-9A-F]*' -exec ln -t "$kept_wal_dir" {} +
}

# restore_wal <LSN of the fork> <its timeline>: false if a needed segment is missing, which makes the data unusable.
restore_wal() {
  local label segment_size
  segment_size="$(control_value 'Bytes per WAL segment' 2>/dev/null)" || return 1
  [[ -n "$1" && "$segment_size" == [1-9]* ]] && label="$(cat "$data_dir/backup_label")" || return 1
  [[ "$label" =~ 'START WAL LOCATION: '($lsn_pattern) ]] || return 1
  pgraft-own-wal "$kept_wal_dir" "$data_dir/pg_wal" "$segment_size" "${BASH_REMATCH[1]}" "$1" "$2" "$(pgraft-data timeline "$data_dir")"
}
