# shellcheck shell=bash
#
# Positions in the WAL, the names of its segments, and which of them the store has. pgraft-archive uses this too.

# lsn_number <X/X>: prints the LSN as an integer.
lsn_number() {
  printf '%s' $(((16#${1%/*} << 32) + 16#${1#*/}))
}

# segment_start <segment> <bytes of a segment>: its position, as a number.
segment_start() {
  printf '%s' $(((16#${1:8:8} << 32) + 16#${1:16:8} * $2))
}

# segment_at <timeline> <position> <bytes of a segment>
segment_at() {
  printf '%s%08X%08X' "$1" $(($2 >> 32)) $((($2 & 0xFFFFFFFF) / $3))
}

# stored_segments <directory in the store>: leaves out unfinished uploads, and the files of backups.
stored_segments() {
  pgbackrest repo-ls "$1" </dev/null | sed -nE 's/^([0-9A-F]{24})-[0-9a-f]{40}(\.[a-z0-9]+)?$/\1/p'
}

# segment_size_of <data directory>: in bytes.
segment_size_of() {
  [[ "$(pg_controldata "$1")" =~ 'Bytes per WAL segment:'\ *([0-9]+) ]] && printf '%s' "${BASH_REMATCH[1]}"
}

# history_before <timeline, as a decimal number> <history file of it or of a later timeline>: prints that timeline's history.
history_before() {
  awk -v timeline="$1" 'NF && $1 >= timeline { exit } 1' "$2"
}
