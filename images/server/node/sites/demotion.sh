# shellcheck shell=bash
#
# The source of a planned promotion (safety.md R46). While cluster/demoted names the target, PostgreSQL is not started.

command_demotion() {
  case "$1 $#" in
    'check 1') has_store || fail_as no-backups "this server has no backup settings; set backup, then deploy" ;;
    'stop 2') stop_demoted "$2" ;;
    'archive 4') archive_demoted "$2" "$3" "$4" ;;
    'lift 1') durable_remove "$demoted_file" ;;
    *) fail "use: pgraft-node demotion check, stop <target>, archive <timeline> <from> <to>, or lift" ;;
  esac
}

# stop_demoted <target>: prints the position of the data, which is final.
stop_demoted() {
  make_private_directory "$cluster_dir"
  durable_write "$demoted_file" "$1"$'\n'
  stop_postgresql
  command_position
}

# await_demoted: the main loop. It does not vote either, because a leader would find no server to promote.
await_demoted() {
  local message
  message="is demoted in favour of cluster $(read_line "$demoted_file")"
  ! is_fenced || message="is fenced by cluster $(read_line "$demoted_file")"
  last_wal=() volume_checked=''
  note "$message"
  set_phase waiting "$message"
  stop_voter
  while ((!stopping)) && is_demoted && ! is_following; do
    tick
  done
}

# archive_demoted <timeline of the target> <its LSN> <end of this server's WAL>: on the server with the newest data, which need
# not be the last primary. Prints its timeline. The target checks that it gets all, so another copy in the store is no error.
archive_demoted() {
  local bytes position end timeline lsn name status job histories=("$data_dir/pg_wal/"*.history)
  local -a ends=() names=() jobs=()
  { is_demoted && has_store; } || fail "this server is not demoted, or has no backup settings"
  stop_postgresql # a restart that was under way at the demotion starts it for a moment
  bytes="$(segment_size_of "$data_dir")" target_timeline="${histories[-1]: -16:8}"
  while read -r timeline lsn _; do
    [[ -z "$timeline" ]] || ends+=("$(printf '%08X' "$timeline") $(lsn_number "$lsn")")
  done <"${histories[-1]}"
  clock
  (($1 >= 16#$target_timeline)) || push_last_wal "$target_timeline.history" $((now + 60000)) ||
    fail "the history file $target_timeline.history could not be written to the backup store; check the store"
  end="$(lsn_number "$3")"
  for ((position = $(lsn_number "$2") / bytes * bytes; position < end; position += bytes)); do
    name_in_history "$position"
    [[ ! -e "$data_dir/pg_wal/$name" ]] || names+=("$name")
  done
  while ((${#names[@]} > 0)); do
    jobs=()
    clock
    for name in "${names[@]:0:follow_processes}"; do
      push_last_wal "$name" $((now + 60000)) >&2 &
      jobs+=($!)
    done
    for job in "${jobs[@]}"; do
      status=0
      wait "$job" || status=$?
      ((status == 0 || status == 45)) ||
        fail "not all WAL from segment ${names[0]} on could be written to the backup store, so the standby cluster may \
lack the last commits; this server still has that WAL, and stays demoted: check the store"
    done
    names=("${names[@]:follow_processes}")
  done
  printf '%s\n' $((16#$target_timeline))
}
