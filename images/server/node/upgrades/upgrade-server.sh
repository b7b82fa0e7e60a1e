# shellcheck shell=bash
#
# Runs PostgreSQL without pgraft during an upgrade, and brings all servers to one shutdown checkpoint. Under pgraft the
# standbys never get it, because the primary's Raft member ends first. A standby that lacks it would look sound, with
# pages that it has replayed and not written.

# bare_conf <data directory>: the server's settings, without anything that could write or admit a client.
bare_conf() {
  setting include "$configuration_dir/postgresql.conf"
  setting data_directory "$1"
  setting hba_file "$upgrade_work_dir/pg_hba.conf"
  setting unix_socket_directories "$upgrade_work_dir"
  setting shared_preload_libraries "${PGRAFT_PRELOAD_LIBRARIES:-}"
  setting primary_conninfo ''
  setting primary_slot_name ''
  setting synchronous_standby_names ''
  setting sync_replication_slots off
  setting archive_command '' # the WAL waits
  setting archive_library ''
  setting autovacuum off
  setting max_logical_replication_workers 0
  setting logging_collector off
  setting log_min_messages warning
}

# write_bare_conf <name> <data directory>: with more settings from standard input.
write_bare_conf() {
  printf '%s\n' 'local all postgres peer' 'host replication pgraft_replication all scram-sha-256' >"$upgrade_work_dir/pg_hba.conf"
  { bare_conf "$2" && cat; } >"$upgrade_work_dir/$1.conf"
}

# start_bare: with more settings from standard input. pg_ctl would look only ten times a second.
start_bare() {
  write_bare_conf bare "$data_dir"
  postgres -D "$data_dir" -c config_file="$upgrade_work_dir/bare.conf" >>"$upgrade_work_dir/log" 2>&1 </dev/null &
  printf '%s\n' $! >"$upgrade_work_dir/pid"
  await_true "PostgreSQL to start" has_bare_started $!
}

has_bare_started() {
  is_alive "$1" || fail "PostgreSQL does not start: $(sed -nE 's/.*(FATAL|PANIC): +//p' "$upgrade_work_dir/log" | tail -n 1)"
  [[ "$(postmaster_status)" == ready ]]
}

stop_bare() {
  local pid
  pid="$(<"$upgrade_work_dir/pid")"
  kill -INT "$pid"
  wait_gone "$pid" 60000 || fail "PostgreSQL has not stopped in 60 s"
}

# socket_says <directory> <condition>
socket_says() {
  [[ "$(socket_dir="$1" try_local_query "SELECT $2")" == t ]]
}

# upgrade_lead: continues the timeline, as if the primary had not stopped. Extensions' workers could write.
upgrade_lead() {
  await_stop 'shut down'
  start_bare < <(setting max_worker_processes 0)
}

# upgrade_follow <host> <port> <timeline>: pgraft reserves the option's prefix, so a primary that has returned to service
# refuses this stream.
upgrade_follow() {
  await_stop 'shut down in recovery'
  start_bare < <(
    setting primary_conninfo "$(member_connection "$1" "$2") application_name=upgrade passfile='$replication_pgpass_file' options='-c pgraft.upgrade=on'"
    setting recovery_target_timeline "$3"
    setting wal_retrieve_retry_interval 50ms
  )
}

# upgrade_level <standbys>: a primary that stops sends its streaming standbys all WAL.
upgrade_level() {
  await_true "$1 standbys to stream" socket_says "$upgrade_work_dir" "count(*) = $1 FROM pg_stat_replication WHERE state = 'streaming'"
  stop_bare
  print_checkpoint
}

# upgrade_catch_up <LSN of the primary's checkpoint>: the deploy judges the result.
upgrade_catch_up() {
  (await_true "the replay" socket_says "$upgrade_work_dir" "pg_last_wal_replay_lsn() > '$1'") || true
  stop_bare
  print_checkpoint
}

# print_checkpoint: `<system identifier> <timeline> <LSN> <state>`.
print_checkpoint() {
  local label control
  control="$(LC_ALL=C pg_controldata "$data_dir")"
  for label in 'Database system identifier' "Latest checkpoint's TimeLineID" 'Latest checkpoint location' 'Database cluster state'; do
    [[ "$control" =~ "$label:"\ *([^$'\n']+) ]] || fail "pg_controldata does not tell '$label'"
    printf '%s ' "${BASH_REMATCH[1]}"
  done
}
