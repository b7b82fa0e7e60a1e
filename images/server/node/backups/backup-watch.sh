# shellcheck shell=bash
#
# A backup waits for the archive at its start and at its end. pgBackRest can only limit how long that takes in all, so
# it gets its longest timeout, and is ended here if the archive makes no progress.

archive_patience=120 # seconds; after a failure, PostgreSQL's archiver rests for up to a minute
readonly most_failed_listings=5

# run_backup <options of pgBackRest>: prints its output.
run_backup() {
  {
    printf '%s\n' "$BASHPID"
    PGOPTIONS="$superuser_options" exec nice -n 19 pgbackrest --stanza=pgraft --log-level-console=info --archive-timeout=86400 \
      --process-max="$(backup_processes)" "$@" backup 2>&1 </dev/null
  } | watch_backup
}

# backup_processes: a low priority does not help the sessions once a CPU limit is used up, so half of that stays theirs.
backup_processes() {
  local cpus quota period
  cpus="$(nproc)"
  read -r quota period <<<"$(read_line "$cgroup_dir/cpu.max")"
  [[ -n "$quota" ]] || quota="$(read_line "$cgroup_dir/cpu/cpu.cfs_quota_us")" period="$(read_line "$cgroup_dir/cpu/cpu.cfs_period_us")"
  [[ ! "$quota" =~ ^[0-9]+$ ]] || cpus=$((quota / period / 2))
  clamp "$cpus" 1 4
}

# watch_backup: reads the process id of pgBackRest, and then copies its output.
watch_backup() {
  local pid line status first='' last='' queued before problem failed=0
  local check='INFO: check archive for [a-z ()]*([0-9A-F]{24})(:([0-9A-F]{24}))?'
  read -r pid
  while true; do
    status=0
    IFS= read -r -t "$archive_patience" line || status=$?
    if ((status == 0)); then
      printf '%s\n' "$line"
      [[ "$line" != *' INFO: '* ]] || first=''
      [[ "$line" =~ $check ]] || continue
      first="${BASH_REMATCH[1]}" last="${BASH_REMATCH[3]:-${BASH_REMATCH[1]}}"
      queued="$(count_queued "$last")" failed=0
    elif ((status <= 128)); then
      printf '%s' "$line"
      return
    elif [[ -n "$first" ]]; then
      before="$queued"
      queued="$(count_queued "$last")"
      ((queued >= before)) || continue
      # At its start, pgBackRest does not say when the wait is over, so it may be copying files by now.
      status=0
      has_stored "$first" "$last" || status=$?
      problem="the archive lacks WAL up to segment $last, and has taken none of it for $archive_patience s"
      if ((status == 2)); then
        ((++failed == most_failed_listings)) || continue
        problem="the archived WAL could not be listed in $failed attempts"
      fi
      if ((status != 0)); then
        printf 'ERROR: %s; npm run status tells why\n\n\n' "$problem"
        kill "$pid" 2>/dev/null || true
      fi
      first=''
    fi
  done
}

# count_queued <segment>: the files up to that one that are still to be archived.
count_queued() {
  local file name count=0
  for file in "$data_dir/pg_wal/archive_status/"*.ready; do
    name="${file##*/}" name="${name%.ready}"
    [[ ! -e "$file" || "$name" > "$1" || -e "$archive_spool_dir/$name.ok" ]] || count=$((count + 1))
  done
  printf '%s' "$count"
}

# has_stored <first segment> <last segment>: of one timeline. WAL that was dropped has left the queue too. Status 2 if
# the store does not tell.
has_stored() {
  local id path bytes number directory count
  id="$({ archive_info | archive_id; } 2>/dev/null)" && [[ -n "$id" ]] || return 2
  path="archive/pgraft/$id"
  bytes="$(segment_size_of "$data_dir")" || return 2
  count="$(
    for ((number = 16#${1:8:8}; number <= 16#${2:8:8}; number++)); do
      printf -v directory '%s%08X' "${1:0:8}" "$number"
      stored_segments "$path/$directory" || exit
    done | awk -v first="$1" -v last="$2" '$0 "" >= first "" && $0 "" <= last ""' | sort -u | wc -l
  )" || return 2
  (((count - 1) * bytes == $(segment_start "$2" "$bytes") - $(segment_start "$1" "$bytes")))
}
