# shellcheck shell=bash
#
# PostgreSQL as a child in the background, so that the entry point hears signals meanwhile.

postmaster_pid=''
stop_checkpoint_ms=5000 # then it is stopped without
hand_over_ms=2000       # likewise
fast_stop_ms=20000      # then it is stopped at once
stop_signal=INT         # fast

start_postmaster() {
  local hot_standby=on owned_options
  ((!lowering)) || hot_standby=off # with it PostgreSQL would refuse lowered values (limits.sh)
  stop_voter
  set_owned_options
  log_mark="$(stat -c %s "$log_file" 2>/dev/null || echo 0)"
  postgres -D "$data_dir" -c config_file="$configuration_dir/postgresql.conf" "${owned_options[@]}" \
    -c hot_standby="$hot_standby" \
    {volume_lock}<&- &
  postmaster_pid=$!
  unlock_data
}

# request_stop: the trap of SIGTERM. It signals PostgreSQL itself: the loop may be just about to wait for it.
request_stop() {
  stopping=1
  if [[ -n "$postmaster_pid" ]]; then
    if [[ "$(postmaster_status)" == ready ]]; then
      leave
    fi
    kill "-$stop_signal" "$postmaster_pid" 2>/dev/null || true
  fi
}

# leave: a primary hands over, so that nobody waits for the others to find out, and it has nothing to rewind when it comes back: what
# it would write while it shuts down is nobody else's. Deposed, it stops by itself, once its sessions know.
leave() {
  say_before_stop "$stop_checkpoint_ms" CHECKPOINT || # where it begins to recover when it comes back
    note "no checkpoint before the stop: the way back may take longer"
  if say_before_stop "$hand_over_ms" "$hand_over_query"; then
    stop_signal=QUIT
    wait_gone "$postmaster_pid" 1000 || true
  fi
}

# A standby has nothing to hand over; while failover is paused, this server stays the only one that may be promoted (R18).
readonly hand_over_query="SELECT pgraft_transfer_leadership() FROM pgraft_get_cluster_status() \
WHERE role = 'primary' AND failover_enabled AND num_nodes > 1"

# say_before_stop <milliseconds> <statement>: false when it fails, takes longer, or has no row.
say_before_stop() {
  local output
  output="$(PGOPTIONS="$superuser_options -c statement_timeout=$1" timeout $(($1 / 1000 + 1)) psql -X -A -t --no-password --host "$socket_dir" \
    --dbname postgres --command "$2" </dev/null {volume_lock}<&-)" && [[ -n "$output" ]]
}

# await_postmaster: until it has ended, or the entry point was told to stop; its status goes to child_status.
await_postmaster() {
  while ((!stopping)) && is_alive "$postmaster_pid"; do
    wait "$postmaster_pid" 2>/dev/null || true # without bash's own line about a killed child
  done
  if ((!stopping)); then
    child_status=0
    wait "$postmaster_pid" 2>/dev/null || child_status=$? # also of one that had ended before this was called
    postmaster_pid=''
  fi
}

# stop_postmaster: fast; immediate when that takes too long.
stop_postmaster() {
  clock
  local until=$((now + fast_stop_ms))
  while ((now < until)); do
    kill "-$stop_signal" "$postmaster_pid" 2>/dev/null || true # again and again: it is deaf at the very start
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

# last_complaint: the last fatal message of the last run that was not of a session alone; a bad setting is named in the line before it.
last_complaint() {
  local line before='' complaint=''
  while read -r line; do
    case "$line" in
      FATAL*'contains errors') complaint="$before; ${line#*: }" ;;
      FATAL* | PANIC*) complaint="${line#*: }" ;;
    esac
    before="${line#*: }"
  done < <(tail -c "+$((log_mark + 1))" "$log_file" | tail -n 200 | sed -nE \
    -e 's/^[^]]*\[[0-9]+\] (LOG|FATAL|PANIC): +/\1: /p' -e 's/^[^]]*\[[0-9]+\] [^ ]+@[^ ]+ (PANIC): +/\1: /p')
  printf '%s' "$complaint"
}

# PGOPTIONS of our own sessions: what they need of PostgreSQL, whatever is set for everybody, for the role or for the database, all of which these
# win over. Schema public is where clusters of older versions have the extension; others have it in pg_catalog.
readonly session_options='-c search_path=public -c role=none -c default_transaction_read_only=off
  -c default_transaction_isolation=read\ committed -c default_transaction_deferrable=off -c transaction_timeout=0 -c lock_timeout=0
  -c idle_session_timeout=0 -c idle_in_transaction_session_timeout=0 -c client_min_messages=warning'

# What only a superuser may say: a library that cannot be loaded, or a trigger on logins, would keep the session out.
readonly superuser_options="$session_options -c session_preload_libraries= -c local_preload_libraries= -c event_triggers=off"

# local_query <statement> [options of psql]
local_query() {
  local statement="$1"
  shift
  PGCONNECT_TIMEOUT=5 PGOPTIONS="$superuser_options -c statement_timeout=5000" psql -X -A -t -q --no-password --set ON_ERROR_STOP=1 \
    --host "$socket_dir" --username postgres --dbname postgres "$@" <<<"$statement;"
}

# ask_own <statement>: of PostgreSQL here; nothing when it does not answer.
ask_own() {
  PGCONNECT_TIMEOUT=2 PGOPTIONS="$superuser_options -c statement_timeout=2000" timeout 5 \
    psql -X -A -t -q --host "$socket_dir" --username postgres --dbname postgres --command "$1" 2>/dev/null </dev/null || true
}
