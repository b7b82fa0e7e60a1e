# shellcheck shell=bash
#
# Generates postgresql.conf and pg_hba.conf at every start. The settings that the cluster owns also go on the
# postmaster's command line (owned-settings.sh).

# require_environment: checks the variables that the container must define (docs/internals/interfaces.md).
require_environment() {
  local name
  for name in PGRAFT_NODE_ID PGRAFT_NAME PGRAFT_LISTEN_ADDRESS PGRAFT_ADVERTISE_ADDRESS; do
    [[ "${!name:-}" =~ ^[[:print:]]+$ ]] ||
      fail "$name is not set, or holds a control character; set it in the container's environment"
  done
  [[ "$PGRAFT_NODE_ID" =~ ^[1-9][0-9]*$ ]] || fail "PGRAFT_NODE_ID is '$PGRAFT_NODE_ID'; set it to the node's number, 1 or more"
  [[ "${PGRAFT_TLS:-required}" == required ]] || fail "PGRAFT_TLS is '$PGRAFT_TLS'; set it to required, or remove it"
  [[ "${PGRAFT_CONFIRM_MEMBERSHIP:-yes}" == yes ]] ||
    fail "PGRAFT_CONFIRM_MEMBERSHIP is '$PGRAFT_CONFIRM_MEMBERSHIP'; set it to yes, or remove it"
  [[ "${PGRAFT_LOGICAL_REPLICATION:-on}" == on ]] ||
    fail "PGRAFT_LOGICAL_REPLICATION is '$PGRAFT_LOGICAL_REPLICATION'; set it to on, or remove it"
  [[ "${PGRAFT_IS_REPORT_REPLICA:-yes}" == yes ]] ||
    fail "PGRAFT_IS_REPORT_REPLICA is '$PGRAFT_IS_REPORT_REPLICA'; set it to yes, or remove it"
  [[ "${PGRAFT_MAX_CONSUMERS:-1}" =~ ^([1-9][0-9]{0,2}|1000)$ ]] ||
    fail "PGRAFT_MAX_CONSUMERS is '$PGRAFT_MAX_CONSUMERS'; set it to a number from 1 to 1000, or remove it"
  check_copy_rate
  check_addresses
}

write_configuration() {
  make_private_directory "$configuration_dir"
  write_sized_settings
  atomic_write "$configuration_dir/pg_ident.conf" 'pgraft_restore postgres all'
  write_tls_configuration
  atomic_write "$configuration_dir/postgresql.conf" "$(postgresql_conf)"
  if [[ -e "$data_dir/PG_VERSION" ]]; then
    atomic_write "$data_dir/postgresql.conf" "$(copy_conf)"
  fi
}

# atomic_write <path> <content>: atomic, but not durable.
atomic_write() {
  printf '%s\n' "$2" >"$1.new" && mv -fT "$1.new" "$1"
}

# setting <name> <value>: prints a line of postgresql.conf, with quotes and backslashes escaped. The value must have no
# newline.
setting() {
  local text="$2" apostrophe="'"
  text="${text//\\/\\\\}"
  printf "%s = '%s'\n" "$1" "${text//$apostrophe/$apostrophe$apostrophe}"
}

postgresql_conf() {
  printf '# Made by pgraft-node at every start: edits are lost. Use the cluster settings instead.\n'
  place_settings
  keepalive_settings
  replication_settings
  log_settings
  pgraft_settings
  setting include "$sized_buffers_file"
  setting include "$sized_wal_file"
  printf '\n# from the cluster settings\n%s\n' "${PGRAFT_POSTGRES_SETTINGS:-}"
  setting include_if_exists "$settings_file"
  setting include "$tls_conf_file"
  limit_settings
  logical_settings
  report_settings
  if is_following; then
    follower_settings
    return
  fi
  printf '\n# written by the role worker: where to stream from, who confirms commits\n'
  setting include_if_exists "$role_conf_file"
}

# copy_conf: the configuration for a base backup that is started outside the cluster. Recovery refuses limits lower than
# the primary's.
copy_conf() {
  local name value
  printf '# For a server that is started with a copy of this data: those of the cluster do not read it.\n'
  slot_settings
  for name in "${limit_names[@]}"; do
    set_configured_limit value "$name"
    ((value == unparsed_limit)) || setting "$name" "$value"
  done
  limit_settings
}

place_settings() {
  setting data_directory "$data_dir"
  setting hba_file "$configuration_dir/pg_hba.conf"
  setting ident_file "$configuration_dir/pg_ident.conf"
  setting unix_socket_directories "$socket_dir"
  setting listen_addresses "${PGRAFT_POSTGRES_ADDRESS:-*}"
  setting port "$postgres_port"
  setting cluster_name "$PGRAFT_NAME"
  setting password_encryption scram-sha-256
  setting timezone Etc/UTC
  setting default_text_search_config pg_catalog.english
  setting jit off # the image has no LLVM
  setting compute_query_id regress # like the default, but pg_stat_statements does not change EXPLAIN's output
  ((major >= 18)) || return 0
  setting io_method sync # a hung I/O worker could block logins, and R36 does not watch those workers
}

replication_settings() {
  setting wal_level replica
  setting hot_standby on
  setting full_page_writes on
  setting fsync on
  setting data_sync_retry off
  setting wal_log_hints on
  setting synchronous_commit on
  setting recovery_target_timeline latest
  setting restore_command ''
  setting recovery_end_command ''
  setting archive_mode on
  setting archive_command "test ! -e $store_file || test -e /var/spool/pgbackrest/archive/pgraft/out/%f.ok || pgraft-archive %p"
  setting restart_after_crash off # R8: every start goes through the entry point, in recovery
  setting max_wal_senders "${limit_defaults[max_wal_senders]}"
  slot_settings
  setting max_worker_processes "${limit_defaults[max_worker_processes]}"
  setting recovery_init_sync_method syncfs # after a crash: one call instead of thousands of fsyncs
  setting wal_sender_timeout 10s # as long as a disk may stall (R25): a standby does not answer during an fsync
  setting wal_receiver_timeout 10s
  setting wal_receiver_status_interval 1s
  setting wal_retrieve_retry_interval 200ms
  setting hot_standby_feedback off
  setting reserved_connections "$(reserved_connections)"
}

# slot_settings: PostgreSQL 17 has one limit for slots and replication origins, and refuses the names that it lacks.
slot_settings() {
  local slots
  slots="$(replication_slots)"
  setting max_replication_slots "$slots"
  ((major >= 18)) || return 0
  setting max_active_replication_origins "$slots"
}

# logical_settings: they follow the cluster settings, so that those cannot lower wal_level. The extension sets the rest.
logical_settings() {
  [[ -n "${PGRAFT_LOGICAL_REPLICATION:-}" ]] || return 0
  setting wal_level logical
  setting pgraft.logical_replication on
}

# report_settings: they follow the cluster settings, whose limits are meant for voters. After a change of primary, the
# WAL that is left to replay counts as archived.
report_settings() {
  [[ -n "${PGRAFT_IS_REPORT_REPLICA:-}" ]] || return 0
  setting pgraft.report_replica on
  setting max_standby_streaming_delay -1
  setting max_standby_archive_delay -1
}

# reserved_connections: lets pg_rewind connect when clients have used up the other connections. At most a tenth.
reserved_connections() {
  local all superusers reserved
  set_configured_limit all max_connections
  set_configured_limit superusers superuser_reserved_connections
  reserved=$((all / 10 < 5 ? all / 10 : 5))
  printf '%s' $((superusers + reserved < all ? reserved : 0))
}

log_settings() {
  setting log_destination stderr
  setting logging_collector off
  setting log_line_prefix '%m [%p] %q%u@%d '
  setting log_timezone Etc/UTC
  setting log_lock_waits on # after deadlock_timeout; our own sessions turn it off (cluster/session-settings.ts)
  setting log_temp_files 100MB
}

pgraft_settings() {
  local initial_cluster
  initial_cluster="$(read_line "$initial_cluster_file")"
  setting shared_preload_libraries "pgraft${PGRAFT_PRELOAD_LIBRARIES:+,$PGRAFT_PRELOAD_LIBRARIES}"
  setting pgraft.name "$PGRAFT_NAME"
  setting pgraft.node_id "$PGRAFT_NODE_ID"
  setting pgraft.listen_address "$PGRAFT_LISTEN_ADDRESS"
  setting pgraft.advertise_address "$PGRAFT_ADVERTISE_ADDRESS"
  setting pgraft.health_address "${PGRAFT_HEALTH_ADDRESS:-0.0.0.0:8008}"
  setting pgraft.data_dir "$raft_dir"
  setting pgraft.key_file "${secret_files[raft_key]}"
  setting pgraft.links_file "$links_file"
  setting pgraft.max_consumers "$max_consumers"
  if [[ -n "${PGRAFT_CONFIRM_MEMBERSHIP:-}" ]]; then
    setting pgraft.confirm_membership on
  fi
  if [[ -n "$initial_cluster" ]]; then
    setting pgraft.initial_cluster "$initial_cluster"
  fi
}

# pg_hba_conf <allow|require>: the argument says whether logins over TCP may be in plain text.
#
# postgres logs in over the socket by peer authentication; every other login needs a password, or what the access
# rules ask for. A role with REPLICATION may take a backup from any server.
# That is safe because only the members' own streams confirm commits.
#
# The container's own user, who is the superuser anyway, may be any role in a database that is being restored. So that
# is loaded in a session that cannot become the superuser (scripts/operations/backups/database/).
pg_hba_conf() {
  local rules
  rules="$(access_hba)"
  printf '%s\n' \
    '# Made by pgraft-node at every start: edits are lost.' \
    '# type  database     user                address  method' \
    'local   all          postgres                     peer' \
    'local   replication  postgres                     peer' \
    'local   "/^pgraft_restoring_[0-9a-f]{16}$" all    peer map=pgraft_restore' \
    'local   all          all                          scram-sha-256' \
    'local   replication  all                          scram-sha-256'
  if [[ -n "$rules" ]]; then
    [[ "$1" != require ]] || printf '%s\n' 'hostnossl all,replication all all reject'
    printf '%s\n' "$rules"
  elif [[ "$1" == require ]]; then
    printf '%s\n' \
      'hostssl all          all                 all      scram-sha-256' \
      'hostssl replication  all                 all      scram-sha-256' \
      'hostnossl all        all                 all      reject' \
      'hostnossl replication all                all      reject'
  else
    printf '%s\n' \
      'host    all          all                 all      scram-sha-256' \
      'host    replication  all                 all      scram-sha-256'
  fi
}
