# shellcheck shell=bash
#
# A major upgrade as the volume records it, and its two ends (safety.md R42). upgrade-session.sh takes the steps.
#
#   18/upgrade/marked  the main loop does not start 17. Unless a session attends it, the upgrade is undone
#   18/upgrade/ready   on a standby: it may be committed elsewhere, so only a deploy decides
#   18/main            committed. 17 shares its files with it, and is never started again

readonly upgrade_ready_file="$upgrade_dir/ready"
readonly upgraded_dir="$upgrade_dir/main"
readonly upgrade_work_dir="$socket_dir/upgrade" # every process of a step has it open

command_upgrade() {
  case "$1" in
    session) run_upgrade_session ;;
    send)
      join_session
      pack_catalog
      ;;
    receive)
      join_session
      receive_catalog
      ;;
    rehearse) rehearse_upgrade ;;
    abandon)
      await_upgrade_lock
      undo_unless_decided
      ;;
    commit)
      await_upgrade_lock
      is_upgrade_committed || [[ -e "$upgrade_ready_file" ]] || fail "this server is not ready for PostgreSQL $newer_major; nothing was changed"
      commit_upgrade
      ;;
    undo)
      await_upgrade_lock
      ! is_upgrade_committed || fail "the upgrade is committed here, and cannot be undone"
      undo_upgrade
      ;;
    *) fail "'$1' is nothing that upgrade does; use session, send, receive, abandon, commit, undo or rehearse" ;;
  esac
}

is_upgrade_committed() {
  [[ -e "$volume_dir/$newer_major/main" ]]
}

# lock_upgrade <seconds>: a session holds it from its first step to its commit. In the volume, for temporary containers.
lock_upgrade() {
  exec {upgrade_lock}>>"$cluster_dir/upgrade.lock"
  flock --wait "$1" "$upgrade_lock" && return
  unlock_upgrade
  return 1
}

# await_upgrade_lock: longer than a session outlives its deploy.
await_upgrade_lock() {
  lock_upgrade 40 || fail "a deploy is still upgrading this server; wait until that deploy has ended"
}

unlock_upgrade() {
  exec {upgrade_lock}>&-
}

# await_upgrade: the main loop, while the volume is marked.
await_upgrade() {
  last_wal=() # the upgrade adds to the last segment
  volume_checked=''
  stop_voter
  note "PostgreSQL $major stays stopped for the upgrade"
  while ((!stopping)) && is_upgrade_marked && ! has_version_changed; do
    if [[ -e "$upgrade_ready_file" ]]; then
      set_upgrade_phase "is ready for PostgreSQL $newer_major; if no deploy is running, the next one finishes or undoes the upgrade"
    else
      set_upgrade_phase "is being upgraded to PostgreSQL $newer_major; if the deploy is interrupted at this step, the server returns to PostgreSQL $former_major by itself"
      if lock_upgrade 0; then
        undo_unless_decided
        unlock_upgrade
      fi
    fi
    tick
  done
  is_upgrade_marked || note "the upgrade is undone: PostgreSQL $major starts again"
}

set_upgrade_phase() {
  [[ "$(<"$phase_file")" == *"$1"* ]] || set_phase starting "$1" upgrading
}

# tidy_upgrade: periodically. The main loop does not notice a session that was killed while PostgreSQL runs.
tidy_upgrade() {
  remove_retired_version
  is_upgrade_marked && postgresql_runs && lock_upgrade 0 || return 0
  (undo_unless_decided) &
  unlock_upgrade
}

# undo_unless_decided: with the lock. No server commits before all standbys are ready, and none before the primary.
undo_unless_decided() {
  end_upgrade_processes # one of them may be about to make this server ready
  [[ -e "$upgrade_ready_file" ]] || is_upgrade_committed || undo_upgrade
}

# undo_upgrade: with the lock. Nothing has written to the files that both versions share.
undo_upgrade() {
  local control="$volume_dir/$former_major/main/global/pg_control"
  end_upgrade_processes
  allow_writes
  [[ -d "$upgrade_dir" ]] || return 0
  durable_remove "$upgrade_ready_file"
  if [[ -e "$control.old" && ! -e "$control" ]]; then
    durable_rename "$control.old" "$control"
  fi
  remove_unused_data "$upgraded_dir" # before 17 starts: its files must have one name
  durable_remove "$upgrade_mark_file"
  remove_unused_data "$upgrade_dir"
  rmdir --ignore-fail-on-non-empty "${upgrade_dir%/*}"
}

# end_upgrade_processes: pg_ctl detaches its servers, so neither a parent nor a process group names them.
end_upgrade_processes() {
  local file
  [[ -d "$upgrade_work_dir" ]] || return 0
  until flock --nonblock "$upgrade_work_dir" true; do
    for file in /proc/[0-9]*/fd/*; do
      [[ "$file" -ef "$upgrade_work_dir" ]] || continue
      file="${file#/proc/}"
      kill -KILL "${file%%/*}" 2>/dev/null || true
    done
    tick 0.01
  done
  rm -rf "$upgrade_work_dir"
}

# commit_upgrade: with the lock, once the new data is synced.
commit_upgrade() {
  is_upgrade_committed || install_data "$upgraded_dir" "$newer_major"
  sync "$volume_dir/$newer_major"
}

# take_upgraded_data: before the first start of the new version, and again after a crash. The server becomes a founder of
# a new Raft group. That has a new key, because a greeting names no group, and a server of the old one could return.
take_upgraded_data() {
  is_upgrade_marked && ((major == newer_major)) || return 0
  local lock incarnation key members
  note "takes the upgraded data, and forms a new Raft group"
  sync "$version_dir"
  retire_former_version "the upgrade to PostgreSQL $newer_major is committed"
  keep_added_files "$replaced_dir/main"
  find "$raft_dir" -mindepth 1 -delete
  incarnation="$(new_incarnation)"
  durable_write "$data_incarnation_file" "$incarnation"$'\n'
  durable_write "$incarnation_file" "$incarnation"$'\n'
  copy_line "$upgrade_dir/formation.token" "$token_file"
  key="$(read_line "$upgrade_dir/raft.key")"
  members="$(read_line "$upgrade_dir/initial_cluster")"
  exec {lock}<"$cluster_dir"
  flock "$lock"
  write_checked "${secret_files[raft_key]}" "$key"$'\n' "$initial_cluster_file" "$members"$'\n'
  exec {lock}<&-
  durable_remove "$system_identifier_file"
  forget_archive
  durable_remove "$upgrade_mark_file"
  remove_unused_data "$upgrade_dir"
}

# keep_added_files <old data directory>: such as the certificates that a user's settings name.
keep_added_files() {
  local path name
  for path in "$1"/*; do
    name="${path##*/}"
    [[ -e "$path" && "$name" != @(postmaster.*|*.signal|backup_*|current_logfiles) ]] || continue
    [[ "$name" != pgraft.* || "$name" == "${data_sizing_file##*/}" ]] || continue
    [[ -e "$data_dir/$name" ]] || cp --archive --link "$path" "$data_dir/"
  done
}

# forget_archive: an archive is of one system. The new one uses the same names for its WAL, which must not count as stored.
forget_archive() {
  local spool="${archiving_file%/*}"
  [[ ! -d "$store_dir" ]] || durable_remove "$store_file"
  rm -rf "${spool:?}"/* "$backups_file" "$backup_failure_file"
}
