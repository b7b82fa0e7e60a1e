# shellcheck shell=bash
#
# Takes a restore to its target: chooses the backup, and fails if the replay stops short of what the archive holds. These
# functions use the variables of command_restore.

# recover_target: leaves PostgreSQL running at the caller's `to`, from the newest backup of its `info` that leads there.
# Nothing records which backup precedes a restore point, so all are tried for one.
recover_target() {
  local backup backups label first last end_lsn end_time known_wal unusable='' unusable_from='' unread='' shortfall=''
  local listed id
  listed="$(list_backups <<<"$info")"
  mapfile -t backups < <(printf '%s' "$listed")
  known_wal="$(cut -d ' ' -f 3 <<<"$listed")"
  id="$(archive_id <<<"$info")"
  if [[ -n "$id" ]]; then
    [[ "${id%-*}" == "$major" ]] ||
      fail "the archive is of PostgreSQL ${id%-*}, which $major cannot read; set postgresVersion to ${id%-*} for this restore"
    archive_path="archive/pgraft/$id"
    known_wal+=$'\n'"$(newest_archived <<<"$info")"
  fi
  for backup in "${backups[@]}"; do
    read -r label first last end_lsn end_time <<<"$backup"
    is_candidate || continue
    if [[ -n "$unusable" ]]; then
      [[ "$check" == no ]] || break # a rehearsal vouches for the newest backup
      printf 'skipped=%s\n' "$unusable"
      unusable=''
    fi
    replay_backup
    if [[ -n "$unusable" ]]; then
      continue
    elif [[ "$to" == 'name '* ]] && is_target_missed; then
      [[ -n "$shortfall" ]] || shortfall="$(find_shortfall)"
      continue
    fi
    end_replay
    return
  done
  [[ -z "$unusable" ]] || fail "$unusable"
  [[ -z "$shortfall" ]] || fail "no restore point '${to#* }' was found, but not all WAL could be searched: $shortfall"
  case "$to" in
    'name '*) fail "no backup leads to a restore point '${to#* }'; npm run backups tells how far back they go" ;;
    'time '*) fail 'there is no backup from before that moment; npm run backups tells how far back they go' ;;
    'backup '*) fail "there is no backup ${to#* }; npm run backups lists them" ;;
    *) fail 'the archive has no backup, or lacks backup/pgraft/backup.info, which lists them; check the store' ;;
  esac
}

# is_candidate: for recover_target's backup. Its time is rounded down, so it serves only later seconds. Later backups
# share the files of a damaged one.
is_candidate() {
  [[ -z "$unusable_from" || "$label" < "$unusable_from" ]] || return 1
  case "$to" in
    'time '*) ((end_time < $(date --date "${to#* }" +%s))) ;;
    'backup '*) [[ "$label" == "${to#* }" ]] ;;
  esac
}

# replay_backup: fetches recover_target's backup and replays the WAL as far as it goes, or sets its `unusable`.
replay_backup() {
  if [[ "$to" == 'backup '* ]]; then
    keep_timeline "${last:0:8}"
  else
    follow_timelines "${last:0:8}" "$known_wal"
  fi
  if ! is_in_history "${last:0:8}" $(($(lsn_number "$end_lsn") - 1)); then
    unusable="backup $label ends in WAL that a failover has abandoned"
    return
  fi
  if ! fetch_backup "$to" --set="$label"; then
    blame_backup_file
    return
  fi
  begin_replay
  newest_segment="$last"
  [[ "$to" == 'backup '* ]] || survey_wal "$first" "$known_wal"
  if start_restored; then
    return
  elif [[ -s "$replay_dir/refused" || -n "$lost_history" ]] && ! grep -q 'consistent recovery state reached' "$restore_dir/log"; then
    unusable="backup $label cannot be restored: $(replay_obstacle)"
  elif [[ "$to" == 'backup '* ]] || ! is_target_missed; then
    fail "the archived WAL could not be replayed: $(restore_error)"
  fi
}

# blame_backup_file: sets recover_target's `unusable`, and fails if no file is to blame. pgBackRest names a file that it
# cannot open, but only its verify names one that it cannot decode. A file that the store refuses may be sound, which
# `unread` records. It may also be gone, because S3 refuses a missing file to those who may not list the whole bucket.
blame_backup_file() {
  local output file problem pattern='[0-9]{8}-[0-9]{6}F[0-9DI_-]*/(pg_data/|pg_tblspc/|bundle/|backup\.manifest)[^[:space:]:'\'']*'
  output="$(sed -n '/ERROR: /,$p' "$restore_dir/output")"
  problem="$(read_problem "$output")"
  [[ "$output" != *'ERROR: [055]'* || "$problem" == 'is damaged' ]] || problem='is missing'
  if [[ "$output" =~ $pattern ]]; then
    file="${BASH_REMATCH[0]}"
  elif [[ "$output" != *'raised from local-'* ]] || ! is_damage "$output"; then # only its workers read the data files
    fail "backup $label was not restored: $(store_problem "$(cat "$restore_dir/output")")"
  elif [[ "$(first_damage)" =~ $pattern ]]; then
    file="${BASH_REMATCH[0]}"
  else
    unusable="backup $label cannot be restored: one of its files is damaged"
    return
  fi
  unusable="backup $label cannot be restored: the file $file $problem"
  unusable_from="${file%%/*}"
  [[ "$problem" != 'cannot be read'* ]] || unread="$unusable"
}

# first_damage: prints verify's first complaint about recover_target's backup, if that is about wrong content. Verify is
# ended there, because it would go on with a request for each file of a bundle. "file missing" does not count: it also
# says that of the empty files of a backup without bundles that follows one with them.
first_damage() {
  local complaints pid complaint
  exec {complaints}< <(exec pgbackrest --stanza=pgraft --config-include-path="$restore_dir/store" --set="$label" --process-max=2 --job-retry=0 --log-level-console=info verify 2>&1 </dev/null)
  pid=$!
  complaint="$(grep -m 1 -E 'INFO: invalid (checksum|size|result) ' <&"$complaints")" || true
  kill "$pid" 2>/dev/null || true
  [[ "$complaint" == *'invalid result'* && "$complaint" != *"$beyond_end"* ]] || printf '%s' "$complaint"
}

# end_replay: fails if the replay of recover_target's backup has stopped short. A time is also missed if the cluster was
# idle afterwards, so that alone is only reported.
end_replay() {
  local shortfall=''
  if [[ "$to" == latest ]] || { is_target_missed && ! is_last_commit "${to#* }"; }; then
    shortfall="$(find_shortfall)"
    if [[ -n "$shortfall" ]]; then
      [[ -z "$unread" ]] ||
        fail "$unread; try again when the store serves that file, because a restore from an earlier backup cannot replay all WAL: $shortfall"
      printf 'shortfall=%s\n' "$shortfall"
      [[ "$partial" == yes ]] || fail "the restore has failed, because it could not replay all WAL: $shortfall"
    elif [[ "$to" != latest ]]; then
      printf 'reached=no\n'
    fi
  fi
  if is_target_missed; then
    start_restored -c recovery_target_time= || fail "the archived WAL could not be replayed: $(restore_error)"
  fi
  [[ "$to" != 'time '* ]] || undo_drop "$label"
}

# find_shortfall: after a replay to the end of the WAL, prints what it lacks, if anything.
find_shortfall() {
  local reach
  reach="$(last_commit)"
  reach="${reach:-$(date --utc --date "@$end_time" '+%F %T+00')}"
  if ! has_replayed_all; then
    printf '%s, and the WAL goes on to %s' "$(replay_obstacle)" "$newest_segment"
  elif (($(date --date "$reach" +%s%3N) < archived)); then
    printf '%s, although the primary has archived later commits' "$(replay_obstacle)"
  else
    return 0
  fi
  printf '; the last time that can be reached is %s' "$reach"
}

# last_commit: its time; empty if none followed the backup.
last_commit() {
  sed -nE 's/.*last completed transaction was at log time (.*)/\1/p' "$restore_dir/log" | tail -n 1
}

# is_last_commit <time>: PostgreSQL takes a time for reached only at a later commit.
is_last_commit() {
  local commit
  commit="$(last_commit)"
  [[ -n "$commit" && "$(date --date "$commit" +%s%N)" == "$(date --date "$1" +%s%N)" ]]
}
