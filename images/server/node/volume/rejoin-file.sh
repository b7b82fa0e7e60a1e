# shellcheck shell=bash
#
# The file pgraft/rejoin holds the role worker's request for a rewind or clone, and its progress (docs/internals/interfaces.md).
# pgraft-data reads and writes it. `end` and the `link` lines are the last known position, from before the data was
# touched (R3). They are never changed here.

declare -A rejoin=()
rejoin_history=()

# a regular expression, without spaces
readonly lsn_pattern='[0-9A-Fa-f]{1,8}/[0-9A-Fa-f]{1,8}'

# read_rejoin: fills rejoin and rejoin_history. `state` is none if the file is missing. False if it cannot be parsed:
# `state` is then damaged, and `problem` says why.
read_rejoin() {
  local key value text='state none'
  rejoin=()
  rejoin_history=()
  if [[ -e "$rejoin_file" ]]; then
    text="$(pgraft-data rejoin "$rejoin_file")" || fail "$rejoin_file cannot be read, see the log; look at the volume's disk"
  fi
  while read -r key value; do
    if [[ "$key" == link ]]; then
      rejoin_history+=("$value")
    else
      rejoin[$key]="$value"
    fi
  done <<<"$text"
  [[ "${rejoin[state]}" != damaged ]]
}

# set_rejoin <key> <value> [...]: durable when it returns.
set_rejoin() {
  pgraft-data set-rejoin "$rejoin_file" "$@" || fail "$rejoin_file cannot be written, see the log; look at the volume's disk"
  while (($# > 0)); do
    rejoin[$1]="$2"
    shift 2
  done
}

# rejoin_pending: there is work to do before PostgreSQL may be started.
rejoin_pending() {
  read_rejoin && [[ "${rejoin[state]}" == @(requested|working) ]]
}

# rejoin_working: the data directory is half rewound, or is just being exchanged.
rejoin_working() {
  read_rejoin && [[ "${rejoin[state]}" == working ]]
}

# rejoin_incomplete: the data may be started, but has not reached the position that the primary had at the rejoin (R3).
rejoin_incomplete() {
  read_rejoin && [[ "${rejoin[state]}" == 'done' || "${rejoin[data]:-}" == incomplete ]]
}

# drop_rejoin_request: only for untouched data. Data that an earlier rejoin left incomplete keeps its last known
# position (R3).
drop_rejoin_request() {
  if rejoin_incomplete; then
    set_rejoin state 'done'
  else
    durable_remove "$rejoin_file"
  fi
}
