# shellcheck shell=bash
#
# A restore to a time ends before the first later commit. DROP DATABASE marks the database as invalid and removes its
# files before it commits, so that much of it is replayed although it began after that time.

# The WAL in which find_drop searches. It would be removed by the checkpoint that ends the recovery.
readonly kept_for_drop=1GB

invalid_databases() {
  restored_query "SELECT string_agg(quote_ident(datname), ', ' ORDER BY datname) FROM pg_database WHERE datconnlimit = -2"
}

# find_drop: prints the position at which a database was marked after the last replayed commit, if one was.
find_drop() {
  local file facts end last catalog segments="$replay_dir/segments"
  local -a links
  facts="$(restored_query "SELECT redo_lsn, pg_walfile_name(redo_lsn), pg_relation_filenode('pg_database') FROM pg_control_checkpoint()")" || return
  IFS='|' read -r end last catalog <<<"$facts"
  # pg_waldump reads one timeline. Of two segments with one number, the later timeline's has all that was replayed.
  mkdir -p "$segments"
  for file in "$new_data_dir"/pg_wal/????????????????????????; do
    ln -sf "$file" "$segments/00000001${file: -16}"
  done
  links=("$segments"/*)
  pg_waldump --path "$segments" --end "$end" --rmgr Transaction --rmgr Heap "${links[0]##*/}" "00000001${last:8}" |
    awk -v catalog="rel 1664/0/$catalog " '
      /desc: (COMMIT|ABORT)/ { found = "" }
      /desc: INPLACE/ && index($0, catalog) && found == "" { found = $0; sub(/.* lsn: /, "", found); sub(/,.*/, "", found) }
      END { print found }'
}

# undo_drop <backup>: restores once more, up to the start of such a DROP DATABASE. The commits are the same.
undo_drop() {
  local databases position
  databases="$(invalid_databases)"
  [[ -n "$databases" ]] || return 0
  position="$(find_drop)" || fail "the start of the DROP DATABASE of $databases was not found in the WAL; give an earlier time"
  [[ -n "$position" ]] || return 0
  printf 'again=%s\n' "$databases"
  shut_down_restored
  fetch_backup "lsn $position" --set="$1" || fail "the backup was not restored: $(store_problem "$(cat "$restore_dir/output")")"
  begin_replay
  start_restored || fail "the archived WAL could not be replayed once more: $(replay_obstacle); $(restore_error)"
}
