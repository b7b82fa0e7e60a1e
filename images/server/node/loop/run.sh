# shellcheck shell=bash
#
# The entry point's main loop: get data or rejoin, prepare, run PostgreSQL, and repeat until SIGTERM.

command_run() {
  local logged_before
  make_private_directory "$volume_dir"
  mkdir -p "$socket_dir" "$(dirname "$log_file")"
  require_environment
  ((PG_MAJOR == former_major)) || exec {container_output}>&1 {container_errors}>&2
  logged_before="$(log_size)"
  exec > >(log_pump) 2>&1
  pump_pid=$!
  trap request_stop TERM INT
  trap drain_log EXIT
  trap 'note "${BASH_COMMAND%% *} failed in ${FUNCNAME[0]:-main}; what it said is in the line before"' ERR
  set_phase starting
  note "node $PGRAFT_NAME ($PGRAFT_NODE_ID) starts"
  lock_volume
  start_log_copy "$logged_before"
  ! has_version_changed || restart_entry_point
  take_upgraded_data
  make_private_directory "$configuration_dir"
  rm -f "$links_file.used" # names a process of this container's last run
  write_tls_configuration  # a clone and pgraft-voter come before the first start of PostgreSQL
  heed_fence_at_start
  schedule_backups {volume_lock}<&- &
  backups_pid=$!
  run_upkeep {volume_lock}<&- &
  upkeep_pid=$!
  watch_site {volume_lock}<&- &
  site_pid=$!
  run_heartbeat {volume_lock}<&- &
  heartbeat_pid=$!
  while ((!stopping)); do
    run_iteration
    ! has_version_changed || restart_entry_point
  done
  archive_last_wal
  note "node $PGRAFT_NAME has stopped"
}

# restart_entry_point: with the paths and programs of the version that the volume has now.
restart_entry_point() {
  note "the volume is that of another version of PostgreSQL now: the entry point starts again"
  trap - EXIT TERM INT
  drain_log
  ((!stopping)) || exit 0
  exec "$node_library/pgraft-node" run 1>&"$container_output" 2>&"$container_errors" {container_output}>&- {container_errors}>&- {volume_lock}<&-
}

# drain_log: the EXIT trap. Flushes the last log lines before the container ends.
drain_log() {
  stop_voter
  stop_fetcher
  stop_follow_health
  kill "${backups_pid:-}" "${upkeep_pid:-}" "${site_pid:-}" "${heartbeat_pid:-}" 2>/dev/null || true
  exec >/dev/null 2>&1
  wait_gone "$pump_pid" 2000 || true
  stop_log_copy
}

# lock_volume: two containers on one volume would be two servers of one identity.
lock_volume() {
  clock
  local until=$((now + 30000))
  exec {volume_lock}<"$volume_dir"
  until flock -n "$volume_lock"; do
    set_phase starting "another container uses this volume; waits up to 30 s for that container to stop"
    clock
    ((now < until)) || fail "another container still uses this volume after 30 s; stop it first"
    ((!stopping)) || exit 0
    tick
  done
}

volume_checked='' # if set, the next iteration skips its checks: they just ran, and only we have changed the volume

run_iteration() {
  local reason=''
  if is_upgrade_marked; then
    await_upgrade
    return
  elif is_following; then
    follow_source
    return
  elif is_demoted; then
    await_demoted
    return
  fi
  take_room_back
  if [[ -z "$volume_checked" ]] || reinit_requested; then
    await_writable || return 0
    await_address || return 0
    set_damaged_aside
    reason="$(refusal)"
    find_loss
  fi
  volume_checked=''
  if [[ -n "$reason" ]] && ! forget_requested; then
    wait_refused "$reason"
  elif [[ -s "$last_resort_file" ]]; then
    handle_last_resort
  elif is_superseded; then
    keep_superseded_data
  elif [[ "$loss" == renew ]]; then
    renew_state "$loss_reason"
  elif [[ "$loss" == clone ]]; then
    reinit_data
  elif rejoin_pending; then
    rejoin_cluster
  elif has_data && is_out_of_room; then
    await_clone_or_room
  elif has_data; then
    run_postgresql
  else
    get_data
  fi
}

get_data() {
  local wanted
  set_phase waiting "no data yet: waits for pgraft-node configure and then initialize or clone"
  note "waits for initialize or clone: there is no data yet"
  while ((!stopping)) && [[ ! -s "$request_file" && ! -s "$last_resort_file" ]] && ! is_following; do
    if [[ ! -f "$token_file" ]] && is_configured; then
      return # not part of a bootstrap, so the next iteration clones without a request
    fi
    tick
  done
  while ((!stopping)) && [[ -s "$request_file" ]] && ! has_data; do
    wanted="$(read_line "$request_file")" # the source of a clone may change between attempts
    handle_request "$wanted"
  done
}

# handle_request <request>: makes one attempt. After a failure it shows the error and pauses; the caller retries.
handle_request() {
  local what host port
  read -r what host port <<<"$1"
  case "$what" in
    initialize)
      set_phase initializing "makes the cluster's first data"
      run_step initialize_data
      ;;
    clone)
      set_phase cloning "$(copying "$host" "$port")" copying
      run_step clone_data "$host" "$port"
      ;;
    *) fail "$request_file says '$1', which is neither initialize nor clone; remove the file" ;;
  esac
  if ((!stopping && child_status != 0)); then
    set_phase "$(read_line "$phase_file")" "$(step_failure)"
    pause_for 2000
  fi
}

short_life_ms=2000 # a failed start ends sooner; a server deposed or killed between two failovers lives longer
failures=0         # consecutive postmasters that lived shorter than that, or whose replay crashed
hopeless_failures=3
last_end=''    # the message for the last postmaster's exit
last_reason='' # the matching reason, for `state`

run_postgresql() {
  local started lived crashed=0
  prepare
  if rejoin_pending; then
    unlock_data
    last_reason=''
    return
  fi
  clock
  started="$now"
  start_postmaster
  set_phase running "$last_end" "$last_reason" # shown until it accepts connections
  ! is_demoted || quit_postmaster
  await_postmaster
  if ((stopping)); then
    set_phase stopping
    stop_postmaster
    list_last_wal
    return
  fi
  list_last_wal
  ! is_upgrade_marked && ! is_demoted || return 0
  clock
  lived=$((now - started))
  if rejoin_pending; then
    last_end="PostgreSQL was stopped (status $child_status): this server's data needs a rewind or a clone before it can follow the primary"
    last_reason=''
    set_phase rejoining "$last_end"
    note "$last_end"
    failures=0
    ((lived >= short_life_ms)) || volume_checked=yes
    return
  fi
  if replay_crashed; then
    crashed=1
  fi
  if ((crashed || lived < short_life_ms)); then
    failures=$((failures + 1))
  else
    failures=0
  fi
  last_end="$(describe_end "$lived")"
  record_crash "$started"
  last_reason=crashing
  note "$last_end"
  set_phase starting "$last_end" "$last_reason"
  if ((crashed && replay_crashes >= hopeless_failures)); then
    repair_replay
  else
    pause_before_start "$(restart_delay "$failures")"
  fi
}

# describe_end <ms that it lived>
describe_end() {
  local complaint until
  complaint="$(last_fatal_error)"
  clock
  until=$((now + 1000))
  while [[ -z "$complaint" ]] && ((child_status == 1 && now < until)); do # log_pump may not have copied the error yet
    tick
    complaint="$(last_fatal_error)"
    clock
  done
  if (($(memory_kills) > memory_kills_before)); then
    complaint+="${complaint:+; }out of memory: raise the setting memory, or look in the log for the statement that ran at the time"
  fi
  printf 'PostgreSQL ended with status %s after %s ms%s; it is started again as a standby' \
    "$child_status" "$1" "${complaint:+ ($complaint)}"
  if ((failures >= hopeless_failures)); then
    printf '; if PostgreSQL keeps failing, %s' "$(reinit_remedy)"
  fi
}
