# shellcheck shell=bash
#
# Makes a cluster of a standby cluster (safety.md R46). Each server ends its recovery at the same place, without changing a
# page. One of them begins timeline 1, and the others take its pg_control and WAL, the seed. Every step can be repeated.
#
#   cluster/follow/promotion/target  `<position or -> <time or ->`; the main loop does not start PostgreSQL
#   cluster/follow/promotion/ended   where the recovery has ended
#   cluster/follow/promotion/join    the main loop leaves the standby cluster
#   cluster/seed                     on the server that has made it, also for a server that joins later

readonly promotion_dir="$follow_dir/promotion"
readonly seed_file="$cluster_dir/seed"

command_promotion() {
  local step="$1"
  shift
  [[ "$step" == @(hold|resume|find-drop|end|seed|join) ]] || fail "'$step' is nothing that promotion does; use hold, resume, find-drop, end, seed or join"
  if [[ "$step" == seed ]] && ! is_following && [[ -s "$seed_file" ]]; then
    cat "$seed_file"
    return
  fi
  is_following || fail "this server follows no archive"
  lock_promotion
  use_source
  "promotion_${step/-/_}" "$@"
}

is_promoting() {
  [[ -e "$promotion_dir/target" || -e "$promotion_dir/join" ]]
}

# lock_promotion: the step of a command that was killed may still run.
lock_promotion() {
  exec {promotion_lock}>>"$cluster_dir/promotion.lock"
  flock --wait 600 "$promotion_lock" || fail "an earlier step of the promotion has not ended in 10 minutes; see the log"
}

# abandon_promotion: for a server that is restored again.
abandon_promotion() {
  [[ -d "$promotion_dir" ]] || return 0
  lock_promotion
  remove_directory "$promotion_dir"
}

# The commits before the last restartpoint are not replayed again after a start, so only their limit is known.
readonly held_facts="SELECT pg_last_wal_replay_lsn(), extract(epoch FROM coalesce(pg_last_xact_replay_timestamp(), checkpoint_time + '1 s')),
  pg_last_xact_replay_timestamp() IS NOT NULL FROM pg_control_checkpoint()"

# promotion_hold: pauses the replay. Prints `<LSN>|<no commit is later than this>|<t if that is the time of the last one>`.
promotion_hold() {
  local_query 'SELECT pg_wal_replay_pause()' >/dev/null || fail "PostgreSQL does not answer"
  await_true "the replay to pause" socket_says "$socket_dir" "pg_get_wal_replay_pause_state() = 'paused'"
  local_query "$held_facts"
}

promotion_resume() {
  try_local_query 'SELECT pg_wal_replay_resume()' >/dev/null
}

# promotion_end <LSN or -> <seconds since 1970 or -> <whole|partial>: ends the recovery at the first of the two. Prints the
# timeline and the LSN at which it has, and the time of the last commit if it has replayed one.
promotion_end() {
  local limit time lsn
  [[ "$1 $2 $3" =~ ^(-|$lsn_pattern)\ (-|[0-9.]+)\ (whole|partial)$ ]] || fail "use: pgraft-node promotion end <LSN|-> <time|-> <whole|partial>"
  [[ ! -e "$promotion_dir/join" ]] || fail "this server has already begun the last step of the promotion"
  if [[ ! -e "$promotion_dir/ended" ]]; then
    ! { needs_copy || [[ -e "$follow_fault_file" ]]; } || fail "it has no data that could be promoted"
    if ! is_promoting; then
      [[ "$2" == - ]] || expect_not_past "$2"
      make_private_directory "$promotion_dir"
      durable_write "$promotion_dir/target" "$1 $2"$'\n'
    fi
    read -r limit time <"$promotion_dir/target"
    stop_postgresql
    lock_data
    end_recovery "$3"
  fi
  cat "$promotion_dir/ended"
}

# expect_not_past <seconds since 1970>: PostgreSQL would stop at the next commit, and keep those that it has.
expect_not_past() {
  local latest
  latest="$(promotion_hold)" || exit
  IFS='|' read -r _ latest _ <<<"$latest"
  awk -v latest="$latest" -v time="$1" 'BEGIN { exit latest > time }' ||
    fail "this server may have replayed commits after the time given with --to, and a replay cannot go back"
}

# end_recovery <whole|partial>: uses the `limit` and the `time` of promotion_end.
end_recovery() {
  local bytes obstacle='' is_exhausted=no fetched own timeline commit replayed_on checkpoint_on
  begin_fetching
  [[ "$limit" == - ]] || limit="$(lsn_number "$limit")"
  own="$(printf '%08X' $((16#$target_timeline + 1)))"
  rm -rf "${data_dir:?}/pg_replslot/"*
  replayed_on="$(control_value "Min recovery ending loc's timeline")" || exit
  checkpoint_on="$(control_value "Latest checkpoint's TimeLineID")" || exit
  if ((replayed_on == 16#$own || checkpoint_on == 16#$own)); then
    rm -f "$data_dir"/*.signal
    start_quietly
  else
    is_data_in_history || fail "it has replayed WAL that a failover of its source has abandoned"
    replay_within_limits "$1"
    if ! is_alive "$postmaster_pid" && is_target_missed; then # no later commit was read, so all of pg_wal precedes that time
      time=- is_exhausted=yes
      replay_within_limits "$1"
    fi
  fi
  await_quiet_start
  shut_down_restored
  read -r timeline lsn _ < <(grep . "$data_dir/pg_wal/$own.history" | tail -n 1)
  expect_no_page_changed "$own" "$lsn"
  commit="$(sed -nE 's/.*last completed transaction was at log time (.*)/\1/p' "$restore_dir/log" | tail -n 1)"
  durable_write "$promotion_dir/ended" "$timeline $lsn ${commit:+$(date --date "$commit" +%s.%6N)}"$'\n'
}

# replay_within_limits <whole|partial>: the WAL may raise max_prepared_transactions and use it, which ends PostgreSQL.
replay_within_limits() {
  local limits=none
  while [[ "$(limit_settings)" != "$limits" ]]; do
    limits="$(limit_settings)"
    replay_to_end "$1"
    ! is_alive "$postmaster_pid" || return 0
  done
}

# replay_to_end <whole|partial>: PostgreSQL replays all that it can get before it follows a request to promote.
replay_to_end() {
  local reached position wanted options=(-c recovery_target_timeline=$((16#$target_timeline)))
  reached="$(lsn_number "$(control_value 'Minimum recovery ending location')")"
  [[ "$limit" == - ]] || end_timelines_at $((limit > reached ? limit : reached))
  [[ "$time" == - ]] ||
    options+=(-c recovery_target_time="$(date --utc --date "@$time" '+%F %T.%6N+00')" -c recovery_target_action=promote)
  rm -f "$data_dir/pg_wal/$own".history "$restore_dir/listed"
  begin_spool
  start_in_recovery
  start_quietly "${options[@]}"
  has_all_wal && is_exhausted=yes
  while [[ "$is_exhausted" == no && "$(postmaster_status)" != ready ]] && is_alive "$postmaster_pid"; do
    obstacle='' position=-1 fetched=0
    read_wanted
    if ((position >= 0)) && { [[ -e "$restore_dir/listed" ]] || list_source stay; }; then fetch_window || true; fi
    if [[ -n "$obstacle" ]] && ((fetched == 0)) && is_starving; then
      [[ "$1" == partial ]] && break
      shut_down_restored
      fail "this server cannot replay the rest of the WAL of the source cluster: $obstacle"
    fi
    tick "${obstacle:+1}"
  done
  while [[ "$(postmaster_status)" != ready ]] && is_alive "$postmaster_pid"; do
    pg_ctl promote --pgdata "$data_dir" --no-wait --silent 2>/dev/null || true
    tick
  done
}

# has_all_wal: a server that has replayed up to the limit needs no store.
has_all_wal() {
  local file end
  [[ "$limit" != - ]] || return 1
  for file in "$data_dir/pg_wal/"????????"$(segment_at '' $((limit - 1)) "$bytes")"; do
    [[ -e "$file" ]] || continue
    find_end_in_history "${file: -24:8}"
    ((end < limit)) || return 0
  done
  return 1
}

# is_starving: PostgreSQL waits for WAL, and none is here.
is_starving() {
  local position=-1 wanted
  read_wanted
  ((position >= 0)) && ! compgen -G "$spool_dir/????????${wanted:8}" >/dev/null &&
    [[ "$(grep -oE 'restored log file "[0-9A-F]{24}"|waiting for WAL' "$restore_dir/log" | tail -n 1)" == waiting* ]]
}

# set_quiet_options: nothing may write, not even a vacuum against wraparound.
set_quiet_options() {
  write_configuration
  # prepared transactions need the source's limits, which the reset takes out of pg_control
  [[ ! -e "$promotion_dir/limits" ]] || cat "$promotion_dir/limits" >>"$configuration_dir/postgresql.conf"
  set_owned_options
  add_follower_options
  owned_options+=(-c config_file="$configuration_dir/postgresql.conf" -c hot_standby=off -c listen_addresses=
    -c unix_socket_directories="$restore_dir" -c synchronous_standby_names= -c wal_keep_size=1GB -c summarize_wal=off
    -c max_worker_processes=0 -c max_logical_replication_workers=0 -c autovacuum=off -c autovacuum_freeze_max_age=2000000000
    -c autovacuum_multixact_freeze_max_age=2000000000 -c allow_in_place_tablespaces=on -c log_min_messages=log -c lc_messages=C
    -c log_timezone=UTC -c ssl=off)
}

# start_quietly [options]
start_quietly() {
  local owned_options
  remove_stale_locks
  rm -f "$restore_dir/.s.PGSQL.$postgres_port"{,.lock}
  set_quiet_options
  postgres -D "$data_dir" "${owned_options[@]}" "$@" >"$restore_dir/log" 2>&1 </dev/null {promotion_lock}>&- &
  postmaster_pid=$!
}

await_quiet_start() {
  until [[ "$(postmaster_status)" == ready ]]; do
    is_alive "$postmaster_pid" || fail "PostgreSQL has ended: $(restore_error)"
    tick 0.01
  done
}

# expect_no_page_changed <own timeline> <LSN at which it begins>: the servers must have the same pages.
expect_no_page_changed() {
  local records checkpoint
  checkpoint="$(control_value 'Latest checkpoint location')"
  records="$(LC_ALL=C pg_waldump --path "$data_dir/pg_wal" --timeline $((16#$1)) --start "$2" 2>/dev/null)" || true # it ends with an error
  [[ "$(tail -n 1 <<<"$records")" =~ 'lsn: '($lsn_pattern) && "$(lsn_number "${BASH_REMATCH[1]}")" == "$(lsn_number "$checkpoint")" ]] ||
    fail "the WAL that this server wrote after its replay cannot be read, so it is not known whether its data is still the same as on the other servers"
  if grep -qvE '^rmgr: (XLOG|Standby) ' <<<"$records" || [[ "$records" == *blkref* ]]; then
    fail "this server has changed its data after its replay, so that data may differ from the data of the other servers"
  fi
}

# promotion_seed <planned|forced>: prints it as base64. After a forced promotion the source may still use the subscriptions.
promotion_seed() {
  local owned_options seed
  [[ -e "$promotion_dir/ended" ]] || fail "its recovery has not ended"
  if [[ ! -e "$promotion_dir/seeded" ]]; then
    lock_data
    remove_stale_locks
    [[ -e "$promotion_dir/global/pg_control" ]] || begin_first_timeline
    set_quiet_options
    new_data_dir="$data_dir" single_user postgres "${owned_options[@]}" -c shared_preload_libraries= -c shared_buffers=32MB \
      < <(promotion_statements "$1") 2>"$restore_dir/log" || fail "the SQL that detaches the data from the source cluster has failed: $(restore_error)"
    seed="$(tar --create --directory "$promotion_dir" global/pg_control --directory "$data_dir" pg_wal | gzip --fast | base64 --wrap 0)" ||
      fail_on_disk 'the pg_control and WAL of the new timeline could not be packed for the other servers'
    durable_write "$seed_file" "$seed"
    durable_write "$promotion_dir/seeded" $'yes\n'
  fi
  cat "$seed_file"
}

# begin_first_timeline: a new Raft group has no promotions. The reset leaves wal_level minimal in pg_control, which no standby
# follows, so PostgreSQL runs once. Its pg_control is kept, because all later changes have to be in the seed's WAL.
begin_first_timeline() {
  local bytes next
  [[ -e "$promotion_dir/limits" ]] || durable_write "$promotion_dir/limits" "$(limit_settings)"$'\n'
  [[ "$(control_value 'Database cluster state')" == 'shut down' ]] || run_once
  bytes="$(segment_size_of "$data_dir")"
  next="$(segment_at 00000001 $(($(lsn_number "$(control_value 'Latest checkpoint location')") + 2 * bytes)) "$bytes")"
  rm -f "$data_dir"/pg_wal/*.history
  pgraft-data first-timeline "$data_dir"
  pg_resetwal --next-wal-file "$next" --pgdata "$data_dir" >/dev/null ||
    fail "pg_resetwal could not start a new WAL for the promoted cluster; see its error in the line before"
  run_once
  make_private_directory "$promotion_dir/global"
  cp "$data_dir/global/pg_control" "$promotion_dir/global/pg_control.new"
  sync "$promotion_dir/global/pg_control.new"
  durable_rename "$promotion_dir/global/pg_control.new" "$promotion_dir/global/pg_control"
}

run_once() {
  start_quietly -c shared_buffers=32MB
  await_quiet_start
  shut_down_restored
}

promotion_statements() {
  new_replication_password
  printf '%s;\n' "$drop_archive_records" "$change_architecture" \
    "DO \$\$ BEGIN IF to_regclass('pg_catalog.pgraft_known_slots') IS NOT NULL THEN $record_lost_slots DELETE FROM pgraft_known_slots; END IF; END \$\$"
  [[ "$1" == planned ]] || printf '%s;\n' "$disable_subscriptions"
}
