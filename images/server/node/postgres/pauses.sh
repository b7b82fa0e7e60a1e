# shellcheck shell=bash
#
# How the entry point waits while PostgreSQL is down: before the next start, or for the operator after a refusal.

absence_ms=800 # pgraft-voter takes over during pauses at least this long

# pause_before_start <ms>: a stopped or killed server is back quickly. One that keeps failing needs pgraft-voter to vote
# for it.
pause_before_start() {
  if (($1 >= absence_ms)); then
    start_voter
  fi
  pause_for "$1"
}

# restart_delay <failures in a row>: prints milliseconds. Failed starts back off from 100, doubling up to 5000.
restart_delay() {
  local ms
  if (($1 == 0)); then
    ms="$(failover_delay)"
  else
    ms=$((100 << ($1 < 7 ? $1 - 1 : 6)))
  fi
  printf '%s' $((ms < 5000 ? ms : 5000))
}

# failover_delay: a primary that just exited leaves the CPUs to the failover, unless the others may need it for a
# majority.
failover_delay() {
  local members=()
  if [[ -s "$members_file" ]]; then
    mapfile -t members <"$members_file"
  fi
  printf '%s' $((${#members[@]} >= 3 ? 250 : 0))
}

# wait_refused <reason>: waits for a request of the operator.
wait_refused() {
  note "refused: $1"
  set_phase refused "$1"
  [[ -n "$loss" ]] || may_be_foreign || start_voter
  if operator_request_pending; then
    pause_for 2000 # the request itself was refused, and the caller retries it
  fi
  while ((!stopping)) && ! operator_request_pending; do
    tick
  done
}

operator_request_pending() {
  reinit_requested || [[ -s "$last_resort_file" ]]
}
