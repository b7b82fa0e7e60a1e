# shellcheck shell=bash
#
# Fetches the WAL of a restore ahead of the replay, along the history that restore-wal.sh has chosen. It only saves time:
# a segment that fails here is left to command_fetch_wal, which tries again and records why.
#
# The segments wait in the new data, so that a rename delivers them, and no failure leaves them behind.

readonly ahead_name=pgraft.ahead
readonly ahead_bytes=$((128 * 1024 * 1024))
readonly ahead_processes=8 # a remote store takes longer to answer than to send
ahead_pid=''

# replay_command: the restore_command, which runs in the data directory. `wanted` is written before a segment is taken.
# It waits for a running fetch by itself (lock_segment), because starting pgraft-node costs more than a segment.
replay_command() {
  local early="$ahead_name/%f"
  printf '%s' "name=%f; echo %f >$replay_dir/wanted; test -e $early || flock $replay_dir/lock.\${name#??????????????????????} true;" \
    " if test -e $early; then mv $early %p && echo %f >>$replay_dir/fetched; else pgraft-node fetch-wal %f %p; fi"
}

# start_fetching_ahead: in a process group of its own, so that no fetch outlives the replay. With maxCopyRate, the store
# and the disk are to be spared.
start_fetching_ahead() {
  [[ -n "$newest_segment" && -z "$max_copy_rate" ]] || return 0
  mkdir -p "$new_data_dir/$ahead_name"
  : >"$replay_dir/wanted"
  set -m
  fetch_ahead </dev/null >/dev/null 2>&1 &
  ahead_pid=$!
  set +m
}

stop_fetching_ahead() {
  [[ -n "$ahead_pid" ]] || return 0
  {
    kill -KILL -- "-$ahead_pid"
    wait "$ahead_pid"
  } 2>/dev/null || true
  ahead_pid=''
  rm -rf "${new_data_dir:?}/$ahead_name"
}

# fetch_ahead: follows the segment that PostgreSQL wants. That also goes back: from a checkpoint to where its replay begins.
fetch_ahead() {
  local bytes last wanted position=-1 before next=0 name
  local -a ends fetches=()
  set +m
  open_idle_pipe
  read -r bytes <"$replay_dir/size"
  mapfile -t ends <"$replay_dir/ends"
  last="$(segment_start "$newest_segment" "$bytes")"
  while true; do
    before="$position"
    read_wanted
    ((position >= before && position < next)) || next=$((position + bytes))
    if ((position < 0 || next > last || next > position + ahead_bytes)); then
      tick 0.02
    elif ((${#fetches[@]} == ahead_processes)); then
      wait "${fetches[0]}" || true
      fetches=("${fetches[@]:1}")
    else
      name_in_history "$next"
      fetch_early "$name" "$next" &
      fetches+=($!)
      next=$((next + bytes))
    fi
  done
}

# read_wanted: sets the caller's `position`, unless the file is being written or names a history file.
read_wanted() {
  if read -r wanted <"$replay_dir/wanted" && ((${#wanted} == 24)); then
    position=$(((16#${wanted:8:8} << 32) + 16#${wanted:16:8} * bytes))
  fi
}

# name_in_history <position>: sets the caller's `name`. The segment in which a timeline ends is read from the next one.
name_in_history() {
  local entry timeline="$target_timeline"
  for entry in "${ends[@]}"; do
    if ((${entry#* } >= $1 + bytes)); then
      timeline="${entry% *}"
      break
    fi
  done
  printf -v name '%s%08X%08X' "$timeline" $(($1 >> 32)) $((($1 & 0xFFFFFFFF) / bytes))
}

# fetch_early <name> <position>
fetch_early() {
  local output file="$new_data_dir/$ahead_name/$1" read_pauses=''
  lock_segment "$1"
  [[ ! -e "$file" ]] || return 0
  read_wanted
  ((position < $2)) || return 0
  if get_segment "$1" "$file.part"; then
    mv "$file.part" "$file"
  else
    rm -f "$file.part"
  fi
}

# lock_segment <name>: until this process ends, no other one fetches it. Distant segments share a lock file.
lock_segment() {
  exec 9>"$replay_dir/lock.${1: -2}"
  flock 9
}
