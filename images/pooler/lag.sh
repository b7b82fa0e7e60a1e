# shellcheck shell=bash
# Part of pgraft-pooler: finds the standbys that lag. Each server tells its WAL position once a second.
#
# A standby lags if it has not replayed what the primary had three reports ago. A limit in bytes would miss a replay that
# is paused while little is written, and the age of the last replayed commit would blame an idle cluster.

readonly lag_reports=3       # about as many seconds
readonly recovery_reports=5  # in a row, each at most one report behind, until a standby gets reads again
readonly rebalance_seconds=4 # in which PgBouncer replaces all connections; see write_configuration
readonly wal_page=8192
readonly long_record=$((1024 * 1024))

written=()            # the last positions of the primary, newest first
declare -A lagging=() # for each standby that lags, how many good reports it still needs
rebalance_until=0     # seconds of the clock

# watch_position <host>: one curl asks for an hour, over one connection. When this process is killed, curl exits at the
# next answer or failure.
watch_position() {
  local line answers="$home/position-$1"
  trap - EXIT TERM INT
  rm -f "$answers"
  mkfifo -m 0600 "$answers"
  while true; do
    curl --silent --no-buffer --fail-early --max-time "$silence_limit" --rate 1/s "http://$1:$health_port/patroni?[1-3600]" >"$answers" &
    while IFS= read -r line; do
      [[ ! "$line" =~ '"'(location|replayed_location)'":'([0-9]+) ]] || order position "$1" "${BASH_REMATCH[@]:1}"
    done <"$answers"
    sleep 0.5 # until the next attempt
  done
}

# record_position <host> <location|replayed_location> <bytes>
record_position() {
  if [[ "$2" == replayed_location ]]; then
    judge_standby "$1" "$3"
  elif [[ -n "${writable[$1]:-}" ]]; then
    record_written "$3"
  fi
}

# record_written <bytes>: a commit flushes whole records. The WAL writer flushes whole pages, and no standby can replay
# the record that such a page cuts.
record_written() {
  local position="$1" before="${written[0]:-0}"
  ((position % wal_page != 0)) || position=$((position - long_record))
  written=("$((position > before ? position : before))" "${written[@]:0:lag_reports}")
}

# judge_standby <host> <replayed bytes>: without a primary the last verdict stays.
judge_standby() {
  if ! lags "$1"; then
    (($2 < ${written[lag_reports]:-0})) || return 0
    note "$1 lags by more than $lag_reports s"
    lagging["$1"]="$recovery_reports"
  elif ((${#written[@]} < 2 || $2 < ${written[1]:-0})); then
    lagging["$1"]="$recovery_reports"
  elif ((${lagging[$1]} > 1)); then
    lagging["$1"]=$((${lagging[$1]} - 1))
  else
    note "$1 has caught up"
    unset "lagging[$1]"
    rebalance_until=$((now + rebalance_seconds))
  fi
}

# lags <host>
lags() {
  [[ -n "${lagging[$1]:-}" ]]
}

# is_rebalancing: a busy pool opens no new connection, so a standby that has caught up would get no reads for an hour.
is_rebalancing() {
  ((now < rebalance_until))
}
