# shellcheck shell=bash
#
# Starts, stops and queries the local PostgreSQL. It runs in the background, so that the entry point's traps still run.

postmaster_pid=''
memory_kills_before=0
crashes_kept=64
stop_checkpoint_ms=5000 # timeout of the checkpoint before a stop
transfer_ms=6000        # timeout of the leadership transfer before a stop: 5 s to prepare it, and 1 s to elect
fast_stop_ms=20000      # after this, a fast shutdown becomes an immediate one
stop_signal=INT         # fast shutdown

start_postmaster() {
  local hot_standby=on owned_options
  ((!lowering)) || hot_standby=off # with it PostgreSQL would refuse lowered values (limits.sh)
  stop_voter
  rm -f "$archiving_file" "$exit_cause_file"
  rm -f "$archive_spool_dir"/*.history.ok # each promotion asks the archive which of them it has
  set_owned_options
  ! is_following || add_follower_options
  if has_in_place_tablespace; then
    owned_options+=(-c allow_in_place_tablespaces=on)
  fi
  log_mark="$(log_size)"
  PGRAFT_EXIT_CAUSE_FILE="$exit_cause_file" \
    postgres -D "$data_dir" -c config_file="$configuration_dir/postgresql.conf" "${owned_options[@]}" \
    -c hot_standby="$hot_standby" \
    {volume_lock}<&- &
  postmaster_pid=$!
  unlock_data
  memory_kills_before="$(memory_kills)"
}

# has_in_place_tablespace: a session may allow itself one. Recovery then panics unless the server allows it too, and
# would do so in every clone.
has_in_place_tablespace() {
  local entry
  for entry in "$data_dir/pg_tblspc/"[0-9]*; do
    [[ -L "$entry" || ! -d "$entry" ]] || return 0
  done
  return 1
}

# request_stop: the SIGTERM trap. It signals PostgreSQL itself, because the main loop may be just about to wait for it.
request_stop() {
  stopping=1
  if [[ -n "$postmaster_pid" ]]; then
    if [[ "$(postmaster_status)" == ready ]] && ! is_following; then
      step_down
    fi
    kill "-$stop_signal" "$postmaster_pid" 2>/dev/null || true
  fi
}

# step_down: a primary transfers leadership before it stops. Clients then need not wait for failure detection. It also
# avoids a rewind, because no other server would have the WAL of a primary's shutdown. A deposed primary stops by itself
# once its sessions are notified.
step_down() {
  query_before_stop "$stop_checkpoint_ms" CHECKPOINT || # recovery begins here at the next start
    note "the checkpoint before the stop has failed or timed out, so the next start may have more WAL to replay"
  prepare_last_wal
  if query_before_stop "$transfer_ms" "$transfer_query"; then
    stop_signal=QUIT
    wait_gone "$postmaster_pid" 1000 || true
  fi
}

# Only a primary transfers leadership. While failover is paused, no other server may be promoted (R18).
# Of more than two voters, the others must be a majority: this server may not come back.
readonly transfer_query="SELECT pgraft_transfer_leadership() FROM pgraft_get_cluster_status() \
WHERE role = 'primary' AND failover_enabled AND num_nodes > 1 \
AND (SELECT count(*) <= 2 OR count(*) FILTER (WHERE state = 'follower') > count(*) / 2 \
FROM pgraft_get_nodes() WHERE voter)"

# query_before_stop <milliseconds> <statement>: false if the statement fails, times out or returns no row.
# Leadership may return to a preferred primary that was stopped (R43).
query_before_stop() {
  local output
  output="$(PGOPTIONS="$superuser_options -c statement_timeout=$1 -c pgraft.manual_switchover=off" timeout $(($1 / 1000 + 1)) psql -X -A -t --no-password --host "$socket_dir" \
    --dbname postgres --command "$2" </dev/null {volume_lock}<&-)" && [[ -n "$output" ]]
}

# await_postmaster: waits until it exits or a stop is requested. Sets child_status.
await_postmaster() {
  while ((!stopping)) && is_alive "$postmaster_pid"; do
    wait "$postmaster_pid" 2>/dev/null || true # without bash's own line about a killed child
  done
  if ((!stopping)); then
    child_status=0
    wait "$postmaster_pid" 2>/dev/null || child_status=$? # also works if it exited before this call
    postmaster_pid=''
  fi
}

# signal_postmaster <signal>: for commands other than `run`. Does nothing unless PostgreSQL runs.
signal_postmaster() {
  local pid
  pid="$(read_line "$data_dir/postmaster.pid")"
  if postgresql_runs && [[ "$pid" =~ ^[0-9]+$ ]]; then
    kill "-$1" "$pid" 2>/dev/null || true # it may have just exited
  fi
}

# stop_postgresql: for a command that has left a mark, by which the main loop does not start it again.
stop_postgresql() {
  clock
  local until=$((now + 120000)) again=0
  while postgresql_runs; do
    ((now < until)) || fail "PostgreSQL has not stopped in 2 minutes; see the log"
    ((now < again)) || signal_postmaster INT
    ((now < again)) || again=$((now + 500))
    tick 0.01
    clock
  done
}

# quit_postmaster: for one that was started although such a command had found nothing to stop. It misses early signals.
quit_postmaster() {
  until wait_gone "$postmaster_pid" 10; do
    kill -QUIT "$postmaster_pid" 2>/dev/null || true
  done
}

# stop_postmaster: a fast shutdown, then an immediate one if that takes too long.
stop_postmaster() {
  clock
  local until=$((now + fast_stop_ms))
  while ((now < until)); do
    kill "-$stop_signal" "$postmaster_pid" 2>/dev/null || true # repeated, because it misses signals early in its start
    wait_gone "$postmaster_pid" 500 && break
    clock
  done
  if is_alive "$postmaster_pid"; then
    note "PostgreSQL has not stopped in $((fast_stop_ms / 1000)) s; it is stopped at once and will recover from its WAL"
    kill -QUIT "$postmaster_pid" 2>/dev/null || true
    wait_gone "$postmaster_pid" 10000 || kill -KILL "$postmaster_pid" 2>/dev/null || true
  fi
  wait "$postmaster_pid" 2>/dev/null || true
}

# last_fatal_error: prints the last fatal message of the last run, ignoring those that only ended a session or a stream.
# For a bad setting, it includes the line before, which names it. A process that was killed says nothing, so the
# postmaster's line about it counts.
last_fatal_error() {
  local line before='' complaint='' killed=''
  while read -r line; do
    case "$line" in
      FATAL*'contains errors') complaint="$before; ${line#*: }" ;;
      FATAL*' the primary server'* | FATAL*' WAL stream'* | FATAL*' walreceiver '*) ;;
      LOG*' was terminated by signal 6'*) killed="${complaint:-${line#*: }}" ;; # a PANIC aborts
      LOG*' was terminated by signal '*) killed="${line#*: }" ;;
      FATAL* | PANIC*) complaint="${line#*: }" ;;
    esac
    before="${line#*: }"
  done < <(last_messages)
  printf '%s' "${killed:-$complaint}"
}

# last_messages: prints lines "<level>: <message>". Only the log has an error from before the extension was loaded. Users
# may change its format, so it serves for messages and never for a decision.
last_messages() {
  if [[ -s "$exit_cause_file" ]]; then
    cat "$exit_cause_file"
  else
    tail -c "+$((log_mark + 1))" "$log_file" | tail -n 200 | sed -nE \
      -e 's/^[^]]*\[[0-9]+\] (LOG|FATAL|PANIC): +/\1: /p' -e 's/^[^]]*\[[0-9]+\] [^ ]+@[^ ]+ (PANIC): +/\1: /p'
  fi
}

# memory_kills: prints how many processes of this container the kernel has killed for lack of memory (cgroup v2 or v1).
memory_kills() {
  local file name count
  for file in "$cgroup_dir/memory.events" "$cgroup_dir/memory/memory.oom_control"; do
    [[ -r "$file" ]] || continue
    while read -r name count; do
      [[ "$name" != oom_kill ]] || { printf '%s' "$count" && return; }
    done <"$file"
  done
  printf 0
}

# record_crash <clock at the start>: keeps the last crashes for npm run status, which names the cause of failovers. A line
# has the start and the end in Unix milliseconds, then `memory`, or the exit status and the error.
record_crash() {
  local cause=memory ended lines=()
  (($(memory_kills) > memory_kills_before)) || cause="$child_status $(last_fatal_error)"
  clock
  ended=$((${EPOCHREALTIME//[!0-9]/} / 1000))
  [[ ! -f "$crashes_file" ]] || mapfile -t lines <"$crashes_file"
  ((${#lines[@]} < crashes_kept)) || lines=("${lines[@]:1}")
  printf '%s\n' "${lines[@]}" "$((ended - (now - $1))) $ended $cause" >"$crashes_file" || true # the disk may be full
}

# local_query <statement> [options of psql]
local_query() {
  local statement="$1"
  shift
  PGCONNECT_TIMEOUT=5 PGOPTIONS="$superuser_options $unaudited -c statement_timeout=5000" psql -X -A -t -q --no-password --set ON_ERROR_STOP=1 \
    --host "$socket_dir" --username postgres --dbname postgres "$@" <<<"$statement;"
}

# try_local_query <statement>: queries the local PostgreSQL. Prints nothing on an error or a timeout.
try_local_query() {
  PGCONNECT_TIMEOUT=2 PGOPTIONS="$superuser_options $unaudited -c statement_timeout=2000" timeout 5 \
    psql -X -A -t -q --host "$socket_dir" --username postgres --dbname postgres --command "$1" 2>/dev/null </dev/null || true
}
