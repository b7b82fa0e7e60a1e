# shellcheck shell=bash
#
# A server whose replay crashes at every start asks for a clone. PostgreSQL does not live long enough to ask the
# primary (R23), so pgraft-voter does it, and writes pgraft/rejoin with the last known position (R3).

readonly most_clones_in_a_row=3 # the same limit is in server/standby_watch.c
permission_ms=10000             # how long to wait for the primary's permission before the next start
replay_crashes=0                # at crashed_checkpoint
crashed_checkpoint=''

# replay_crashed: the last run ended with a failure of the startup process that new data could cure. Counts it. A new
# restartpoint shows that replay gets further, so the count begins again.
replay_crashed() {
  local checkpoint
  local failure='^LOG: startup process \(PID [0-9]+\) (exited with exit code 1$|was terminated by signal (4|6|7|8|11):)'
  ((child_status == 1)) && grep -qsE "$failure" "$exit_cause_file" || return 1
  case "$(last_fatal_error)" in
    *'No space left on device'* | *'Disk quota exceeded'* | *'Read-only file system'*) return 1 ;;
    *'out of memory'* | *'Too many open files'* | *'insufficient parameter settings'*) return 1 ;;
  esac
  checkpoint="$(LC_ALL=C pg_controldata "$data_dir" | grep '^Latest checkpoint location')" || true
  [[ "$checkpoint" == "$crashed_checkpoint" ]] || replay_crashes=0
  crashed_checkpoint="$checkpoint"
  replay_crashes=$((replay_crashes + 1))
}

# repair_replay: replaces the pause before the next start. Returns early once pgraft/rejoin has the request.
repair_replay() {
  local clones
  clones="$(clones_in_a_row)"
  if ((clones >= most_clones_in_a_row)); then
    report_repair "replay crashes at every start, and $clones clones in a row have not helped"
    pause_before_start "$(restart_delay "$failures")"
    return
  fi
  report_repair 'replay crashes at every start, so this server is cloned as soon as a primary allows it'
  request_clone
}

request_clone() {
  if rejoin_incomplete; then # it has no intact data to give up
    set_rejoin how clone state requested data incomplete
  else
    ask_for_clone
  fi
}

report_repair() {
  last_end="$1: $last_end"
  note "$1"
  set_phase starting "$last_end" "$last_reason"
}

ask_for_clone() {
  start_voter "$rejoin_file"
  clock
  local until=$((now + permission_ms))
  while ((!stopping && now < until)) && [[ ! -e "$rejoin_file" ]] && ! operator_request_pending; do
    tick
    clock
  done
  [[ -e "$rejoin_file" ]] || stop_voter # it must not write the request while the data is prepared for a start
}
