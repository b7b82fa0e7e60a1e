# shellcheck shell=bash
#
# Runs before every start of PostgreSQL. The server starts in recovery (S1), has no primary to stream from (R5), and has
# no standby that could confirm a commit (R11), until the role worker changes that.

prepare() {
  finish_adoption
  forget_renewal
  keep_system_identifier
  remove_unused_data "$new_data_dir" # left by an abandoned clone
  remove_retired_data
  rm -f "$only_copy_file" "$in_place_file" # they were about one clone
  remove_directory "$kept_wal_dir"
  make_private_directory "$raft_dir"
  lock_data
  remove_stale_locks
  record_own_checkpoint
  pgraft-data prepare "$data_dir" "$rejoin_file"
  start_in_recovery
  discard_overrides
  durable_write "$role_conf_file" "$(initial_role_conf)"$'\n'
  take_lower_request
  ensure_settings_file
  (copy_access) || note "the access rules cannot be copied into the data directory, where clones would get them"
  write_configuration
}

# keep_system_identifier: records it at the first start, so that `refusal` can recognize foreign data.
keep_system_identifier() {
  local identifier
  if [[ ! -s "$system_identifier_file" ]]; then
    identifier="$(system_identifier "$data_dir")"
    make_private_directory "$cluster_dir"
    if [[ -n "$identifier" ]]; then # otherwise PostgreSQL will say what is wrong with pg_control
      durable_write "$system_identifier_file" "$identifier"$'\n'"$(printf '%s' "$identifier" | cksum)"$'\n'
    fi
  fi
}

# remove_stale_locks: with the lock held no postmaster is alive. The process id in these files may name one of our own
# processes after a restart of the container, and PostgreSQL would then refuse to start.
remove_stale_locks() {
  if [[ -e "$data_dir/postmaster.pid" ]]; then
    note "removing postmaster.pid of a postmaster that ended without cleaning up"
    durable_remove "$data_dir/postmaster.pid"
  fi
  rm -f "$socket_dir/.s.PGSQL.$postgres_port" "$socket_dir/.s.PGSQL.$postgres_port.lock"
}

start_in_recovery() {
  if [[ ! -e "$data_dir/standby.signal" || -e "$data_dir/recovery.signal" ]]; then
    rm -f "$data_dir/recovery.signal"
    : >"$data_dir/standby.signal"
    sync "$data_dir/standby.signal" "$data_dir"
  fi
}

# Without a primary, PostgreSQL logs a line at every retry, hence the long interval. A reload still wakes it
# immediately.
initial_role_conf() {
  printf '%s\n' \
    '# Written by the role worker; reset by pgraft-node before every start.' \
    "primary_conninfo = ''" \
    "wal_retrieve_retry_interval = '5s'" \
    "synchronous_standby_names = 'ANY 1 (\"pgraft_nobody\")'"
}
