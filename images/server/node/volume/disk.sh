# shellcheck shell=bash
#
# The main loop waits until the disk is writable. Otherwise a full or read-only disk would put PostgreSQL, or its
# container, into a restart loop. A clone leaves a reserve free, because the primary may be on the same disk.

# await_writable: if the disk is not writable, shows the reason in `state`, pauses and returns false.
await_writable() {
  local reason
  reason="$(unwritable)"
  if [[ -z "$reason" ]]; then
    last_unwritable=''
    return
  fi
  set_phase starting "$reason; PostgreSQL is started as soon as that directory can be written"
  if [[ "$reason" != "$last_unwritable" ]]; then
    note "$reason; PostgreSQL is started as soon as that directory can be written"
    [[ "$reason" != *'make room on its disk' ]] || remove_temporary_files # they may be what fills it
    last_unwritable="$reason"
  fi
  pause_for 500
  return 1
}
last_unwritable=''

# unwritable: prints why the files needed for a start cannot be written, and the remedy. The data needs no free space:
# with a separate data disk that is full, the server still serves reads and votes.
unwritable() {
  unwritable_in "$raft_dir" 65536 || unwritable_in "$version_dir" 0 || true
}

# unwritable_in <directory> <bytes>: true if a file of that size cannot be written there. Prints the reason.
unwritable_in() {
  local directory="$1" problem
  [[ -d "$directory" ]] || directory="$volume_dir"
  problem="$(write_problem "$directory/pgraft.probe.$$" "$2")" # `state` may ask at the same time
  [[ -n "$problem" ]] || return 1
  printf '%s cannot be written (%s): %s' "$directory" "$problem" "$(remedy_for "$problem")"
}

# write_problem <path> <bytes>: prints the system's error text if the write fails.
write_problem() {
  local output status=0
  output="$(LC_ALL=C write_probe "$1" "$2" 2>&1)" || status=$?
  rm -f "$1" 2>/dev/null || true
  ((status == 0)) || printf '%s' "${output##*: }"
}

write_probe() {
  if (($2 > 0)); then
    printf "%$2s" '' >"$1" && sync "$1" # the space may not be allocated before the fsync
  else
    : >"$1"
  fi
}

remedy_for() {
  case "$1" in
    'No space left on device' | 'Disk quota exceeded') printf 'make room on its disk' ;;
    'Read-only file system') printf "see the kernel's log for the reason; after a repair and remount, run docker restart" ;;
    *) printf 'repair its disk, or the permissions of the directory' ;;
  esac
}

readonly megabyte=$((1024 * 1024))

# measure_room: sets free_bytes and reserve_bytes for the disk of the data. The reserve is a twentieth of the disk, from
# 128 to 512 MB: well above the 48 MB at which a primary gives up (R21), and more than is copied between two checks.
measure_room() {
  local directory="$version_dir" figures available total block
  [[ -d "$directory" ]] || directory="$volume_dir"
  figures="$(stat --file-system --format '%a %b %S' "$directory")" || fail "the free space of $directory is unknown; look at its disk"
  read -r available total block <<<"$figures"
  free_bytes=$((available * block))
  reserve_bytes=$((total * block / 20))
  ((reserve_bytes >= 128 * megabyte)) || reserve_bytes=$((128 * megabyte))
  ((reserve_bytes <= 512 * megabyte)) || reserve_bytes=$((512 * megabyte))
}

# is_inside_reserve: false also if the free space is unknown.
is_inside_reserve() (
  measure_room 2>/dev/null && ((free_bytes < reserve_bytes))
)

# remove_temporary_files: those of queries and of temporary tables. PostgreSQL would remove both, but only at its start.
remove_temporary_files() {
  [[ -d "$data_dir/base" ]] || return 0
  lock_data
  find "$data_dir/base" -mindepth 2 -regextype posix-extended \
    -regex '.*/base/(pgsql_tmp/pgsql_tmp.*|[0-9]+/t[0-9]+_[0-9]+(_[a-z]+)?(\.[0-9]+)?)' -delete 2>/dev/null || true
  unlock_data
}
