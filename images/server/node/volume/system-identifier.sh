# shellcheck shell=bash
#
# PostgreSQL's system identifier, which tells the data of this cluster from that of another.

# system_identifier <data directory>: prints nothing if pg_control is missing or damaged.
system_identifier() {
  local control
  if [[ -f "$1/global/pg_control" ]]; then
    control="$(LC_ALL=C pg_controldata "$1" 2>&1)" || (($? < status_not_run)) ||
      [[ "$control" == *'CRC checksum does not match'* ]] || return 1
    if [[ "$control" != *'CRC checksum does not match'* && "$control" =~ 'Database system identifier:'\ *([0-9]+) ]]; then
      printf '%s' "${BASH_REMATCH[1]}"
    fi
  fi
}

# own_system_identifier: the identifier recorded at the first start, whatever the data directory holds now.
own_system_identifier() {
  if [[ -s "$system_identifier_file" ]]; then
    read_line "$system_identifier_file"
  else
    system_identifier "$data_dir"
  fi
}
