# shellcheck shell=bash
#
# The steps of an upgrade (upgrade-session.sh) that prepare and stop a server, and archive its last WAL. upgrade-server.sh
# and upgrade-convert.sh have the others.

# upgrade_prepare <primary|standby> <Raft key> <formation token> <initial cluster>: while PostgreSQL serves.
upgrade_prepare() {
  make_private_directory "${upgrade_dir%/*}" "$upgrade_dir"
  durable_write "$upgrade_dir/raft.key" "$2"$'\n'
  durable_write "$upgrade_dir/formation.token" "$3"$'\n'
  durable_write "$upgrade_dir/initial_cluster" "$4"$'\n'
  [[ "$1" == primary ]] || return 0
  make_empty_cluster
  check_running_server
}

# upgrade_answer: shows that the session is still there.
upgrade_answer() {
  :
}

# upgrade_mark <ids, the primary's first>
upgrade_mark() {
  [[ "$(current_phase)" == running && ! -e "$rejoin_file" ]] || fail "PostgreSQL does not run, or its data is not complete"
  durable_write "$upgrade_mark_file" "$*"$'\n'
}

readonly quiet_mark='# until the upgrade ends'

# upgrade_quiet: on the primary. pg_upgrade refuses a logical slot whose database has a commit that is not confirmed.
upgrade_quiet() {
  printf '%s\n' "default_transaction_read_only = on $quiet_mark" "autovacuum = off $quiet_mark" >>"$configuration_dir/postgresql.conf"
  local since="$EPOCHREALTIME"
  signal_postmaster HUP
  await_true "the reload" socket_says "$socket_dir" "pg_conf_load_time() >= to_timestamp($since)"
}

# allow_writes: for a server that has not stopped. A start makes the file again.
allow_writes() {
  grep -qs "$quiet_mark" "$configuration_dir/postgresql.conf" || return 0
  sed -i "/$quiet_mark/d" "$configuration_dir/postgresql.conf"
  signal_postmaster HUP
}

# upgrade_stop: does not wait. The standbys stop first, so that none is promoted, and the primary before its lease ends.
upgrade_stop() {
  signal_postmaster INT
}

# await_stop <state>: until the main loop has left PostgreSQL stopped, with that state in pg_control.
await_stop() {
  local state
  await_true "PostgreSQL to stop" is_stopped_for_upgrade
  lock_data
  state="$(control_value 'Database cluster state')"
  [[ "$state" == "$1" ]] || fail "PostgreSQL has stopped, but pg_control has the state '$state', and the upgrade needs '$1'"
}

is_stopped_for_upgrade() {
  [[ "$(<"$phase_file")" == *$'\nupgrading' ]]
}

# await_true <what> <command...>: for 20 s.
await_true() {
  clock
  local until=$((now + 20000))
  until "${@:2}"; do
    clock
    ((now < until)) || fail "waited 20 s for $1"
    tick 0.02
  done
}

# upgrade_archive: on the primary, once every server has all of its WAL. The commit deletes that.
upgrade_archive() {
  local file name
  has_store || return 0
  for file in "$data_dir/pg_wal/archive_status/"*.ready; do
    name="${file##*/}" name="${name%.ready}"
    [[ -e "$file" && "$name" != *.partial ]] || continue
    clock
    push_last_wal "$name" $((now + last_wal_ms)) ||
      fail "the WAL file $name could not be written to the backup store"
  done
}
