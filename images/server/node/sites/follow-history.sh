# shellcheck shell=bash
#
# Keeps a server of a standby cluster on the history of its source's newest timeline (safety.md R45). A failover there may
# take back WAL that is archived already. Callers have run use_source.

readonly again_advice='this server must be restored again from a backup, so run npm run follow'

# store_history: the plan that follow_timelines has made.
store_history() {
  durable_write "$follow_dir/history" "$target_timeline"$'\n'"$(cat "$replay_dir/$target_timeline.history" 2>/dev/null || true)"$'\n'
}

# load_history: sets target_timeline and `bytes`, and writes the files that get_segment reads.
load_history() {
  local timeline lsn
  target_timeline="$(read_line "$follow_dir/history")"
  [[ "$target_timeline" =~ ^[0-9A-F]{8}$ ]] || give_up_following "$follow_dir/history is damaged"
  bytes="$(segment_size_of "$data_dir")" || give_up_following 'its pg_control cannot be read'
  mkdir -p "$replay_dir"
  printf '%s\n' "$bytes" >"$replay_dir/size"
  : >"$replay_dir/refused"
  while read -r timeline lsn _; do
    [[ -z "$timeline" ]] || printf '%08X %s\n' "$timeline" "$(lsn_number "$lsn")"
  done < <(tail -n +2 "$follow_dir/history") >"$replay_dir/ends"
}

# give_up_following <cause>: ends this process.
give_up_following() {
  durable_write "$follow_fault_file" "$1; $again_advice"$'\n'
  exit 0
}

# fit_follower: a step before each start. pg_control tells how far the files have been changed.
fit_follower() {
  local bytes state
  use_source
  load_history
  state="$(control_value 'Database cluster state')"
  [[ -e "$data_dir/backup_label" || "$state" == @('in archive recovery'|'shut down in recovery') ]] ||
    give_up_following 'it was promoted by hand'
  [[ -e "$data_dir/backup_label" ]] || is_data_in_history ||
    give_up_following "it has replayed WAL that a failover of its source has abandoned"
  begin_spool
}

is_data_in_history() {
  local timeline position
  read_control_point "Latest checkpoint's TimeLineID" 'Latest checkpoint location'
  is_in_history "$timeline" "$position" || return 1
  read_control_point "Min recovery ending loc's timeline" 'Minimum recovery ending location'
  ((position == 0)) || is_in_history "$timeline" $((position - 1))
}

# read_control_point <label of a timeline> <label of an LSN>: sets the caller's `timeline` and `position`, or ends the process.
read_control_point() {
  timeline="$(control_value "$1")" || exit
  position="$(control_value "$2")" || exit
  printf -v timeline '%08X' "$timeline"
  position="$(lsn_number "$position")" || exit
}

# begin_spool: while PostgreSQL is stopped. It would read abandoned WAL from pg_wal for as long as the archive has no
# other segment of that number.
begin_spool() {
  local file name start end
  rm -rf "$spool_dir"
  mkdir "$spool_dir"
  : >"$replay_dir/wanted"
  for file in "$data_dir/pg_wal/"????????????????????????; do
    name="${file##*/}"
    [[ "$name" =~ ^[0-9A-F]{24}$ ]] || continue
    start="$(segment_start "$name" "$bytes")"
    find_end_in_history "${name:0:8}"
    if ((end <= start)); then
      durable_remove "$file"
    elif ((end < start + bytes)); then
      head --bytes $((start + bytes - end)) /dev/zero |
        dd of="$file" bs=64K seek=$((end - start)) oflag=seek_bytes conv=notrunc,fsync status=none
    fi
  done
  offer_history
}

# find_end_in_history <timeline>: sets the caller's `end`, which is 0 for a timeline outside the history.
find_end_in_history() {
  find_timeline_end "$1"
  [[ -z "$end" ]] || return 0
  end=0
  [[ "$1" != "$target_timeline" ]] || end=$((1 << 62))
}

# offer_history: PostgreSQL looks for the newest timeline until a number has no file, and reads only the last one. So that
# comes first, and the numbers below it get empty files.
offer_history() {
  local number name lowest
  tail -n +2 "$follow_dir/history" >"$spool_dir/history.part"
  mv "$spool_dir/history.part" "$spool_dir/$target_timeline.history"
  lowest="$(sed -n 's/^START TIMELINE: //p' "$data_dir/backup_label" 2>/dev/null || control_value "Latest checkpoint's TimeLineID")"
  for ((number = 16#$target_timeline - 1; number > lowest; number--)); do
    printf -v name '%s/%08X.history' "$spool_dir" "$number"
    [[ -e "$name" ]] || : >"$name"
  done
}

# follow_new_timeline <timeline>: in the fetcher. If it has fetched abandoned WAL, it stops PostgreSQL, and fit_follower decides.
follow_new_timeline() {
  local former="$target_timeline" problem
  if ! problem="$(replay_dir="$restore_dir/next" adopt_history "$1")"; then
    obstacle="the history file $1.history ${problem:-cannot be stored}"
    return 1
  fi
  load_history
  note "its source is on timeline $((16#$target_timeline)) now"
  if has_fetched_abandoned "$former"; then
    note "a failover in the source cluster has abandoned WAL that this server may have fetched; PostgreSQL stops, and starts again unless it has replayed that WAL"
    stop_follower
  fi
  offer_history
  signal_postmaster HUP
}

adopt_history() {
  keep_timeline "$1" && fetch_history "$1" && store_history
}

# has_fetched_abandoned <former timeline>: looks in the order in which a segment moves.
has_fetched_abandoned() {
  local directory file name end
  for directory in "$spool_dir" "$data_dir/pg_wal"; do
    for file in "$directory/"????????????????????????; do
      name="${file##*/}"
      [[ "$name" =~ ^[0-9A-F]{24}$ ]] || continue
      find_end_in_history "${name:0:8}"
      [[ "${name:0:8}" < "$1" ]] && ((end > 0)) && continue
      (($(segment_start "$name" "$bytes") + bytes <= end)) || return 0
    done
    [[ ! -e "$data_dir/pg_wal/RECOVERYXLOG" ]] || return 0
  done
  return 1
}

# stop_follower: never returns. The main loop ends the fetcher.
stop_follower() {
  while true; do
    signal_postmaster INT
    tick 0.5
  done
}
