# shellcheck shell=bash
#
# The setting maxCopyRate, in MB a second. A program is paused whenever it has written more than its share. Its source
# then waits, as for any slow reader. pg_basebackup has an option for a rate, but that cannot be lifted while it runs.

readonly max_copy_rate="${PGRAFT_MAX_COPY_RATE:-}"
longest_pause_ms=2000 # well below the timeouts of their connections; the next pauses make up for the rest

needed_file="$socket_dir/pgraft-copy.needed" # exists while writes wait for this server's copy
needed_poll_ms=2000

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

counts_writes() {
  [[ -r /proc/self/io ]]
}

# limit_copy <pid> <host> <port>: limits a rewind or clone from that server until it ends, except while writes wait for
# it. Its children are left alone, because a clone's WAL streamer has to keep up with the primary.
limit_copy() {
  [[ -n "$max_copy_rate" ]] || return 0
  rm -f "$needed_file"
  watch_need "$@" &
  local watcher=$!
  limit_rate "$1" member
  wait "$watcher"
}

# watch_need <pid> <host> <port>: keeps $needed_file up to date. A source that does not answer changes nothing.
watch_need() {
  local answer
  while is_alive "$1"; do
    answer="$(majority_needs_me "$2" "$3")" || answer=''
    if [[ "$answer" == t && ! -e "$needed_file" ]] && : >"$needed_file"; then
      note "maxCopyRate is lifted, because writes wait for this server"
    elif [[ "$answer" == f && -e "$needed_file" ]]; then
      rm -f "$needed_file"
      note "maxCopyRate applies again, because writes no longer wait for this server"
    fi
    wait_gone "$1" "$needed_poll_ms" || true
  done
}

# majority_needs_me <host> <port>: prints t if that server is the primary, this one is a voter, and too few other voters
# confirm commits. Only a complete standby's name ends in its incarnation (R10).
majority_needs_me() {
  query_member "$1" "$2" "
    SELECT NOT pg_is_in_recovery() AND bool_or(n.node_id = $PGRAFT_NODE_ID) AND count(a.pid) < count(*) / 2
      FROM pgraft_get_nodes() AS n
      LEFT JOIN pg_catalog.pg_replication_slots AS r ON r.slot_name = 'pgraft_node_' || n.node_id
       AND n.node_id <> $PGRAFT_NODE_ID AND n.state = 'follower' AND n.replication_lag_bytes IS NOT NULL
      LEFT JOIN pg_catalog.pg_stat_activity AS a ON a.pid = r.active_pid AND a.application_name ~ '_[0-9a-f]+\$'
     WHERE n.voter" ' replication=database' 2>/dev/null
}

# fixed_rate <host> <port>: prints pg_basebackup's own option where limit_copy cannot work. The rate is then decided
# when the clone begins.
fixed_rate() {
  if [[ -n "$max_copy_rate" ]] && ! counts_writes && [[ "$(majority_needs_me "$1" "$2")" != t ]]; then
    printf -- '--max-rate=%sM' "$max_copy_rate"
  fi
}

# limit_rate <pid> [member]: limits that process together with its children, until it ends. With `member` it does what
# limit_copy says. Returns at once without a limit.
limit_rate() {
  [[ -n "$max_copy_rate" ]] || return 0
  local per_ms=$((max_copy_rate * megabyte / 1000)) processes written counted=0 excess=0 before
  if ! counts_writes; then
    note "maxCopyRate does not apply: this kernel does not count the bytes that a process writes"
    return
  fi
  clock
  before="$now"
  while is_alive "$1"; do
    tick 0.005
    count_written "$@"
    clock
    ((written > counted)) || written="$counted"
    excess=$((excess + written - counted - (now - before) * per_ms))
    counted="$written" before="$now"
    ((excess > -100 * per_ms)) || excess=$((-100 * per_ms)) # a slow phase earns no long burst
    if [[ -n "${2:-}" && -e "$needed_file" ]]; then
      excess=0
      tick
    elif ((excess > 0)); then
      kill -STOP "${processes[@]}" 2>/dev/null || true
      pause_for $((excess / per_ms < longest_pause_ms ? excess / per_ms : longest_pause_ms))
      kill -CONT "${processes[@]}" 2>/dev/null || true
    fi
  done
}

# count_written <pid> [member]: sets `processes` to those that are limited, and `written` to the bytes of their writes.
# The count of a whole process also has those of its children that have ended, such as a clone's WAL streamer.
count_written() {
  local pid name bytes children=() counts="task/$1/io"
  if [[ -z "${2:-}" ]]; then
    counts=io
    read -r -a children 2>/dev/null <"/proc/$1/task/$1/children" || true
  fi
  processes=("$1" "${children[@]}")
  written=0
  for pid in "${processes[@]}"; do
    while read -r name bytes; do
      [[ "$name" != wchar: ]] || written=$((written + bytes))
    done 2>/dev/null <"/proc/$pid/$counts" || true # it has just ended
  done
}
