# shellcheck shell=bash
#
# Gives a server of a standby cluster its data, from a backup of the source (follow.sh).

copy_source() {
  set_phase cloning "restores a backup of its source${last_end:+, again ($last_end)}" copying
  run_step restore_source
  last_end='' last_reason=''
  ((child_status != 0 && !stopping)) || return 0
  last_end="$(step_failure)"
  set_phase waiting "$last_end" crashing
  pause_for 5000
}

# restore_source: a step of the main loop. The former data stays until the copy is whole, if there is room for both.
# That also holds for data of the former version: the copy is made beside it, and then moves to its own directory.
restore_source() {
  local copy source delay info label last output reason unusable
  read_source
  use_source
  lock_data
  command_end_archive "follows $source"
  leave_own_cluster
  rm -f "$seed_file"
  expect_store "$restore_dir/store"
  info="$(archive_info --config-include-path="$restore_dir/store")"
  choose_backup
  remove_leftovers
  measure_room
  if has_data && ((free_bytes < $(with_wal "$(size_of "$data_dir")") + reserve_bytes)); then
    remove_data "there is no space for a copy beside the old data, and the store has backup $label"
  fi
  if ! fetch_backup latest --set="$label" >"$restore_dir/copied"; then
    # An earlier backup is no way out: it would replace this server's data, and its WAL may end before that data does.
    blame_backup_file
    fail "$unusable; repair the store, or make a full backup in cluster $source"
  fi
  rm -f "$new_data_dir"/pgraft.* "$new_data_dir/postmaster.opts"
  sync --file-system "$new_data_dir"
  durable_remove "$follow_dir/copy" "$follow_fault_file"
  store_history
  reason="backup $label of cluster $source is restored, and takes its place"
  ((major != PG_MAJOR)) || retire_data "$reason"
  install_data "$new_data_dir" "$PG_MAJOR"
  remove_retired_data_later
  ((PG_MAJOR == former_major)) || retire_former_version "$reason"
  durable_write "$follow_dir/copy" "$copy $last"$'\n'
  rm -f "$restore_dir"/{copied,listed,obstacle,newer,notes}
}

# leave_own_cluster: from here on, what this volume had never votes, leads or archives again.
leave_own_cluster() {
  make_private_directory "$raft_dir"
  find "$raft_dir" -mindepth 1 -delete
  sync "$raft_dir"
  forget_archive
  durable_remove "$system_identifier_file" "$request_file" "$last_resort_file" "$reinit_file" "$lower_file" "$demoted_file"
}

# remove_leftovers: only once other data is known to exist. After an interrupted exchange, they are all that the volume has.
remove_leftovers() {
  remove_copy 'this server has left the cluster that it was copied from'
  remove_retired_data
  remove_unused_data "$new_data_dir"
  remove_directory "$spool_dir"
}

# choose_backup: sets restore_source's `label` and `last`, and plans the replay. A delayed copy begins with the newest backup
# that is as old as its delay, or else with the oldest.
choose_backup() {
  local id listed backup backups name segment end_lsn end_time
  id="$(archive_id <<<"$info")"
  listed="$(list_backups <<<"$info")"
  [[ -z "$id" || "${id%-*}" == "$PG_MAJOR" ]] ||
    fail "the archive is of PostgreSQL ${id%-*}, which $PG_MAJOR cannot read; set postgresVersion to ${id%-*}"
  [[ -n "$id" && -n "$listed" ]] || fail "the archive of cluster $source has no backup; make one there"
  archive_path="archive/pgraft/$id"
  mapfile -t backups <<<"$listed"
  read -r _ _ segment _ <<<"${backups[0]}"
  # An archive that was begun in a running cluster has no history file until the next promotion.
  follow_timelines 00000000 "$segment"
  if [[ "$target_timeline" < "${segment:0:8}" ]]; then
    keep_timeline "${segment:0:8}"
  fi
  label=''
  for backup in "${backups[@]}"; do
    read -r name _ segment end_lsn end_time <<<"$backup"
    is_in_history "${segment:0:8}" $(($(lsn_number "$end_lsn") - 1)) || continue
    label="$name" last="$segment"
    ((delay > 0 && end_time > EPOCHSECONDS - delay)) || break
  done
  [[ -n "$label" ]] || fail "every backup of cluster $source ends in WAL that a failover has abandoned; make one there"
}
