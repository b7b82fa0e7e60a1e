# shellcheck shell=bash
#
# Restores a backup in a temporary container, either as a new cluster's first data (initialize.sh) or as a rehearsal.

# command_restore: reads the settings of read_store and these from standard input (docs/internals/interfaces.md has the output):
#   to        latest, `time <time>`, `name <restore point>` or `backup <name>`
#   check     yes: the data is verified and discarded
#   beside    yes: the data is for a copy beside the original cluster, and no server takes it before command_finish_copy
#   partial   yes: a replay that stops short is accepted
#   archived  the time of a commit that the primary has archived, in milliseconds since the epoch
command_restore() {
  local store certificate line info to='' check=no beside=no partial=no archived=0
  local -a others
  read_store
  expect_known to check beside partial archived
  for line in "${others[@]}"; do
    case "$line" in
      to=*) to="${line#*=}" ;;
      check=yes) check=yes ;;
      beside=yes) beside=yes ;;
      partial=yes) partial=yes ;;
      archived=*) archived="${line#*=}" ;;
    esac
  done
  [[ "$to" =~ ^(latest|(time|name|backup)\ .+)$ ]] || fail "'$to' is no moment to restore to"
  [[ "$archived" =~ ^[0-9]+$ ]] || fail "'$archived' is no time; give milliseconds since 1970"
  ! has_data || fail "there is data in $data_dir already; restore into an empty volume"
  [[ ! -s "$request_file" ]] || fail "this server is getting its data already; deploy again"
  make_private_directory "$version_dir" "$restore_dir/store"
  if [[ "$beside" == yes ]]; then
    make_private_directory "$cluster_dir"
    durable_write "$unfinished_copy_file" $'yes\n'
  fi
  write_store "$restore_dir/store/store.conf" "$restore_dir/certificate"
  expect_store "$restore_dir/store"
  info="$(archive_info --config-include-path="$restore_dir/store")"
  remove_unused_data "$restored_dir"
  recover_target
  printf 'last_commit=%s\ninvalid=%s\n' "$(last_commit)" "$(invalid_databases)"
  [[ "$check" == no ]] || check_restored
  detach_from_origin
  give_up_slots
  stop_restored
  printf 'size=%s\n' "$(du -sb "$new_data_dir" | cut -f 1)"
  if [[ "$check" == yes ]]; then
    pg_checksums --check --pgdata "$new_data_dir" >&2 || fail "the restored data has damaged pages; see the lines before"
    printf 'checked=yes\n'
    return
  fi
  initdb --sync-only --pgdata "$new_data_dir" >/dev/null || fail "fsync of the restored data failed; look at the volume's disk"
  move_unused_data "$new_data_dir" "$restored_dir"
}

# command_list_archive: like command_backups, but for the store on standard input, so it needs no cluster.
command_list_archive() {
  open_given_store
  expect_store "$restore_dir/store"
  archive_info --config-include-path="$restore_dir/store"
}

# command_serve_restored: runs PostgreSQL on the data that command_restore has left in the volume, until standard input
# ends. So the container does not outlive a command that is killed. Each line of the input is a value of
# max_locks_per_transaction, with which PostgreSQL starts again.
command_serve_restored() {
  local to=latest locks
  new_data_dir="$restored_dir"
  make_private_directory "$restore_dir"
  start_restored || fail "PostgreSQL does not start on the restored data: $(restore_error)"
  printf 'container=%s\n' "$HOSTNAME"
  while read -r locks; do
    shut_down_restored
    start_restored -c max_locks_per_transaction="$locks" ||
      fail "PostgreSQL does not start with max_locks_per_transaction = $locks, which the dump needs: $(restore_error)"
    printf 'container=%s\n' "$HOSTNAME"
  done
}

# command_finish_copy <new-passwords|keep-passwords>: beside command_serve_restored, once the logins and jobs of a copy are
# changed. Gives the data the access rules on standard input, which may be empty, and releases it for initialize.
command_finish_copy() {
  local text
  [[ "$1" == @(new|keep)-passwords ]] || fail "'$1' is nothing that finish-copy does; use new-passwords or keep-passwords"
  [[ -e "$unfinished_copy_file" && -d "$restored_dir" ]] || fail "there is no unfinished copy in $version_dir; restore it first"
  text="$(cat)"
  [[ -z "$text" ]] || text="$(access_input <<<"$text")"
  pg_ctl stop --silent --mode fast --timeout 600 --pgdata "$restored_dir" || fail "PostgreSQL did not shut down: $(restore_error)"
  rm -f "$restored_dir/postmaster.opts" "$restored_dir/${access_copy_file##*/}"
  [[ -z "$text" ]] || durable_write "$restored_dir/${access_copy_file##*/}" "$(cksum <<<"$text")"$'\n'"$text"$'\n'
  initdb --sync-only --pgdata "$restored_dir" >/dev/null || fail "fsync of the restored data failed; look at the volume's disk"
  [[ "$1" == new-passwords ]] || durable_write "$keep_passwords_file" $'yes\n'
  durable_remove "$unfinished_copy_file"
}

# is_target_missed: the archive ended before the recovery target.
is_target_missed() {
  grep -q 'recovery ended before configured recovery target was reached' "$restore_dir/log"
}

# fetch_backup <to> [options]: false if it fails. The timeline is start_restored's choice, so pgBackRest need not check it.
fetch_backup() {
  local -a target=()
  case "$1" in
    latest) target=(--type=default) ;;
    'time '*) target=(--type=time --target="${1#* }" --target-action=promote) ;;
    'name '*) target=(--type=name --target="$(conf_escaped "${1#* }")" --target-action=promote) ;;
    'lsn '*) target=(--type=lsn --target="${1#* }" --target-exclusive --target-action=promote) ;;
    'backup '*) target=(--type=immediate --target-action=promote) ;;
  esac
  [[ "$1" == 'backup '* ]] || target+=(--target-timeline=current)
  remove_unused_data "$new_data_dir"
  # At log level detail, pgBackRest prints its progress after each file.
  at_copy_rate pgbackrest --stanza=pgraft --config-include-path="$restore_dir/store" --pg1-path="$new_data_dir" --process-max="$(clamp "$(nproc)" 2 8)" --log-level-console=detail "${target[@]}" "${@:2}" restore \
    2>&1 </dev/null | tee "$restore_dir/output" | print_progress
}

# conf_escaped <text>: pgBackRest puts the target between quotes in postgresql.auto.conf without escaping it.
conf_escaped() {
  local text="${1//\\/\\\\}"
  printf '%s' "${text//\'/\'\'}"
}

# print_progress: adds up pgBackRest's lines, such as `restore file base/5/1259 (1.5MB, 12.34%)`. Prints once a percent.
print_progress() {
  local line shown='' bytes=0 file='restore file .*[( ]([0-9]+)(\.([0-9]))?([KMGT]?B), ([0-9]+)(\.[0-9]+)?%\)'
  local -A powers=([B]=0 [KB]=1 [MB]=2 [GB]=3 [TB]=4)
  while IFS= read -r line; do
    [[ "$line" =~ $file ]] || continue
    bytes=$((bytes + (BASH_REMATCH[1] * 10 + ${BASH_REMATCH[3]:-0}) * 1024 ** ${powers[${BASH_REMATCH[4]}]} / 10))
    if [[ "${BASH_REMATCH[5]}" != "$shown" ]]; then
      shown="${BASH_REMATCH[5]}"
      printf 'copied_bytes=%s\ncopied=%s\n' "$bytes" "$shown"
    fi
  done
}

# start_restored [options]: waits until PostgreSQL accepts writes. False if it exits first. It has no background
# workers, which would run subscriptions and the jobs of extensions.
start_restored() {
  local segment shown='' options=(-c hba_file="$restore_dir/pg_hba.conf" -c unix_socket_directories="$restore_dir" -c listen_addresses= -c port="$postgres_port" -c hot_standby=off
    -c archive_mode=off -c fsync=off -c autovacuum=off -c jit=off -c max_worker_processes=0 -c max_logical_replication_workers=0 -c synchronous_standby_names= -c ssl=off
    -c shared_preload_libraries="${PGRAFT_PRELOAD_LIBRARIES:-}" -c logging_collector=off -c log_destination=stderr -c log_min_messages=log
    -c timezone=UTC -c lc_messages=C -c restore_command="$(replay_command)")
  [[ ! -e "$replay_dir/$target_timeline.history" ]] || options+=(-c recovery_target_timeline=$((16#$target_timeline)))
  [[ "$to" != 'time '* ]] || options+=(-c wal_keep_size="$kept_for_drop")
  printf 'local all postgres peer\n' >"$restore_dir/pg_hba.conf"
  start_fetching_ahead
  postgres -D "$new_data_dir" "${options[@]}" "$@" >>"$restore_dir/log" 2>&1 </dev/null &
  postmaster_pid=$!
  until pg_isready --quiet --host "$restore_dir"; do
    if ! is_alive "$postmaster_pid"; then
      stop_fetching_ahead
      return 1
    fi
    segment="$(replaying_in "$new_data_dir")"
    if [[ "$segment" != "$shown" ]]; then
      shown="$segment"
      printf 'replaying=%s\n' "$segment"
    fi
    tick 0.2
  done
  stop_fetching_ahead
}

restore_error() {
  tail -n 20 "$restore_dir/log" >&2
  sed -nE 's/.*(FATAL|PANIC): +//p' "$restore_dir/log" | tail -n 1
}

restored_query() {
  PGOPTIONS="$superuser_options" psql -XAtq --set ON_ERROR_STOP=1 --host "$restore_dir" --username postgres --dbname postgres --command "$1" </dev/null
}

readonly disable_subscriptions='UPDATE pg_subscription SET subenabled = false'
readonly drop_archive_records='DROP TABLE IF EXISTS pgraft_archive_gaps, pgraft_archive_faults, pgraft_archives, pgraft_damaged_wal, pgraft_verified_files'
readonly record_lost_slots="INSERT INTO pgraft_lost_slots SELECT slot_name, database, 'restored' FROM pgraft_known_slots ON CONFLICT DO NOTHING;"

# detach_from_origin: the original cluster may still run, and keeps its subscriptions and its archive.
detach_from_origin() {
  restored_query "$disable_subscriptions; $drop_archive_records; $change_architecture" ||
    fail "the SQL that detaches the restored data from the original cluster has failed; see the lines before"
}

# give_up_slots: prints the logical slots that the data knows, since no backup has them. They are recorded as lost (R35),
# but not in a copy beside the original cluster, where their consumers stay.
give_up_slots() {
  local known record="$record_lost_slots"
  known="$(restored_query "SELECT to_regclass('pg_catalog.pgraft_known_slots')")" ||
    fail "the restored data cannot be read; see the lines before"
  [[ -n "$known" ]] || return 0
  [[ "$beside" == no ]] || record=''
  restored_query "$record WITH gone AS (DELETE FROM pgraft_known_slots RETURNING *)
    SELECT 'slots=' || coalesce(string_agg(format('%s (%s)', slot_name, database), ', ' ORDER BY slot_name), '') FROM gone" ||
    fail "the list of logical slots in the restored data could not be updated; see the lines before"
}

# check_restored: every table and index is read.
check_restored() {
  PGOPTIONS="$superuser_options" pg_amcheck --all --install-missing --host "$restore_dir" --username postgres >&2 </dev/null ||
    fail "the restored data is damaged; see the lines before"
}

shut_down_restored() {
  kill -INT "$postmaster_pid"
  wait "$postmaster_pid" || fail "PostgreSQL did not shut down cleanly: $(restore_error)"
}

stop_restored() {
  shut_down_restored
  rm -f "$new_data_dir"/pgraft.* "$new_data_dir"/*.signal "$new_data_dir/postmaster.opts" "$new_data_dir"/pg_wal/*.history
  # Go back to timeline 1, as after initdb: the new cluster's promotion history is empty.
  pgraft-data first-timeline "$new_data_dir"
  pg_resetwal --wal-segsize "$(new_segment_size)" --pgdata "$new_data_dir" >/dev/null ||
    fail "pg_resetwal could not start a new WAL for the restored data; see its error in the line before"
}
