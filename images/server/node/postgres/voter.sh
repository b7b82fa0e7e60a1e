# shellcheck shell=bash
#
# While PostgreSQL is down (stopped, being rewound or cloned, or failing to start), pgraft-voter replaces the consensus
# worker as this server's Raft member (decision 0023). Both lock the Raft directory. The voter is stopped before
# PostgreSQL starts, and before the entry point changes any Raft state.

voter_pid=''
voter_pid_file="$socket_dir/pgraft-voter.pid"
voter_position_file="$socket_dir/pgraft-voter.position"

# start_voter [rejoin file]: the voter runs in the background until stop_voter, or until it has no Raft state to vote
# with. With the file, it asks the primary for a clone (repair.sh).
start_voter() {
  if [[ ! -e "$formed_file" ]] || { [[ -n "$voter_pid" ]] && is_alive "$voter_pid"; }; then
    return
  fi
  run_voter "$@" &
  voter_pid=$!
  printf '%s\n' "$voter_pid" >"$voter_pid_file"
}

# run_voter [rejoin file]: replaces this process with pgraft-voter.
run_voter() {
  local position="$rejoin_file"
  trap - ERR
  if [[ ! -e "$rejoin_file" ]]; then
    position="$voter_position_file"
    write_voter_position || rm -f "$position"
  fi
  PGRAFT_LINKS_FILE="$links_file" exec pgraft-voter "$raft_dir" "${secret_files[raft_key]}" "$(own_system_identifier)" "$position" "$@"
}

# stop_voter: takes milliseconds, or up to half a second if the voter has to transfer leadership.
stop_voter() {
  [[ -n "$voter_pid" ]] || return 0
  kill -TERM "$voter_pid" 2>/dev/null || true
  clock
  local until=$((now + 2000))
  while is_alive "$voter_pid"; do
    ((now < until)) || kill -KILL "$voter_pid" 2>/dev/null || true
    tick 0.002
    clock
  done
  wait "$voter_pid" 2>/dev/null || true
  voter_pid=''
  : >"$voter_pid_file" # not rm: a fork would delay PostgreSQL's start
}

# reload_voter: makes the voter reread the keys and the links.
reload_voter() {
  local pid
  pid="$(read_line "$voter_pid_file")"
  if [[ "$pid" =~ ^[0-9]+$ && "$(read_line "/proc/$pid/comm" 2>/dev/null)" == pgraft-voter ]]; then
    kill -HUP "$pid" 2>/dev/null || true # it may just have ended
  fi
}

# write_voter_position: writes the position of intact data in the format of pgraft/rejoin. False if it is unknown. Takes
# the data lock, because processes of the last postmaster may still be writing.
write_voter_position() {
  local status=0
  [[ -z "$(refusal)" ]] || return 1
  lock_data
  pgraft-data report "$data_dir" >"$voter_position_file" || status=$?
  unlock_data # pgraft-voter would inherit the lock and block PostgreSQL's start
  return "$status"
}
