# shellcheck shell=bash
#
# How far a server of a standby cluster is behind, measured when it is asked (follow-wal.sh has the files).

readonly stale_listing_seconds=60
readonly silence_limit_seconds=600 # as in scripts/status/source-archive.ts

readonly replay_facts="SELECT pg_last_wal_replay_lsn() - '0/0', pg_last_wal_replay_lsn(), extract(epoch FROM pg_last_xact_replay_timestamp()),
  EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup' AND wait_event = 'RecoveryRetrieveRetryInterval'),
  pg_is_wal_replay_paused()
  WHERE pg_is_in_recovery()"

# read_follow_status: fills the caller's `facts`. What is not known is left out. The lag is the age of the oldest archived
# segment that is not replayed, so an idle source causes none.
read_follow_status() {
  local copy source delay position='' lsn commit is_waiting is_paused listed oldest newer problem
  read_source
  facts=([source]="$source" [delay]="$delay" [archive]="$(store_option "$follow_dir/store" path | sed 's|.*/||')")
  if needs_copy; then
    [[ ! -s "$follow_work_dir/copied" ]] || facts[copied]="$(sed -n 's/^copied_bytes=//p' "$follow_work_dir/copied" | tail -n 1)"
    return 0
  fi
  facts[copy]="$copy" facts[timeline]=$((16#0$(read_line "$follow_dir/history")))
  [[ ! -e "$follow_fault_file" ]] || facts[fault]="$(read_line "$follow_fault_file")"
  ! postgresql_runs || IFS='|' read -r position lsn commit is_waiting is_paused <<<"$(try_local_query "$replay_facts")"
  [[ -n "$position" ]] || return 0
  facts[replayed]="$lsn"
  [[ "$is_paused" != t ]] || facts[paused]=yes
  [[ -z "$commit" ]] || facts[commit]="$commit"
  problem="$(read_line "$follow_work_dir/obstacle")" newer="$(read_line "$follow_work_dir/newer")"
  if listed="$(stat --format %Y "$follow_work_dir/listed" 2>/dev/null)"; then
    oldest="$(oldest_unreplayed)"
    facts[behind]="${oldest:+yes}" facts[lag]=$((EPOCHSECONDS > ${oldest:-$EPOCHSECONDS} ? EPOCHSECONDS - oldest : 0))
    if ((EPOCHSECONDS - listed > stale_listing_seconds)); then
      facts[lag]=$((facts[lag] > EPOCHSECONDS - listed ? facts[lag] : EPOCHSECONDS - listed))
      problem="${problem:-the archive was last read $((EPOCHSECONDS - listed)) s ago}"
    fi
  fi
  [[ "$problem" != 'WAL segment '*@('is missing'*|'is damaged') ]] ||
    problem+='; make a backup in the source cluster, and then run npm run follow -- --again to restore this server from a backup'
  [[ -z "$newer" ]] || problem="its source has begun archive $newer; npm run follow replaces the data here with that of the new archive"
  [[ -n "$newer" ]] || add_source_notes # they would only repeat that
  facts[problem]="$problem"
  case "$problem" in
    'WAL segment '*) facts[code]='bad-segment' ;;
    'the archive '*) facts[code]='store-unread' facts[silence]='' ;; # it would not see a newer sign of life
  esac
}

# oldest_unreplayed: prints its time in the store. The WAL of the segment with the caller's `position` may end there.
oldest_unreplayed() {
  local start time name bytes seen=''
  read -r bytes <"$follow_work_dir/replay/size"
  while read -r start time name; do
    [[ "$start" != "$seen" ]] || continue # of an older timeline
    seen="$start"
    ((start + bytes > position)) || continue
    ((start >= position)) || [[ "$is_waiting" != t || ! -e "$data_dir/pg_wal/$name" ]] || continue
    printf '%s' "$time"
    return
  done <"$follow_work_dir/listed"
}

print_follow_status() {
  local -A facts
  local name
  read_follow_status
  for name in "${!facts[@]}"; do
    [[ -z "${facts[$name]}" ]] || printf 'follow_%s=%s\n' "$name" "${facts[$name]}"
  done
}

print_follow_metrics() {
  local -A facts
  local is_sound=0 free total
  read_follow_status
  [[ -z "${facts[lag]:-}" || -n "${facts[problem]:-}" ]] || is_sound=1
  [[ -z "${facts[ended]:-}" ]] && ((${facts[silence]:-0} <= silence_limit_seconds)) || is_sound=0
  gauge writable 'Whether this server accepts commits.' 0
  gauge standby_cluster_following 'Whether this server serves reads, and gets the WAL of its source.' "$is_sound"
  gauge standby_cluster_delay_seconds 'The declared delay.' "${facts[delay]}"
  gauge standby_cluster_lag_seconds 'Age of the oldest archived WAL that is not replayed.' "${facts[lag]:-}"
  gauge standby_cluster_last_commit_timestamp_seconds 'When the last replayed commit was made.' "${facts[commit]:-}"
  gauge standby_cluster_source_silence_seconds "Age of the source's last sign of life." "${facts[silence]:-}"
  if read -r free total _ 2>/dev/null <"$gauges_file"; then
    gauge volume_free_bytes "Free space on the disk of this server's data." "$free"
    gauge volume_size_bytes "Size of the disk of this server's data." "$total"
  fi
}

# gauge <name> <help> <value>: nothing without a value.
gauge() {
  [[ -z "$3" ]] || printf '# HELP pgraft_%s %s\n# TYPE pgraft_%s gauge\npgraft_%s %s\n' "$1" "$2" "$1" "$1" "$3"
}

# poll_source: has the fetcher read the archive now, and prints the status. With `survey` on standard input it also looks
# for a newer archive. A store that hangs is an obstacle like any other, because a forced promotion can do without it.
poll_source() {
  local poke began obstacle
  poke="$(cat) $EPOCHREALTIME"
  atomic_write "$follow_work_dir/poke" "$poke"
  clock
  began="$now"
  while postgresql_runs && [[ "$(read_line "$follow_work_dir/polled")" != "$poke" ]]; do
    clock
    if ((now - began > 10000)); then
      obstacle="$(read_line "$follow_work_dir/obstacle")"
      [[ -z "$obstacle" ]] || break
      ((now - began < 60000)) || atomic_write "$follow_work_dir/obstacle" 'the archive was not read within 60 s'
    fi
    tick 0.02
  done
  print_follow_status
}
