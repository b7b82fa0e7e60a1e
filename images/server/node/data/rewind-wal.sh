# shellcheck shell=bash
#
# With backups, a rewind does not copy the WAL from before the fork again (decision 0028). While the store is down, that
# WAL includes the whole queue, which may be larger than the data. The primary leaves it out of the files that it lists
# (server/rewind_listing.c), and pg_rewind removes what is not listed. So a second name keeps each segment meanwhile.

# Replay begins at the last checkpoint before the fork. This server may have removed the start of that checkpoint, so it
# takes this much WAL before its own oldest segment from the primary. It is the largest default of max_wal_size.
readonly checkpoint_wal_bytes=$((2048 * 1024 * 1024))

skip_option=''   # for the connections that list the primary's files
own_wal_from=''  # the kept segments, by the last 16 digits of their names
own_wal_until='' # the segment with the fork, which is not kept

# choose_rewind_wal: sets the three variables. Without backups there is no queue, and all of the primary's WAL is copied.
# So it is if the fork is unknown.
choose_rewind_wal() {
  local newest=1 fork_lsn bytes from until file
  local -A has=()
  skip_option='' own_wal_from='' own_wal_until=''
  has_store || return 0
  ((${#rejoin_history[@]} == 0)) || newest="${rejoin_history[-1]%% *}"
  fork_lsn="$(awk -v parent="$newest" '$4 == parent { print $3; exit }' <<<"$source_history")"
  [[ "$fork_lsn" =~ ^$lsn_pattern$ ]] && bytes="$(segment_size_of "$data_dir")" || return 0
  for file in "$data_dir/pg_wal/"????????????????????????; do
    has["${file: -16}"]=1
  done
  until=$(($(lsn_number "$fork_lsn") / bytes * bytes))
  for ((from = until; from >= bytes; from -= bytes)); do
    printf -v file '%08X%08X' $(((from - bytes) >> 32)) $((((from - bytes) & 0xFFFFFFFF) / bytes))
    [[ -n "${has[$file]:-}" ]] || break
  done
  own_wal_from="$(segment_at '' "$from" "$bytes")" own_wal_until="$(segment_at '' "$until" "$bytes")"
  from=$((from > checkpoint_wal_bytes ? from - checkpoint_wal_bytes : 0))
  skip_option="-c pgraft_rewind.skip=$(segment_at '' "$from" "$bytes"),$own_wal_from,$own_wal_until"
}

# keep_own_wal: the directory is removed before PostgreSQL starts, which must find no segment with two names.
keep_own_wal() {
  [[ -n "$own_wal_from" ]] || return 0
  remove_directory "$kept_wal_dir"
  make_private_directory "$kept_wal_dir"
  link_segments "$data_dir/pg_wal" "$kept_wal_dir"
}

# take_own_wal_back: after pg_rewind. False if it has found the fork among the kept segments, which are then not common.
take_own_wal_back() {
  [[ -n "$own_wal_from" ]] || return 0
  if (($(lsn_number "$fork") < $(segment_start "00000000$own_wal_until" "$(segment_size_of "$data_dir")"))); then
    note "pg_rewind found the fork at $fork, which is earlier than the primary's promotion history says"
    return 1
  fi
  link_segments "$kept_wal_dir" "$data_dir/pg_wal"
  sync "$data_dir/pg_wal" || fail_on_disk "$data_dir/pg_wal cannot be synced"
  remove_directory "$kept_wal_dir"
}

# link_segments <from> <to>: gives each kept segment a name in the second directory, unless it has one there. A primary
# of an earlier release lists them all. pg_rewind then empties each before it copies it, and may find that it is gone.
link_segments() {
  perl -e '
    my ($source, $target, $from, $until, $bytes) = @ARGV;
    opendir my $directory, $source or die "$source: $!\n";
    for (grep { /^[0-9A-F]{8}([0-9A-F]{16})$/ && $1 ge $from && $1 lt $until } readdir $directory) {
      next if -e "$target/$_" or -s "$source/$_" != $bytes;
      link "$source/$_", "$target/$_" or die "$target/$_: $!\n";
    }' "$1" "$2" "$own_wal_from" "$own_wal_until" "$(segment_size_of "$data_dir")" ||
    fail_on_disk "the WAL before the fork cannot be kept in $2"
}
