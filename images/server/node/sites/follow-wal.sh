# shellcheck shell=bash
#
# Fetches the WAL of a standby cluster's server into its spool, from which the restore_command moves it. A delay holds back
# whole segments: recovery_min_apply_delay waits only at commits, and DROP DATABASE removes its files before it commits.
#
# The status reads these files of $follow_work_dir:
#   listed    `<position> <time in the store> <segment>` from the wanted one on; its own time is that of the listing
#   obstacle  why the next segment cannot be had
#   newer     an archive that the source has begun since
#   notes     what the source has left beside the archive (site-notes.sh)

readonly follow_poll_ms=10000
readonly hole_seconds=120 # pgBackRest stores several segments at once, in any order
readonly follow_processes=4

# fetch_forever: runs for as long as PostgreSQL does (run_fetcher). Uses the `limits` of run_follower.
fetch_forever() {
  local bytes obstacle='' fetched next_poll=0 next_survey=0 poke='' polled=''
  begin_fetching
  while true; do
    clock
    [[ ! -e "$restore_dir/poke" ]] || read -r poke <"$restore_dir/poke"
    if ((now >= next_poll)) || [[ "$poke" != "$polled" ]]; then
      watch_follower
      obstacle=''
      ! list_source follow || fetch_window
      clock
      if ((now >= next_survey)) || [[ "$poke" == survey* && "$poke" != "$polled" ]]; then
        find_newer_archive && read_source_notes && next_survey=$((now + 6 * follow_poll_ms))
      fi
      next_poll=$((now + follow_poll_ms)) polled="$poke"
      atomic_write "$restore_dir/obstacle" "$obstacle"
      atomic_write "$restore_dir/polled" "$poke"
    elif [[ -z "$obstacle" ]]; then
      fetch_window
    fi
    ((${fetched:-0} > 0)) || tick 0.1
    fetched=0
  done
}

begin_fetching() {
  open_idle_pipe
  use_source
  new_data_dir="$data_dir" # archive-get compares its pg_control with the archive
  export PGBACKREST_IO_TIMEOUT=10
  load_history
}

# watch_follower: a standby pauses when the WAL raises a limit, and takes the new one at its next start (limits.sh).
watch_follower() {
  local recovers
  recovers="$(try_local_query 'SELECT pg_is_in_recovery()')"
  [[ "$recovers" != f ]] || stop_follower
  is_limit_raised "$limits" && [[ "$(try_local_query 'SELECT pg_is_wal_replay_paused()')" == t ]] || return 0
  note "the source cluster has raised a limit such as max_connections, so PostgreSQL restarts with the higher value"
  stop_follower
}

# list_source <follow|stay>: whether to take a newer timeline. Sets the caller's `obstacle` if it is false.
list_source() {
  local output entry end newest position=0 wanted began="$EPOCHSECONDS" entries=''
  if [[ -z "$archive_path" ]]; then
    list_directory archive/pgraft --filter='^[0-9]+-[0-9]+$' || return
    [[ -z "$output" ]] || archive_path="archive/pgraft/$(sort -V <<<"$output" | tail -n 1)"
  fi
  [[ -z "$archive_path" ]] || list_directory "$archive_path" || return
  archive_entries="$output"
  newest="$(grep -oE '^[0-9A-F]{8}' <<<"$archive_entries" | sort | tail -n 1)"
  if [[ -z "$newest" ]]; then
    obstacle='the store does not have the archive'
    return 1
  fi
  [[ "$1" == stay || ! "$newest" > "$target_timeline" ]] || follow_new_timeline "$newest" || return
  find_first_needed
  for entry in $archive_entries; do
    [[ "$entry" =~ ^[0-9A-F]{16}$ ]] || continue
    find_end_in_history "${entry:0:8}"
    ((end > position && 16#${entry:8:8} >= position >> 32)) || continue
    list_directory "$archive_path/$entry" --output=json || return
    if ! entries+="$(segment_times <<<"$output")"$'\n'; then
      obstacle="the listing of $archive_path/$entry is no JSON"
      return 1
    fi
  done
  print_listed <<<"$entries" | sort -k 1,1n -k 3,3r >"$restore_dir/listed.new"
  touch --date "@$began" "$restore_dir/listed.new"
  mv "$restore_dir/listed.new" "$restore_dir/listed"
}

# find_first_needed: sets the caller's `position`. A start reads its checkpoint first, and then goes back to where that began.
find_first_needed() {
  local lsn
  read_wanted
  lsn="$(sed -nE 's/^START WAL LOCATION: ([^ ]+).*/\1/p' "$data_dir/backup_label" 2>/dev/null)" || ((position > 0)) ||
    lsn="$(control_value "Latest checkpoint's REDO location")"
  ((position < bytes)) || position=$((position - bytes)) # a record may begin in the segment before
  [[ -z "$lsn" ]] || position=$(($(lsn_number "$lsn") / bytes * bytes))
}

# list_directory <path> [options]: sets the caller's `output`, or else `obstacle`.
list_directory() {
  read_archive repo-ls "$@" && return
  obstacle="the archive $(read_problem "$output")"
  return 1
}

# print_listed: uses the `position` of list_source.
print_listed() {
  local entry time start end timeline=''
  while read -r entry time; do
    [[ -n "$entry" ]] || continue
    [[ "${entry:0:8}" == "$timeline" ]] || find_end_in_history "${entry:0:8}"
    timeline="${entry:0:8}" start=$(((16#${entry:8:8} << 32) + 16#${entry:16:8} * bytes))
    ((start < position || start >= end)) || printf '%s %s %s\n' "$start" "$time" "$entry"
  done
}

# fetch_window: fetches a few of the listed segments that follow the wanted one. Sets the caller's `fetched`, and `is_exhausted`
# if the listing has no more. A segment in which a timeline ends is taken from the newest that the archive has it of.
fetch_window() {
  local position=-1 wanted next start time name expected copy source delay consistent job
  local -a ends jobs=()
  fetched=0 is_exhausted=no
  read_wanted
  ((position >= 0)) && [[ -e "$restore_dir/listed" ]] || return 0
  read_source
  read -r _ consistent <"$follow_dir/copy"
  ! is_promoting || delay=0
  mapfile -t ends <"$replay_dir/ends"
  next="$position" is_exhausted=yes
  while read -r start time expected; do
    skip_present "$start"
    ((start >= next)) || continue
    is_exhausted=no
    ((next <= position + ahead_bytes && ${#jobs[@]} < follow_processes)) || break
    if ((start > next)); then
      name_in_history "$next"
      is_promoting || ((time < EPOCHSECONDS - hole_seconds)) && obstacle="WAL segment $name is missing from the archive"
      break
    fi
    ((delay == 0 || time <= EPOCHSECONDS - delay)) || [[ ! "$expected" > "$consistent" ]] || break
    if ! is_fetched "$expected"; then
      fetch_segment "$expected" &
      jobs+=($!)
    fi
    name_in_history "$next"
    is_exhausted=yes
    [[ "$expected" == "$name" ]] || { is_last_listed "$next" && break; } || continue
    next=$((next + bytes))
  done <"$restore_dir/listed"
  for job in "${jobs[@]}"; do
    wait "$job" && fetched=$((fetched + 1)) || obstacle="$(read_line "$restore_dir/refusal")" is_exhausted=no
  done
  wake_replay
}

# skip_present <position>: moves fetch_window's `next` over the segments before it that are here, although the store lacks them.
skip_present() {
  while ((next < $1)) && name_in_history "$next" && is_fetched "$name"; do
    next=$((next + bytes))
  done
}

is_last_listed() {
  [[ "$(tail -n 1 "$restore_dir/listed")" == "$1 "* ]]
}

is_fetched() {
  [[ -e "$spool_dir/$1" || -e "$data_dir/pg_wal/$1" ]]
}

fetch_segment() {
  local output problem=''
  if get_segment "$1" "$spool_dir/$1.part"; then
    mv "$spool_dir/$1.part" "$spool_dir/$1"
  else
    printf 'WAL segment %s %s\n' "$1" "${problem:-does not belong to the timelines that this server follows}" >"$restore_dir/refusal"
    return 1
  fi
}

# wake_replay: if PostgreSQL waits for a segment that is here. It also removes those that it has passed.
wake_replay() {
  local file start position=-1 wanted
  read_wanted
  for file in "$spool_dir/"????????????????????????; do
    [[ -e "$file" ]] || continue
    start=$(((16#${file: -16:8} << 32) + 16#${file: -8} * bytes))
    if ((start < position)) && [[ ! -e "$data_dir/backup_label" ]]; then
      rm -f "$file"
    elif ((start == position && fetched > 0)); then
      kill -HUP "$(read_line "$data_dir/postmaster.pid")" 2>/dev/null || true
    fi
  done
}

# find_newer_archive: its key is not known here, and it may have another history.
find_newer_archive() {
  local output path copy source delay newest
  read_source
  path="$(store_option "$restore_dir/store" path)"
  output="$(given_store_command --repo1-path="$(dirname "$path")" --filter="^$source-[0-9]{8}-[0-9]{6}\$" repo-ls 2>/dev/null)" || return
  newest="$(sort <<<"$output" | tail -n 1)"
  [[ "$newest" > "${path##*/}" ]] || newest=''
  atomic_write "$restore_dir/newer" "$newest"
}
