# shellcheck shell=bash
#
# A finished copy may have taken hours, so it waits in main.copy until a confirmed primary can judge it (R31). It outlasts
# a failover, a restart, and a start of the old data.

# keep_copy <term of the source>: main.new is finished and fsynced.
keep_copy() {
  durable_write "$new_data_dir/pgraft.source" "$1"$'\n'
  move_unused_data "$new_data_dir" "$copy_dir"
}

has_finished_copy() {
  [[ -d "$copy_dir" ]]
}

# expect_usable_copy: fails the step unless the primary that was just found has all of the copy's WAL. A copy that ends
# after the fork is discarded: it has written no checkpoint, so it cannot be rewound (R19). Sets copy_end, which is empty
# if that primary is the source.
expect_usable_copy() {
  local history source system status=0
  copy_end=''
  flock "$copy_lock_file" true # from here on, remove_needless_copies knows that PostgreSQL has stopped
  source="$(read_line "$copy_dir/pgraft.source")"
  system="$(system_identifier "$copy_dir")" || fail "the finished copy cannot be checked, see the log; it is tried again"
  if [[ "$system" != "$primary_system" ]]; then
    remove_copy "its system identifier is not the primary's"
    fail "the finished copy is not of the cluster of $primary_host:$primary_port; the copy starts over"
  fi
  [[ "$source" != "$primary_term" ]] || return 0
  history="$(promotion_history "$primary_host" "$primary_port" "$primary_term")" || history=''
  [[ -n "$history" ]] ||
    fail "the copy is finished, and $primary_host:$primary_port does not tell its promotion history; it is asked again"
  copy_end="$(pgraft-data expect-prefix "$copy_dir" <(printf '%s\n' "$history"))" || status=$?
  ((status < status_not_run)) || fail "the finished copy cannot be checked, see the log; it is tried again"
  if ((status != 0)); then
    remove_copy "it ends outside the primary's history"
    fail "the primary changed while its data was copied, and the one of term $primary_term lacks the copy's last writes; the copy starts over"
  fi
  note "the copy from the primary of term $source is kept: the primary of term $primary_term has all of it, up to $copy_end"
}

# take_copy: makes it main.new again, which is about to become the data.
take_copy() {
  remove_unused_data "$new_data_dir"
  move_unused_data "$copy_dir" "$new_data_dir"
  rm -f "$new_data_dir/pgraft.source"
}

# remove_needless_copies: beside the main loop. The old data may turn out to fit a new primary, or to be the primary's.
# Only a server that streams, or is the primary, has a lag.
remove_needless_copies() {
  await_discarded # left by a restart
  has_finished_copy && postgresql_runs || return 0
  [[ "$(try_local_query "SELECT replication_lag_bytes IS NOT NULL FROM pgraft_get_nodes() WHERE node_id = $PGRAFT_NODE_ID")" == t ]] ||
    return 0
  {
    flock 9 && postgresql_runs || return 0
    retire_copy 'the data works without the finished copy, which is removed'
  } 9>"$copy_lock_file"
  await_discarded
}
