# shellcheck shell=bash
#
# A finished copy may have taken hours, so it waits in main.copy until a confirmed primary can judge it (R31). It outlasts
# a failover, a restart, and a start of the old data. Directories are renamed before they are deleted, so that what is
# left of one is never taken for the whole.

# keep_copy <term of the source>: main.new is finished and fsynced.
keep_copy() {
  durable_write "$new_data_dir/pgraft.source" "$1"$'\n'
  durable_rename "$new_data_dir" "$copy_dir"
}

has_finished_copy() {
  [[ -d "$copy_dir" ]]
}

# expect_usable_copy: fails the step unless the primary that was just found has all of the copy's WAL. A copy that ends
# after the fork is discarded: it has written no checkpoint, so it cannot be rewound (R19). Sets copy_end, which is empty
# if that primary is the source.
expect_usable_copy() {
  local history source
  copy_end=''
  flock "$copy_lock_file" true # from here on, remove_needless_copies knows that PostgreSQL has stopped
  source="$(read_line "$copy_dir/pgraft.source")"
  if [[ "$(system_identifier "$copy_dir")" != "$primary_system" ]]; then
    discard_directory "$copy_dir"
    fail "the finished copy is not of the cluster of $primary_host:$primary_port; the copy starts over"
  fi
  [[ "$source" != "$primary_term" ]] || return 0
  history="$(promotion_history "$primary_host" "$primary_port" "$primary_term")" || history=''
  [[ -n "$history" ]] ||
    fail "the copy is finished, and $primary_host:$primary_port does not tell its promotion history; it is asked again"
  if ! copy_end="$(pgraft-data expect-prefix "$copy_dir" <(printf '%s\n' "$history"))"; then
    discard_directory "$copy_dir"
    fail "the primary changed while its data was copied, and the one of term $primary_term lacks the copy's last writes; the copy starts over"
  fi
  note "the copy from the primary of term $source is kept: the primary of term $primary_term has all of it, up to $copy_end"
}

# take_copy: makes it main.new again, which is about to become the data.
take_copy() {
  remove_directory "$new_data_dir"
  durable_rename "$copy_dir" "$new_data_dir"
  rm -f "$new_data_dir/pgraft.source"
}

# remove_needless_copies: beside the main loop. The old data may turn out to fit a new primary, or to be the primary's.
# Only a server that streams, or is the primary, has a lag.
remove_needless_copies() {
  [[ ! -e "$discarded_dir" ]] || rm -rf "$discarded_dir" # left by a restart
  has_finished_copy && postgresql_runs || return 0
  [[ "$(try_local_query "SELECT replication_lag_bytes IS NOT NULL FROM pgraft_get_nodes() WHERE node_id = $PGRAFT_NODE_ID")" == t ]] ||
    return 0
  {
    flock 9 && postgresql_runs || return 0
    note "the data works without the finished copy, which is removed"
    set_aside "$copy_dir"
  } 9>"$copy_lock_file"
  await_discarded
}

# discard_directory <path>: its room is free on return. A missing directory is ignored.
discard_directory() {
  set_aside "$1"
  await_discarded
}

# discard_in_background <path>: deleting a large database would delay the start of its successor.
discard_in_background() {
  [[ -e "$1" ]] || return 0
  set_aside "$1"
  (
    unlock_data
    exec {volume_lock}<&-
    exec rm -rf "$discarded_dir"
  ) </dev/null >/dev/null 2>&1 &
}

set_aside() {
  [[ -e "$1" ]] || return 0
  await_discarded
  durable_rename "$1" "$discarded_dir"
}

await_discarded() {
  remove_directory "$discarded_dir"
}
