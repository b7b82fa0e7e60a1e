# shellcheck shell=bash
#
# A cluster that another has replaced by force stops once it reads the fence beside its archive (safety.md R50). The mark is
# that of a demotion, with the fence as a second line, so that all which respects a demotion respects a fence.

readonly lifted_fences_file="$cluster_dir/lifted_fences"
readonly fence_start_seconds=5
readonly fence_pattern='^([a-z0-9-]{1,100}) ([0-9a-f]{32}) ([0-9a-f]{64})$'

command_fence() {
  case "$1 $#" in
    'lift 1') lift_fence ;;
    'run 1') fail "name a program, as in: pgraft-node fence run pg_dump app" ;;
    'run '*) run_on_fenced_data "${@:2}" ;;
    *) fail "use: pgraft-node fence lift, or run <program> [arguments]" ;;
  esac
}

is_fenced() {
  grep -qs '^fence ' "$demoted_file"
}

# is_fence <directory of store.conf> <text>: whether it was made for that archive, with its key. The key is in no argument of
# a process, and a hash that is cut in half cannot be extended.
is_fence() {
  local path key proof
  [[ "$2" =~ $fence_pattern ]] || return 1
  path="$(store_option "$1" path)" key="$(store_option "$1" cipher-pass)"
  proof="$(printf '%s\n' fence "$key" "${path##*/}" "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}" | sha512sum)"
  [[ -n "$key" && "${proof:0:64}" == "${BASH_REMATCH[3]}" ]]
}

# heed_fence <seconds for the store>: marks the volume and stops PostgreSQL if there is a fence. False if the store has not
# told. Call it in a subshell: a failed write ends the process.
heed_fence() {
  local text status=0 target id
  has_s3_store && ! is_demoted || return 0
  text="$(beside_archive "$store_dir" "$1" repo-get --ignore-missing "$(archive_name).fenced" </dev/null 2>/dev/null | head -c 512)" ||
    status=$?
  ((status <= 1)) || return 1
  read -r target id _ <<<"$text"
  # the server may have got another archive or another part while the store answered
  is_fence "$store_dir" "$text" && ! is_following && ! is_demoted || return 0
  ! grep -qsxF "$id" "$lifted_fences_file" || return 0
  note "cluster $target has taken over by force, and has fenced this one; this server stops PostgreSQL, and keeps its data"
  durable_write "$demoted_file" "$target"$'\n'"fence $id"$'\n'
  stop_postgresql
}

# heed_fence_at_start: of the container only. A start of PostgreSQL may be part of a failover, and never waits for the store.
heed_fence_at_start() {
  (heed_fence "$fence_start_seconds") ||
    note "the backup store has not told whether this cluster is fenced, that is, whether another cluster has taken over and told this one to stop; the server starts, and keeps asking the store"
}

# lift_fence: a copy of that fence, from a slow answer or an old version of the file, stops this server no more.
lift_fence() {
  is_fenced || return 0
  durable_write "$lifted_fences_file" "$(cat "$lifted_fences_file" 2>/dev/null; sed -n 's/^fence //p' "$demoted_file")"$'\n'
  durable_remove "$demoted_file"
}

# run_on_fenced_data <program> [arguments]: PostgreSQL runs for as long as the program does: read-only, without pgraft, and
# on a socket that only the program is told of.
run_on_fenced_data() {
  local directory="$socket_dir/fenced" lock owned_options
  is_fenced || fail "this server is not fenced; connect to it as usual"
  make_private_directory "$directory"
  exec {lock}<"$directory"
  flock -n "$lock" || fail "another program reads this data; wait for its end"
  stop_postgresql
  rejoin_pending || ! has_data || prepare >&2
  { has_data && ! rejoin_pending; } || fail "the data of this server is missing or incomplete; run this command on another server of the cluster"
  set_owned_options
  ! has_in_place_tablespace || owned_options+=(-c allow_in_place_tablespaces=on)
  postgres -D "$data_dir" -c config_file="$configuration_dir/postgresql.conf" "${owned_options[@]}" \
    -c shared_preload_libraries="${PGRAFT_PRELOAD_LIBRARIES:-}" -c listen_addresses= -c unix_socket_directories="$directory" \
    </dev/null &>"$directory/log" {lock}<&- &
  postmaster_pid=$!
  trap stop_postmaster EXIT
  unlock_data
  # a former primary admits sessions before it has replayed all of its WAL (R48)
  until socket_says "$directory" "EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryRetrieveRetryInterval')"; do
    is_alive "$postmaster_pid" || fail "PostgreSQL has ended: $(one_line "$(tail -n 3 "$directory/log")")"
    tick 0.2
  done
  PGHOST="$directory" PGPORT="$postgres_port" PGUSER=postgres "$@"
}
