# shellcheck shell=bash
#
# The setting maxCopyRate, in MB a second. pg_basebackup has an option for it. pg_rewind and pgBackRest have none, so
# they are paused whenever they have written more than their share. Their source then waits, as for any slow reader.

readonly max_copy_rate="${PGRAFT_MAX_COPY_RATE:-}"
longest_pause_ms=2000 # well below the timeouts of their connections; the next pauses make up for the rest

check_copy_rate() {
  [[ "${max_copy_rate:-5}" =~ ^([5-9]|[1-9][0-9]{1,2}|1000)$ ]] ||
    fail "PGRAFT_MAX_COPY_RATE is '$max_copy_rate'; set it to a number from 5 to 1000, or remove it"
}

# at_copy_rate <command...>: runs it within the limit.
at_copy_rate() {
  "$@" &
  local pid=$!
  limit_rate "$pid"
  wait "$pid"
}

# limit_rate <pid>: limits that process together with its children, until it ends. Returns at once without a limit.
limit_rate() {
  [[ -n "$max_copy_rate" ]] || return 0
  local per_ms=$((max_copy_rate * megabyte / 1000)) processes written counted=0 excess=0 before
  if [[ ! -r /proc/self/io ]]; then
    note "maxCopyRate does not apply: this kernel does not count the bytes that a process writes"
    return
  fi
  clock
  before="$now"
  while is_alive "$1"; do
    tick 0.005
    count_written "$1"
    clock
    ((written > counted)) || written="$counted"
    excess=$((excess + written - counted - (now - before) * per_ms))
    counted="$written" before="$now"
    ((excess > -100 * per_ms)) || excess=$((-100 * per_ms)) # a slow phase earns no long burst
    if ((excess > 0)); then
      kill -STOP "${processes[@]}" 2>/dev/null || true
      pause_for $((excess / per_ms < longest_pause_ms ? excess / per_ms : longest_pause_ms))
      kill -CONT "${processes[@]}" 2>/dev/null || true
    fi
  done
}

# count_written <pid>: sets `processes` to it and its children, and `written` to the bytes of all their writes.
count_written() {
  local pid name bytes children=()
  read -r -a children 2>/dev/null <"/proc/$1/task/$1/children" || true
  processes=("$1" "${children[@]}")
  written=0
  for pid in "${processes[@]}"; do
    while read -r name bytes; do
      [[ "$name" != wchar: ]] || written=$((written + bytes))
    done 2>/dev/null <"/proc/$pid/io" || true # it has just ended
  done
}
