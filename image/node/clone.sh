# shellcheck shell=bash
#
# Copies the data of another server with pg_basebackup, which also works from a standby. The bootstrap asks for it with
# `clone`; rejoin.sh and reinit.sh use copy_data too.

command_clone() {
  local host="$1" port="$2"
  [[ "$host" =~ ^[A-Za-z0-9._-]+$ ]] || fail "'$host' is no host name; give a name or an IPv4 address"
  if [[ ! "$port" =~ ^[1-9][0-9]{0,4}$ ]] || ((port > 65535)); then
    fail "'$port' is no port; give a number from 1 to 65535"
  fi
  request "clone $host $port"
}

# clone_data <host> <port>: a step of the main loop.
clone_data() {
  local host="$1" port="$2" new_id kept copied
  begin_new_data
  copy_data "$host" "$port"
  kept="$(read_line "$system_identifier_file")"
  copied="$(system_identifier "$new_data_dir")"
  [[ -z "$kept" || "$copied" == "$kept" ]] ||
    fail "the data of $host:$port has system identifier $copied, the lost data of this volume had $kept; name a server of this cluster, or remove the volume"
  adopt_new_data "$new_id"
}

# copy_data <host> <port> [slot]: copies into main.new. Never pass -R: its postgresql.auto.conf would override role.conf
# (R5). Two things keep hours of copying from starting over. wal_sender_timeout is longer than a standby's, because
# writes may stall. A member's slot retains the WAL that is written while the copy is synced to disk.
copy_data() {
  local problem status=0 slot=()
  [[ -z "${3:-}" ]] || slot=(--slot "$3")
  PGPASSFILE="$replication_pgpass_file" PGOPTIONS='-c wal_sender_timeout=60s' LC_ALL=C pg_basebackup --pgdata "$new_data_dir" --wal-method stream "${slot[@]}" --checkpoint fast \
    --no-password --label "clone of $PGRAFT_NAME" --dbname "$(member_connection "$1" "$2")" 2>"$copy_output_file" || status=$?
  cat "$copy_output_file" >&2
  if ((status != 0)); then
    problem="$(copy_problem)"
    fail "copying the data of $1:$2 failed (${problem:-pg_basebackup ended with status $status}); it is tried again"
  fi
  rm -f "$copy_output_file" "$new_data_dir/pgraft.incarnation"
}

# copying <host> <port>: the message for `state`. Retries follow each other closely, so it includes the last error.
copying() {
  local problem
  problem="$(copy_problem)"
  printf 'copies the data of %s:%s%s' "$1" "$2" "${problem:+, again ($problem)}"
}

# copy_problem: prints the error of the last attempt, if it failed, and the remedy if one is known.
copy_problem() {
  local problem
  [[ -s "$copy_output_file" ]] || return 0
  problem="$(grep -m 1 'error: ' "$copy_output_file" || tail -n 1 "$copy_output_file")"
  problem="${problem##*error: }"
  printf '%s' "$problem"
  case "$problem" in
    *': No space left on device' | *': Disk quota exceeded' | *': Read-only file system') printf ': %s' "$(remedy_for "${problem##*: }")" ;;
  esac
}
