# shellcheck shell=bash
#
# A server of a standby cluster (safety.md R45). It runs PostgreSQL without pgraft, as a hot standby of another cluster's
# archive. follow-wal.sh fetches the WAL, follow-restore.sh the data, and promotion.sh ends it.
#
#   cluster/follow/source   `<copy> <cluster> <delay in seconds>`; while it exists, pgraft is not started
#   cluster/follow/store    where the archive is, and its key
#   cluster/follow/copy     `<copy> <last segment of its backup>` of the data that is here; another copy is restored
#   cluster/follow/history  the newest timeline, and then its history
#   cluster/follow/fault    why the data cannot follow any more

readonly follow_fault_file="$follow_dir/fault"
readonly follow_work_dir="$socket_dir/follow"
readonly spool_dir="$version_dir/main.spool" # WAL that PostgreSQL has not asked for yet

fetcher_pid=''
follow_health_pid=''

command_follow() {
  [[ "$1" == set ]] || is_following || fail "this server follows no archive"
  case "$1" in
    set) set_source ;;
    poll) poll_source ;;
    status) print_follow_status ;;
    metrics) print_follow_metrics ;;
    *) fail "'$1' is nothing that follow does; use set, poll, status or metrics" ;;
  esac
}

# use_source: points the functions of a restore to the source's archive. Only for a process that does nothing else.
use_source() {
  restore_dir="$follow_work_dir" replay_dir="$follow_work_dir/replay" read_pauses=''
}

# read_source: sets the caller's `copy`, `source` and `delay`.
read_source() {
  read -r copy source delay <"$source_file"
}

# set_source: reads the settings of read_store, `copy`, `source` and `delay`. Only `replace=yes` gives up data that is not a
# copy. Prints `restart` if the main loop is at other work, such as running a primary.
set_source() {
  local store certificate line
  local -a others
  local -A given=()
  read_store
  expect_known copy source delay replace
  for line in "${others[@]}"; do given["${line%%=*}"]="${line#*=}"; done
  line="${given[copy]:-} ${given[source]:-} ${given[delay]:-}"
  [[ -n "$store" && "$line" =~ ^[a-z0-9-]+\ [a-z0-9-]+\ [0-9]+$ ]] || fail "give the store, copy, source and delay"
  if [[ "${given[replace]:-}" != yes ]] && { is_promoting || { ! is_following && has_data; }; }; then
    fail "its data is no copy of cluster ${given[source]}; npm run follow -- --again replaces it"
  fi
  make_private_directory "$cluster_dir" "$follow_dir" "$follow_dir/store"
  write_store "$follow_dir/store/store.conf" "$follow_dir/store/certificate"
  durable_write "$source_file" "$line"$'\n'
  [[ "${given[replace]:-}" != yes || ! -e "$follow_fault_file" ]] || durable_remove "$follow_dir/copy"
  if needs_copy; then
    abandon_promotion
    [[ ! -e "$follow_work_dir/active" ]] || stop_postgresql
  else
    promotion_resume # after a promotion that was not begun
  fi
  clock
  local until=$((now + 1000))
  while [[ ! -e "$follow_work_dir/active" ]]; do
    clock
    ((now < until)) || { echo restart && return; }
    tick
  done
}

needs_copy() {
  local copy source delay
  read_source
  [[ "$(read_line "$follow_dir/copy")" != "$copy "* ]] || ! has_data
}

# follow_source: one iteration of the main loop.
follow_source() {
  last_wal=() volume_checked=''
  stop_voter
  await_writable && await_address || return 0
  set_damaged_aside
  make_private_directory "$follow_work_dir"
  ln -sfT "$follow_dir/store" "$follow_work_dir/store"
  : >"$follow_work_dir/active"
  start_follow_health
  if is_promoting; then
    await_promotion
  elif needs_copy; then
    copy_source
  elif [[ -e "$follow_fault_file" ]]; then
    await_new_copy
  else
    run_follower
  fi
}

await_new_copy() {
  note "serves no reads: $(read_line "$follow_fault_file")"
  set_phase waiting "$(read_line "$follow_fault_file")"
  while ((!stopping)) && ! needs_copy && ! is_promoting; do
    tick 0.2
  done
}

run_follower() {
  local started limits
  lock_data
  ! is_promoting || { unlock_data && return; }
  remove_stale_locks
  run_step fit_follower
  if ((child_status != 0)) || [[ -e "$follow_fault_file" ]]; then
    unlock_data
    ((child_status == 0)) || { set_phase starting "$(step_failure)" crashing && pause_for 2000; }
    return
  fi
  start_in_recovery
  discard_overrides
  ensure_settings_file
  write_configuration
  limits="$(limit_settings)" # before the replay can raise one
  clock
  started="$now"
  start_postmaster
  set_phase running "$last_end" "$last_reason"
  if is_promoting || needs_copy; then quit_postmaster; fi
  set -m
  run_fetcher {volume_lock}<&- </dev/null &
  fetcher_pid=$!
  set +m
  await_postmaster
  stop_fetcher
  if ((stopping)); then
    set_phase stopping
    stop_postmaster
    return
  fi
  clock
  last_end='' last_reason=''
  if ((child_status == 0)) || is_promoting; then
    failures=0
    set_phase starting
    return
  fi
  failures=$((failures + 1))
  last_end="PostgreSQL ended with status $child_status ($(last_fatal_error)); if this keeps happening, run npm run follow -- --again to restore this server from a backup"
  last_reason=crashing
  note "$last_end"
  set_phase starting "$last_end" "$last_reason"
  ((now - started < 60000)) || failures=1
  pause_for "$(restart_delay "$failures")"
}

# run_fetcher: without a fetcher PostgreSQL would serve ever older data, and learn of no failover.
run_fetcher() {
  trap - ERR EXIT TERM INT
  set +em
  (fetch_forever)
  open_idle_pipe
  tick 1
  stop_follower
}

stop_fetcher() {
  [[ -n "$fetcher_pid" ]] || return 0
  { kill -KILL -- "-$fetcher_pid" && wait "$fetcher_pid"; } 2>/dev/null || true
  fetcher_pid=''
}

# add_follower_options: to owned_options. PostgreSQL logs a line at each retry, so it waits long, and the fetcher wakes it.
# A superuser may call pg_promote(); no commit is confirmed then, and the fetcher stops the server.
add_follower_options() {
  local take="case %f in *.history) cp $spool_dir/%f %p;; *) echo %f >$follow_work_dir/replay/wanted; mv $spool_dir/%f %p;; esac"
  owned_options+=(-c shared_preload_libraries="${PGRAFT_PRELOAD_LIBRARIES:-}" -c restore_command="$take 2>/dev/null"
    -c wal_retrieve_retry_interval=1min -c primary_conninfo= -c 'synchronous_standby_names=ANY 1 (pgraft_nobody)'
    -c archive_mode=off -c wal_keep_size=0 -c wal_recycle=off -c recovery_min_apply_delay=0)
}

# follower_settings: a reload wakes the replay for each segment, and would log an error for a file that differs from the options.
follower_settings() {
  setting archive_mode off
  setting shared_preload_libraries "${PGRAFT_PRELOAD_LIBRARIES:-}"
}

start_follow_health() {
  [[ -z "$follow_health_pid" ]] || ! is_alive "$follow_health_pid" || return 0
  perl "$node_library/sites/follow-health.pl" "${PGRAFT_HEALTH_ADDRESS:-0.0.0.0:8008}" "$node_library/pgraft-node" {volume_lock}<&- </dev/null &
  follow_health_pid=$!
}

stop_follow_health() {
  [[ -n "$follow_health_pid" ]] || return 0
  { kill -KILL "$follow_health_pid" && wait "$follow_health_pid"; } 2>/dev/null || true
  follow_health_pid=''
}
