# shellcheck shell=bash
#
# The WAL of a restore. PostgreSQL takes every segment that it does not get for the end of the archive, and falls back
# on an abandoned timeline's segment of the same number. So it gets only the WAL of the newest timeline's history, and
# what it got is compared with what the archive holds (decision 0028).
#
# The restore and its restore_command share the files of $replay_dir:
#   ends      `<timeline> <position>`: where each earlier timeline was left
#   size      bytes of a segment
#   wanted    the file that PostgreSQL asked for last
#   fetched   the segments that PostgreSQL got
#   refused   `<segment> <why>` for those that it did not get

archive_path=''    # of the WAL in the store
archive_entries='' # its history files and directories
target_timeline=''
lost_history=''    # why a later timeline cannot be followed
newest_segment=''  # that the archive is known to have had, abandoned WAL aside
read_pauses='1 2 4 8' # seconds between the attempts of read_archive

# command_fetch_wal <name> <path>: the restore_command, for a file that is not fetched yet (restore-ahead.sh). It never
# stops the recovery: PostgreSQL reads ahead, and may not need the file.
command_fetch_wal() {
  local output problem='' early="$new_data_dir/$ahead_name/$1"
  if [[ "$1" == *.history ]]; then
    cp "$replay_dir/$1" "$2" 2>/dev/null
    return
  fi
  lock_segment "$1"
  if [[ -e "$early" ]]; then
    mv "$early" "$2"
  elif ! get_segment "$1" "$2"; then
    # PostgreSQL asks for some segments twice, and still has them then.
    [[ -z "$problem" ]] || grep -qx "$1" "$replay_dir/fetched" || printf '%s %s\n' "$1" "$problem" >>"$replay_dir/refused"
    return 1
  fi
  printf '%s\n' "$1" >>"$replay_dir/fetched"
}

# get_segment <name> <path>: false if PostgreSQL must not get it. Sets the caller's `problem` if that is the archive's fault.
get_segment() {
  local bytes start end line status=0
  read -r bytes <"$replay_dir/size"
  start=$(((16#${1:8:8} << 32) + 16#${1:16:8} * bytes))
  find_timeline_end "${1:0:8}"
  ((${end:-start + 1} > start)) || return 1
  # A segment that arrived on a later request would count as replayed.
  while read -r line; do
    [[ "$line" != "$1 "* ]] || return 1
  done <"$replay_dir/refused"
  read_archive --pg1-path="$new_data_dir" archive-get "$1" "$2" || status=$?
  if ((status == 1)); then
    problem='is missing'
  elif ((status != 0)); then
    problem="$(read_problem "$output")"
  elif ! line="$(od -An -j8 -N8 -tu8 "$2")" || ((line != start)); then
    problem='has the content of another segment'
  elif ((${end:-start + bytes} < start + bytes)); then
    # As a promotion does it. This copy is asked for only if the archive lacks that of the next timeline.
    truncate --size $((end - start)) "$2" && truncate --size "$bytes" "$2"
    return
  else
    return 0
  fi
  return 1
}

# find_timeline_end <timeline>: sets the caller's `end`, which is empty for a timeline that was not left.
find_timeline_end() {
  local timeline
  while read -r timeline end; do
    [[ "$timeline" != "$1" ]] || return 0
  done <"$replay_dir/ends"
  end=''
}

# read_archive <arguments of pgBackRest>: sets the caller's `output`. Tries for 15 s, as pgBackRest does for the files of
# a backup. Status 1 is no error: the archive lacks the segment.
read_archive() {
  local pause status
  for pause in $read_pauses ''; do
    status=0
    output="$(store_command --config-include-path="$restore_dir/store" "$@" 2>&1)" || status=$?
    if ((status <= 1)) || [[ -z "$pause" ]] || is_damage "$output"; then
      return "$status"
    fi
    tick "$pause"
  done
}

# How S3 answers a read of a part of a bundle that was cut off.
readonly beyond_end='HTTP request failed with 416'

# is_damage <output of pgBackRest>: a file was read, and has wrong content.
is_damage() {
  [[ "$1" =~ \[(ChecksumError|CryptoError|FormatError|026|029|095)\] || "$1" == *"$beyond_end"* ]]
}

# read_problem <output of pgBackRest>: ends a sentence about a file. The cause may be in a warning before the error.
read_problem() {
  if is_damage "$1"; then
    printf 'is damaged'
  else
    printf 'cannot be read (%s)' "$(store_problem "${1/WARN: /ERROR: }")"
  fi
}

# list_wal [directory]: sets the caller's `output`.
list_wal() {
  read_archive repo-ls "$archive_path${1:+/$1}" || fail "the WAL in $archive_path${1:+/$1} $(read_problem "$output")"
}

# keep_timeline <timeline>: plans a replay that stays on the backup's timeline.
keep_timeline() {
  remove_directory "$replay_dir"
  make_private_directory "$replay_dir"
  : >"$replay_dir/ends"
  target_timeline="$1" lost_history=''
}

# follow_timelines <timeline> <segments that pgBackRest's info names>: plans a replay from that timeline to the newest
# one with a readable history. The highest number is the right one, because a primary archives only once every later
# primary must descend from it (pgraft-archive). PostgreSQL's own search ends at the first number without a history file.
follow_timelines() {
  local output timeline timelines problem
  keep_timeline "$1"
  list_wal
  archive_entries="$output"
  timelines="$(grep -oE '^[0-9A-F]{8}' <<<"$archive_entries"$'\n'"$2" | sort -ru)"
  for timeline in $timelines; do
    [[ "$timeline" > "$1" ]] || break
    if problem="$(fetch_history "$timeline")"; then
      target_timeline="$timeline"
      break
    fi
    lost_history="${lost_history:-the history file $timeline.history $problem}"
  done
}

# fetch_history <timeline>: prints why, if it fails. A history file has no checksum, but any change to the encrypted
# file garbles 16 bytes.
fetch_history() {
  local output timeline lsn
  if ! grep -qxF "$1.history" <<<"$archive_entries"; then
    printf 'is missing'
    return 1
  elif ! read_archive repo-get "$archive_path/$1.history"; then
    read_problem "$output"
    return 1
  elif [[ -z "$output" ]] || LC_ALL=C grep -qvE $'^([0-9]+\t[0-9A-F]+/[0-9A-F]+\t[[:print:]]*)?$' <<<"$output"; then
    printf 'is damaged'
    return 1
  fi
  printf '%s\n' "$output" >"$replay_dir/$1.history"
  while read -r timeline lsn _; do
    [[ -z "$timeline" ]] || printf '%08X %s\n' "$timeline" "$(lsn_number "$lsn")"
  done <<<"$output" >"$replay_dir/ends"
}

# is_in_history <timeline> <position>: false for WAL that a failover has abandoned.
is_in_history() {
  local end
  [[ "$1" < "$target_timeline" ]] || return 0
  find_timeline_end "$1"
  (($2 < ${end:-0}))
}

# begin_replay: after a backup is fetched.
begin_replay() {
  local bytes
  bytes="$(segment_size_of "$new_data_dir")" || fail "the backup's pg_control cannot be read; see the lines before"
  printf '%s\n' "$bytes" >"$replay_dir/size"
  : >"$replay_dir/fetched"
  : >"$replay_dir/refused"
  : >"$restore_dir/log"
}

# survey_wal <first segment> <segments that pgBackRest's info names>: finds newest_segment. It runs before the replay,
# because a primary may go on archiving.
survey_wal() {
  local output directory segment bytes start segments="$2" unknown_from=''
  bytes="$(read_line "$replay_dir/size")"
  newest_segment=''
  for directory in $(grep -xE '[0-9A-F]{16}' <<<"$archive_entries" || true); do
    [[ ! "$directory" < "${1:0:16}" ]] || continue
    list_wal "$directory"
    segments+=$'\n'"$(sed -nE 's/^([0-9A-F]{24})-[0-9a-f]{40}(\.[a-z0-9]+)?$/\1/p' <<<"$output")"
  done
  segments="$(sort -ru <<<"$segments")"
  for segment in $segments; do
    start=$(((16#${segment:8:8} << 32) + 16#${segment:16:8} * bytes))
    if [[ "${segment:0:8}" > "$target_timeline" ]]; then
      unknown_from=$((${unknown_from:-start} < start ? ${unknown_from:-start} : start))
    elif ! is_in_history "${segment:0:8}" "$start"; then
      continue
    fi
    newest_segment="${newest_segment:-$segment}"
    [[ "${segment:0:8}" > "$target_timeline" ]] || break
  done
  segment="$(segment_before_fork "$bytes")"
  [[ ! "$segment" > "$newest_segment" ]] || newest_segment="$segment"
  [[ -z "$unknown_from" ]] || end_timelines_at "$unknown_from"
}

# segment_before_fork <bytes of a segment>: the last complete one before the target timeline, whose history proves that
# it was written. Prints nothing without a history.
segment_before_fork() {
  local timeline end boundary
  end="$(tail -n 1 "$replay_dir/ends" | cut -d ' ' -f 2)"
  boundary=$((${end:-0} / $1 * $1))
  while read -r timeline end; do
    ((end >= boundary)) || continue
    printf '%s%08X%08X' "$timeline" $(((boundary - 1) >> 32)) $((((boundary - 1) & 0xFFFFFFFF) / $1))
    break
  done <"$replay_dir/ends"
}

# end_timelines_at <position>: without its history, a later timeline may have forked anywhere in its first segment.
end_timelines_at() {
  local timeline end ends
  ends="$(cat "$replay_dir/ends")"
  while read -r timeline end; do
    [[ -z "$timeline" ]] || printf '%s %s\n' "$timeline" $((end < $1 ? end : $1))
  done <<<"$ends"$'\n'"$target_timeline $1" >"$replay_dir/ends"
}

# has_replayed_all: PostgreSQL asks for a segment only when it has read the one before to its end.
has_replayed_all() {
  [[ ! "$(sort "$replay_dir/fetched" | tail -n 1)" < "$newest_segment" ]]
}

# replay_obstacle: why the replay ended where it did.
replay_obstacle() {
  if [[ -s "$replay_dir/refused" ]]; then
    printf 'WAL segment %s' "$(read_line "$replay_dir/refused")"
  elif [[ -n "$lost_history" ]]; then
    printf '%s' "$lost_history"
  else
    printf 'WAL segment %s has an invalid record' "$(sort "$replay_dir/fetched" | tail -n 1)"
  fi
}
