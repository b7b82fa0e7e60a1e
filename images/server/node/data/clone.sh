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
  expect_no_copy_pause "$host" "$port"
  begin_new_data
  expect_room "$host" "$port"
  copy_data "$host" "$port"
  kept="$(read_line "$system_identifier_file")"
  copied="$(system_identifier "$new_data_dir")"
  [[ -z "$kept" || "$copied" == "$kept" ]] ||
    fail "the data of $host:$port has system identifier $copied, the lost data of this volume had $kept; name a server of this cluster, or remove the volume"
  adopt_new_data "$new_id"
}

# copy_data <host> <port> [slot]: copies into main.new. Never pass -R: its postgresql.auto.conf would override role.conf
# (R5). Two things keep hours of copying from starting over. wal_sender_timeout is longer than a standby's, because
# writes may stall. A slot retains the WAL that is written until the copy is synced and replayed, and the server
# streams. Without a member's slot it creates one, which the source drops when it is no longer needed (server/slots.h).
copy_data() {
  local problem status=0 slot=(--slot "${3:-}") clones rate limiter
  if [[ -z "${3:-}" ]]; then
    slot=(--slot "$(clone_slot)" --create-slot)
    drop_clone_slot "$1" "$2"
  fi
  clones="$(clones_in_a_row)"
  ((clones == 0)) || note "$(copying "$1" "$2")"
  rate="$(fixed_rate "$1" "$2")"
  PGPASSFILE="$replication_pgpass_file" PGOPTIONS="$session_options -c wal_sender_timeout=60s" LC_ALL=C pg_basebackup --pgdata "$new_data_dir" --wal-method stream "${slot[@]}" --checkpoint fast \
    --no-manifest --no-password --label "clone of $PGRAFT_NAME" --dbname "$(member_connection "$1" "$2")" \
    --progress ${rate:+"$rate"} 2>"$copy_output_file" &
  local copier=$!
  [[ -n "$rate" ]] || limit_copy "$copier" "$1" "$2" &
  limiter=$!
  keep_reserve "$copier" || status=1
  wait "$copier" 2>/dev/null || status=$?
  wait "$limiter" || true
  drop_progress "$copy_output_file"
  cat "$copy_output_file" >&2
  if ((status != 0)); then
    problem="$(copy_problem)"
    [[ -n "${3:-}" ]] || drop_clone_slot "$1" "$2"
    if [[ "$problem" == 'checksum error occurred' ]]; then # pg_basebackup has no status for it, and keeps such a copy
      pause_copies_from "$1" "$2"
      remove_unused_data "$new_data_dir"
      expect_no_copy_pause "$1" "$2"
    fi
    fail "copying the data of $1:$2 failed (${problem:-pg_basebackup ended with status $status}); it is tried again"
  fi
  rm -f "$copy_output_file" "$copy_size_file" "$damaged_source_file" "$new_data_dir/pgraft.incarnation"
  if [[ "${rejoin[how]:-}" != rewind ]]; then # a failover is no sign that clones do not help (R30)
    printf '%s\n' $((clones + 1)) >"$clones_file"
  fi
}

clone_slot() {
  printf 'pgraft_node_%s_clone' "$PGRAFT_NODE_ID"
}

# drop_clone_slot <host> <port>: if that fails, pg_basebackup says that the slot exists, and is tried again.
drop_clone_slot() {
  query_member "$1" "$2" "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots
    WHERE slot_name = '$(clone_slot)' AND NOT active" ' replication=database' >/dev/null 2>&1 || true
}

# clones_in_a_row: prints the number of finished copies since the data last worked for a while (server/standby_watch.c).
clones_in_a_row() {
  number_in "$clones_file"
}

# number_in <file>: prints 0 unless it has one.
number_in() {
  local line
  line="$(read_line "$1")"
  [[ "$line" =~ ^[1-9][0-9]{0,17}$ ]] || line=0
  printf '%s' "$line"
}

# expect_room <host> <port>: fails the step, so that the main loop shows why and looks for the primary again.
expect_room() {
  local lack
  lack="$(lack_of_room "$1" "$2")" || exit 1
  [[ -z "$lack" ]] || fail "$lack; the copy begins as soon as it fits"
}

# lack_of_room <host> <port> [bytes that will be freed]: prints why a copy does not fit, if it does not. If the source
# does not tell its size, only keep_reserve protects the disk.
lack_of_room() {
  local size least free='are free'
  size="$(source_size "$1" "$2" 2>/dev/null)" || size=''
  [[ "$size" =~ ^[0-9]+$ ]] || size=0
  size="$(with_wal "$size")"
  least="$(number_in "$copy_size_file")"
  ((size >= least)) || size="$least"
  measure_room
  free_bytes=$((free_bytes + ${3:-0}))
  ((free_bytes < size + reserve_bytes)) || return 0
  ((${3:-0} == 0)) || free='would be free without the old data'
  printf "no room for a copy of the data of %s:%s (it needs %s MB, %s MB must stay free, and %s MB %s): make room on this server's disk" \
    "$1" "$2" $((size / megabyte)) $((reserve_bytes / megabyte)) $((free_bytes / megabyte)) "$free"
}

# with_wal <bytes of data>: adds a tenth for the WAL that is written during their copy.
with_wal() {
  printf '%s' $(($1 + $1 / 10))
}

# source_size <host> <port>: prints bytes. It looks at every file, which may take longer than query_member allows.
source_size() {
  PGPASSFILE="$replication_pgpass_file" PGOPTIONS="$session_options -c statement_timeout=30000" timeout 40 \
    psql -X -A -t -q --no-password --dbname "$(member_connection "$1" "$2") dbname=postgres replication=database" \
    --command "SELECT pg_tablespace_size('pg_default')" </dev/null
}

# keep_reserve <pid of pg_basebackup>: waits for its end. The estimate may be too low, and others write to the disk too,
# so a copy that reaches the reserve is stopped and removed. The next one needs more room than this one took.
keep_reserve() {
  local copied streamers=()
  ! watch_copy "$1" "$copy_output_file" || return 0
  kill -STOP "$1" 2>/dev/null || return 0 # it has just ended
  read -r -a streamers 2>/dev/null <"/proc/$1/task/$1/children" || true
  kill -KILL "$1" "${streamers[@]}" 2>/dev/null || true # its WAL streamer would outlive it
  wait_gone "$1" 10000 || true
  copied="$(size_of "$new_data_dir")"
  remove_unused_data "$new_data_dir"
  printf '%s\n' $((${copied:-0} * 5 / 4)) >"$copy_size_file"
  printf 'error: stopped with %s MB free, before it fills the disk\n' $((free_bytes / megabyte)) >"$copy_output_file"
  return 1
}

# size_of <directory>: prints the bytes that it takes on the disk; nothing if it is missing.
size_of() {
  du --summarize --block-size 1 "$1" 2>/dev/null | cut -f 1 || true
}

# copying <host> <port>: the message for `state`. Retries follow each other closely, so it includes the last error.
copying() {
  local problem clones
  problem="$(copy_problem)"
  clones="$(clones_in_a_row)"
  printf 'copies the data of %s:%s%s' "$1" "$2" "${problem:+, again ($problem)}"
  ((clones == 0)) ||
    printf ', clone %s in a row (the log says why; if the primary no longer had the WAL, raise max_slot_wal_keep_size)' $((clones + 1))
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
