# shellcheck shell=bash
#
# Watches a running pg_basebackup or pg_rewind: how far it is, for `state`, and whether the disk keeps its reserve (R31).

readonly progress_pattern='^ *([0-9]+)/([0-9]+) kB ' # what both print once a second with --progress
readonly rate_window_ms=30000                        # the rate is the average of one to two of these

# watch_copy <pid> <file with its output> [bytes of reserve]: waits for the program's end. False as soon as the disk has
# less than its reserve free; the program then still runs.
watch_copy() {
  local output part line='' status=0 since='' since_next=()
  exec {output}<>"$2" # the program may not have created it yet
  while true; do
    tick
    is_alive "$1" || break
    while IFS= read -r -u "$output" part; do
      line+="$part"
      [[ ! "$line" =~ $progress_pattern ]] || record_progress "$1" $((BASH_REMATCH[1] * 1024)) $((BASH_REMATCH[2] * 1024))
      line=''
    done
    line+="$part"
    measure_room
    if ((free_bytes < ${3:-reserve_bytes})); then
      status=1
      break
    fi
  done
  exec {output}<&-
  rm -f "$progress_file"
  return "$status"
}

# record_progress <pid> <bytes copied> <bytes in all>: keeps two earlier readings in watch_copy's variables.
record_progress() {
  clock
  if [[ -z "$since" ]]; then
    since="$now $2" since_next=("$now" "$2")
  elif ((now - since_next[0] >= rate_window_ms)); then
    since="${since_next[*]}" since_next=("$now" "$2")
  fi
  atomic_write "$progress_file" "$* $since" 2>/dev/null || true # the container's disk may be full
}

# drop_progress <file with the output>: leaves the lines that belong in the log.
drop_progress() {
  sed -E -i "\\#$progress_pattern#d; /^waiting for checkpoint$/d" "$1" 2>/dev/null || true # as above
}

# read_progress: sets `copied` to bytes and `progress` to a phrase; both are empty unless a copy runs. The rate is taken
# up to now, so it falls while the copy stands still.
read_progress() {
  local pid total since_ms since_bytes rate
  progress=''
  if ! read -r pid copied total since_ms since_bytes 2>/dev/null <"$progress_file" || ! is_alive "$pid"; then
    copied=''
    return
  fi
  progress="$((copied / megabyte)) of $((total / megabyte)) MB"
  clock
  ((copied > since_bytes && copied < total && now > since_ms)) || return 0
  rate=$(((copied - since_bytes) * 1000 / (now - since_ms) + 1))
  progress+=", $((rate / megabyte)).$((rate * 10 / megabyte % 10)) MB/s, $(duration_text $(((total - copied) / rate + 1))) left"
}

# duration_text <seconds>
duration_text() {
  if (($1 < 120)); then
    printf '%s s' "$1"
  elif (($1 < 7200)); then
    printf '%s min' $(($1 / 60))
  else
    printf '%s h %s min' $(($1 / 3600)) $(($1 / 60 % 60))
  fi
}
