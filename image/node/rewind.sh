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

rewind_tries=3 # of pg_rewind, as long as it changes nothing

own_end='' # where the WAL ended before recover_to_end added records that fit no other server's history

rewind_data() {
  local try
  pgraft-data prepare "$data_dir" "$rejoin_file" # a power cut may have lost a history file
  read_rejoin && [[ "${rejoin[how]}" == rewind ]] || return 0
  [[ "${rejoin[data]}" != whole ]] || own_end="${rejoin[end]}"
  await_checkpoint
  confirm_source # while the data can still be started, should the primary be gone
  [[ -n "$aimed" ]] || return 0
  begin_rewind
  [[ "$(control_value 'Database cluster state')" == 'shut down' ]] || recover_to_end
  [[ "${rejoin[how]}" == rewind ]] || return 0
  for ((try = 1; try <= rewind_tries; try++)); do
    confirm_source # again, just before the rewind (R7)
    set_phase rejoining "rewinds to the history of ${rejoin[host]}:${rejoin[port]}, primary of term ${rejoin[term]}"
    keep_wal
    if renumber_timelines "$source_history" && run_pg_rewind && is_fork_in_own_wal && restore_wal "$fork" "$fork_timeline"; then
      finish_rejoin
      return
    fi
    if ! is_worth_another_try || ! restore_numbers; then
      break
    fi
    note "the primary, or the way to it, went away before pg_rewind changed anything"
  done
  note "pg_rewind failed, or WAL that it needs is gone, see the lines above: clones instead"
  set_rejoin how clone
}

source_history='' # the promotion history of the primary

# confirm_source: sets `aimed` like aim_at_primary, and source_history.
confirm_source() {
  local term
  source_history=''
  while [[ -z "$source_history" ]]; do
    term="${rejoin[term]}"
    aim_at_primary
    [[ -n "$aimed" ]] || return 0
    [[ "${rejoin[term]}" == "$term" ]] || await_checkpoint
    source_history="$(promotion_history)" || true # the loop retries
    [[ -n "$source_history" ]] || tick
  done
}

# begin_rewind: from here on the data is not intact. Without its incarnation, it is not started even if pgraft/rejoin is
# lost.
begin_rewind() {
  set_rejoin state working
  durable_remove "$data_incarnation_file"
}

# await_checkpoint: waits for the primary's first checkpoint since its promotion. Until then its pg_control has the last
# restartpoint, and the rewound data would replay from there: more WAL than necessary, and perhaps more than this server
# has. Only speed depends on this, so the primary need not be confirmed and a failure is harmless.
await_checkpoint() {
  PGPASSFILE="$replication_pgpass_file" PGCONNECT_TIMEOUT=2 PGOPTIONS="$session_options -c statement_timeout=$primary_checkpoint_ms" \
    timeout $((primary_checkpoint_ms / 1000 + 1)) psql -X -q --no-password --command "$await_checkpoint_sql" \
    --dbname "$(member_connection "${rejoin[host]}" "${rejoin[port]}") dbname=postgres" </dev/null {data_lock}<&- ||
    note "the primary has made no checkpoint since it was promoted, see the line above: more WAL than necessary is replayed"
}

# recover_to_end: replays all local WAL in single-user mode, which must not see standby.signal (R19). pg_rewind takes
# everything before the last common checkpoint to be in the data files, and a standby may have stopped, even cleanly,
# before it replayed that far. The final checkpoint must keep all WAL, because pg_rewind reads back from the fork to the
# checkpoint before it.
#
# The checkpoint that ends the recovery tells how far it got. Recovery stops early at damaged WAL, and does not enter a
# timeline that pg_control does not name yet.
recover_to_end() {
  local output
  set_phase rejoining 'recovers from its own WAL, as pg_rewind needs it'
  write_configuration
  durable_remove "$data_dir/standby.signal" "$data_dir/recovery.signal"
  if ! output="$(postgres --single -F -D "$data_dir" -c config_file="$configuration_dir/postgresql.conf" \
    -c shared_preload_libraries= -c wal_keep_size=1TB -c archive_mode=off -c statement_timeout=0 -c transaction_timeout=0 \
    postgres <<<'SELECT redo_lsn FROM pg_catalog.pg_control_checkpoint()')" ||
    [[ ! "$output" =~ 'redo_lsn = "'($lsn_pattern) ]]; then
    note "recovery in single-user mode has failed: clones instead"
    set_rejoin how clone
    return
  fi
  local reached="${BASH_REMATCH[1]}"
  own_end="${own_end:-$reached}" # pgraft/rejoin does not have the end of incomplete data
  if (($(lsn_number "$reached") < $(lsn_number "$own_end"))); then
    note "recovery ended at $reached, before the end of WAL at $own_end: clones instead"
    set_rejoin how clone
  fi
}

# is_fork_in_own_wal: with a later fork, pg_rewind may have taken the recovery's checkpoint for a common one.
is_fork_in_own_wal() {
  if [[ -n "$fork" && -n "$own_end" ]] && (($(lsn_number "$fork") > $(lsn_number "$own_end"))); then
    note "pg_rewind found the fork at $fork, after the end of this server's WAL at $own_end"
    return 1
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
  renumbered=()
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
# pg_rewind turns statement_timeout off by itself, but a short one cancels that very statement.
run_pg_rewind() {
  local output status=0
  cut_off='' fork=''
  output="$(
    PGPASSFILE="$replication_pgpass_file" PGOPTIONS="$session_options -c statement_timeout=0" LC_ALL=C LD_PRELOAD="$rewind_library" pg_rewind --target-pgdata "$data_dir" \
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

# is_worth_another_try: pg_rewind has changed nothing, and either the connection failed or the source is no longer the primary.
is_worth_another_try() {
  local term="${rejoin[term]}" node="${rejoin[node]}"
  [[ -n "$untouched" ]] || return 1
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
# pg_rewind keeps only the segments that it has read, and replay may begin before those. So all are saved first and
# restored afterwards. Their WAL beyond the fork, which the primary never had, is cut off.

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
