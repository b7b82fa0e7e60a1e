# shellcheck shell=bash
#
# Rewinds a former primary's data to the fork with pg_rewind, which copies the changed pages from the primary. Other
# diverged data is cloned (own-checkpoint.sh), and so is data whose rewind fails.

rewind_tries=3 # of pg_rewind, as long as it changes nothing

rewind_data() {
  local try lack
  record_own_checkpoint
  pgraft-data prepare "$data_dir" "$rejoin_file" # a power cut may have lost a history file
  read_rejoin && [[ "${rejoin[how]}" == rewind ]] || return 0
  confirm_source
  [[ -n "$aimed" ]] || return 0
  choose_rewind_wal
  lack="$(lack_of_room_to_rewind)" # it may take long, so the primary is confirmed again afterwards
  confirm_source # while the data can still be started, should the primary be gone
  [[ -n "$aimed" ]] || return 0
  if ! is_ancestor || ! has_own_checkpoint; then
    note "pg_rewind cannot be trusted with this data, see the line above: clones instead"
    rejoin_by_clone # `how` stays while the data is intact: such a clone does not count as one in a row (R30)
    return
  fi
  if [[ -n "$lack" ]]; then
    note "$lack: clones instead, which copies no retained WAL"
    rejoin_by_clone
    return
  fi
  give_up_data
  [[ "$(control_value 'Database cluster state')" == 'shut down' ]] || recover_to_end
  [[ "${rejoin[how]}" == rewind ]] || return 0
  for ((try = 1; try <= rewind_tries; try++)); do
    confirm_source # again, just before the rewind (R7)
    is_ancestor || break
    set_phase rejoining "rewinds to the history of ${rejoin[host]}:${rejoin[port]}, primary of term ${rejoin[term]}"
    keep_own_wal
    if run_pg_rewind && is_own_checkpoint "${common[@]}" && is_fork_in_own_wal && take_own_wal_back && has_wal_to_fork; then
      finish_rejoin
      return
    fi
    is_worth_another_try || break
    note "the primary, or the way to it, went away before pg_rewind changed anything"
  done
  note "pg_rewind failed, or its result cannot be used, see the lines above: clones instead"
  set_rejoin how clone
}

source_history='' # the promotion history of the primary

# confirm_source: sets `aimed` like aim_at_primary, and source_history.
confirm_source() {
  source_history=''
  while [[ -z "$source_history" ]]; do
    aim_at_primary
    [[ -n "$aimed" ]] || return 0
    source_history="$(promotion_history "${rejoin[host]}" "${rejoin[port]}" "${rejoin[term]}")" || true # the loop retries
    [[ -n "$source_history" ]] || tick
  done
}

# recover_to_end: replays all local WAL in single-user mode, which must not see standby.signal (R19). pg_rewind reads
# only the WAL that pg_control accounts for, and the server may have stopped, even cleanly, before it replayed all of it.
# The final checkpoint must keep all WAL, because pg_rewind reads back from the fork to the checkpoint before it.
#
# The checkpoint that ends the recovery tells how far it got. Recovery stops early at damaged WAL. Without
# standby.signal that is no error, even before pg_control's minimum.
recover_to_end() {
  local output minimum
  minimum="$(control_value 'Minimum recovery ending location')"
  set_phase rejoining 'recovers from its own WAL, as pg_rewind needs it'
  write_configuration
  durable_remove "$data_dir/standby.signal" "$data_dir/recovery.signal"
  if ! output="$(single_user_postgres -F -D "$data_dir" -c config_file="$configuration_dir/postgresql.conf" \
    -c shared_preload_libraries= -c wal_keep_size=1TB -c archive_mode=off \
    postgres <<<'SELECT redo_lsn FROM pg_catalog.pg_control_checkpoint()')" ||
    [[ ! "$output" =~ 'redo_lsn = "'($lsn_pattern) ]]; then
    note "recovery in single-user mode has failed: clones instead"
    set_rejoin how clone
    return
  fi
  local reached="${BASH_REMATCH[1]}"
  if (($(lsn_number "$reached") < $(lsn_number "${rejoin[end]}"))); then
    note "recovery ended at $reached, before the end of WAL at ${rejoin[end]}: clones instead"
    set_rejoin how clone
  elif (($(lsn_number "$reached") < $(lsn_number "$minimum"))); then
    note "recovery ended at $reached, and pages have changes up to $minimum: clones instead"
    set_rejoin how clone
  fi
}

# is_fork_in_own_wal: with a later fork, pg_rewind may have taken the recovery's checkpoint for a common one.
is_fork_in_own_wal() {
  if [[ -n "$fork" ]] && (($(lsn_number "$fork") > $(lsn_number "${rejoin[end]}"))); then
    note "pg_rewind found the fork at $fork, after the end of this server's WAL at ${rejoin[end]}"
    return 1
  fi
}

# promotion_history <host> <port> <term>: prints the primary's history if it is still confirmed. It may have died since the last query.
promotion_history() {
  query_member "$1" "$2" "SELECT convert_from(pg_read_binary_file('pgraft.chain'), 'UTF8')
    FROM pgraft_get_cluster_status() AS s WHERE $is_confirmed AND s.promotion_term = $3" ' replication=database'
}

# is_same_fork: after find_primary has found a newer term. The same server may have been cloned from a primary in between,
# whose history this data fits. If it still has the promotion from which the data diverged, the fork is the same.
is_same_fork() {
  local history
  [[ "$primary_node" == "${rejoin[node]}" ]] || return 1
  history="$(promotion_history "$primary_host" "$primary_port" "$primary_term")" || history=''
  [[ -n "$history" ]] || fail "the primary of term $primary_term does not tell its promotion history; it is asked again"
  grep -Eq "^[0-9]+ ${rejoin[term]} " <<<"$history"
}

# is_ancestor: pg_rewind tells promotions apart by their timeline numbers, which repeat after an abandoned one (R1).
is_ancestor() {
  pgraft-data expect-ancestor "$data_dir" <(printf '%s\n' "$source_history")
}

cut_off=''    # whether pg_rewind's connection failed
untouched=yes # until pg_rewind prints how much it will copy, which it does just before its first write
fork=''       # the LSN at which pg_rewind says the histories diverge
common=()     # the timeline and LSN of what it takes for the last common checkpoint

# run_pg_rewind: finding nothing to do counts as a failure, because the role worker saw the histories differ.
run_pg_rewind() {
  local output status
  cut_off='' fork=''
  connect_and_rewind
  printf '%s\n' "$output" >&2
  [[ "$output" != *'need to copy'* ]] || untouched=''
  [[ "$output" != *'connection to server'*' failed: '* && "$output" != *'server closed the connection'* ]] || cut_off=yes
  if [[ "$output" =~ 'diverged at WAL location '($lsn_pattern) ]]; then
    fork="${BASH_REMATCH[1]}"
  fi
  ((status == 0)) && [[ "$output" =~ 'last common checkpoint at '($lsn_pattern)' on timeline '([0-9]+) ]] &&
    common=("${BASH_REMATCH[2]}" "${BASH_REMATCH[1]}")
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
  LC_ALL=C pg_controldata "$data_dir" | sed -n "s/^$1: *//p" || fail_on_disk "$data_dir/global/pg_control cannot be read"
}

connect_retry_ms=30000 # after this the data is cloned, which needs only replication connections

# connect_and_rewind: sets `output` and `status`, and retries while the primary has no free connection. pg_rewind cannot
# use a replication connection, and reconnecting clients occupy even the reserved ones while they log in. Retrying is
# safe, because it changes nothing before it connects.
connect_and_rewind() {
  clock
  local until=$((now + connect_retry_ms))
  while true; do
    watched_pg_rewind
    clock
    ((status != 0 && now < until)) && [[ "$output" == *' failed: FATAL: '*@(too many|connection slots)* ]] || return 0
    tick
  done
}

# watched_pg_rewind: sets `output` and `status`. It is stopped at the disk's reserve (R31); the clone then takes the
# place of the half rewound data. pg_rewind turns statement_timeout off by itself, but a short one cancels that very
# statement.
watched_pg_rewind() {
  local rewinder limiter
  status=0
  PGPASSFILE="$replication_pgpass_file" PGOPTIONS="$session_options $skip_option" LC_ALL=C pg_rewind --target-pgdata "$data_dir" \
    --no-ensure-shutdown --sync-method=syncfs --progress --source-server "$(member_connection "${rejoin[host]}" "${rejoin[port]}") dbname=postgres" \
    >"$rewind_output_file" 2>&1 &
  rewinder=$!
  limit_copy "$rewinder" "${rejoin[host]}" "${rejoin[port]}" &
  limiter=$!
  if ! watch_copy "$rewinder" "$rewind_output_file" "$rewind_reserve_bytes"; then
    kill -KILL "$rewinder" 2>/dev/null || true
    untouched=''
    note "pg_rewind is stopped with $((free_bytes / megabyte)) MB free, before it fills the disk"
  fi
  wait "$rewinder" 2>/dev/null || status=$?
  wait "$limiter" || true
  drop_progress "$rewind_output_file"
  output="$(<"$rewind_output_file")"
}

# has_wal_to_fork: pg_rewind succeeds even if the WAL with which replay must begin is gone.
has_wal_to_fork() {
  [[ "$(cat "$data_dir/backup_label")" =~ 'START WAL LOCATION: '($lsn_pattern) ]] &&
    pgraft-data expect-wal "$data_dir" "${BASH_REMATCH[1]}" "$fork"
}
