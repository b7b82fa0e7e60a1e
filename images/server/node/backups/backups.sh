# shellcheck shell=bash
#
# Scheduled and manual backups with pgBackRest. Every server has the settings of the backup store, but only the primary
# takes backups, when backup-schedule.sh says so. pgraft-archive archives the WAL.

# command_backup_settings: reads settings from standard input; empty input turns backups off. Besides those of
# read_store there are `schedule` (comma-separated UTC times of day, or never) and perhaps `waiting` (the most unarchived
# WAL to keep, in MiB).
command_backup_settings() {
  local store certificate before
  local -a others
  read_store
  expect_known schedule waiting
  make_private_directory "$cluster_dir" "$store_dir"
  # every archive has its own key
  if has_store && [[ "$store" != *"$(grep '^repo1-cipher-pass=' "$store_file")"$'\n'* ]]; then
    leave_archive "$(sed -n 's|^repo1-path=.*/||p' <<<"$store")"
  fi
  if [[ -z "$store" ]]; then
    durable_remove "$store_file"
    durable_remove "$store_certificate_file"
    return
  fi
  before="$(way_to_store)"
  if [[ -z "$before" || "$store" != *"$(read_store_key)"$'\n'* ]]; then
    durable_write "$new_archive_file" "$(sed -n 's|^repo1-path=.*/||p' <<<"$store")"
  fi
  write_store "$store_file" "$store_certificate_file"
  durable_write "$backup_plan_file" "$(printf '%s\n' "${others[@]}")"$'\n'
  if [[ "$before" != "$(way_to_store)" ]] && is_primary; then
    open_archive
  fi
}

# way_to_store: prints the settings without the retention, whose change must not need the store to be up.
way_to_store() {
  grep -v '^repo1-retention-' "$store_file" 2>/dev/null || true
}

# leave_archive <the next one, if any>: archives the current segment, so that a closed archive has every commit, and drops
# what is cached about it. Gives up after 15 s, because a broken store must not prevent the change.
leave_archive() {
  if is_primary; then
    PGOPTIONS="$superuser_options" timeout 20 pgbackrest --stanza=pgraft --archive-timeout=15 check </dev/null >&2 || true
  fi
  if [[ -n "$1" ]]; then command_end_archive "replaced $1"; else command_end_archive off; fi
  rm -f "$backups_file" "$backup_failure_file" "$recovery_problem_file" "$archive_spool_dir"/*.ok
}

# read_store: sorts the lines of standard input into the caller's variables `store` (pgBackRest's `repo1-…` options),
# `certificate` (the store's CA certificate in base64) and `others`.
read_store() {
  local line
  store='' certificate='' others=()
  while IFS= read -r line || [[ -n "$line" ]]; do
    [[ "$line" != *[[:cntrl:]]* ]] || fail "a line of the backup settings has a control character; deploy again"
    [[ "$line" == *=?* ]] || fail "'$line' is no backup setting; give name=value"
    case "$line" in
      repo1-*) store+="$line"$'\n' ;;
      metadata_service=*) store+="#$line"$'\n' ;; # for pgraft-pgbackrest
      certificate=*) certificate="${line#*=}" ;;
      *) others+=("$line") ;;
    esac
  done
}

# expect_known <names...>: fails if the caller's `others` has a setting of another name.
expect_known() {
  local line
  for line in "${others[@]}"; do
    [[ " $* " == *" ${line%%=*} "* ]] || fail "'${line%%=*}' is no backup setting; give repo1-…, certificate or one of: $*"
  done
}

# write_store <file> <certificate file>: writes the result of read_store as a pgBackRest configuration.
write_store() {
  if [[ -n "$certificate" ]]; then
    durable_write "$2" "$(base64 -d <<<"$certificate")"$'\n'
    store+="repo1-storage-ca-file=$2"$'\n'
  fi
  durable_write "$1" "[global]"$'\n'"$store"
  [[ -n "$certificate" ]] || durable_remove "$2"
}

# command_try_backups: writes, lists and removes a file in the store. A deploy runs this in a temporary container before
# it changes any server.
command_try_backups() {
  local store certificate output probe
  local -a others
  read_store
  expect_known schedule waiting
  make_private_directory "$restore_dir/store"
  write_store "$restore_dir/store/store.conf" "$restore_dir/certificate"
  expect_store "$restore_dir/store"
  probe="trial-$(new_incarnation)"
  output="$(
    {
      pgbackrest --config-include-path="$restore_dir/store" repo-put "$probe" <<<"$probe" &&
        pgbackrest --config-include-path="$restore_dir/store" repo-ls --filter="$probe" &&
        pgbackrest --config-include-path="$restore_dir/store" repo-rm "$probe"
    } 2>&1 </dev/null
  )" || fail "the backup store cannot be used: $(store_problem "$output")"
  [[ "$output" == *"$probe"* ]] || fail "a test file was written to the backup store, but the store did not list that file afterwards; check the store"
}

is_primary() {
  [[ "$(try_local_query "SELECT role = 'primary' AND writable FROM pgraft_get_cluster_status()")" == t ]]
}

expect_backup_server() {
  has_store || fail_as no-backups "this server has no backup settings; set backup, then deploy"
  is_primary || fail "this server is not the primary, or does not accept writes, so it cannot work on the backups; \
try again when npm run status shows a primary"
}

# open_archive: creates the stanza of a new archive, and fails if another one is missing. Creating it needs the lock that
# pgBackRest holds while it archives WAL, hence the retries.
open_archive() {
  local output tries
  create_records
  if ! may_begin_archive; then
    refresh_archive || exit
    return
  fi
  for ((tries = 0; tries < 40; tries++)); do
    output="$(store_command --output=json info 2>/dev/null || true)"
    if is_archive_open <<<"$output" 2>/dev/null; then
      return
    fi
    if output="$(store_command stanza-create 2>&1)"; then
      return
    fi
    [[ "$output" == *'unable to acquire lock'* ]] || break
    tick 0.5
  done
  fail_backup "the backup store cannot be used: $(store_problem "$output")" "$output"
}

# fail_backup <message> <output of pgBackRest>
fail_backup() {
  [[ "$2" != *'unable to acquire lock'* ]] || fail_as backup-running "$1"
  fail "$1"
}

store_command() {
  PGOPTIONS="$superuser_options" pgbackrest --stanza=pgraft "$@" </dev/null
}

# store_problem <output of pgBackRest>: its first error in one line, without the time.
store_problem() {
  local output problem
  if [[ "$1" == *'unable to acquire lock'* ]]; then
    printf 'another one is being made; wait until the running backup has ended'
    return
  fi
  ! s3_problem "$1" || return 0
  if [[ "$1" == *CryptoError* || "$1" == *'unable to load info file'*FormatError* ]]; then
    printf 'the archive cannot be decrypted; put back the backups.json that has its key'
    [[ ! "$1" =~ (archive|backup)\.info ]] || printf '. If your backups.json already has the right key, %s and its copy are damaged' "${BASH_REMATCH[0]}"
    return
  fi
  output="$(grep -v ' INFO: ' <<<"$1" || true)"
  problem="$(grep -m 1 -A 2 'ERROR: ' <<<"$output" || tail -n 3 <<<"$output")"
  one_line "${problem#*ERROR: }" | sed -E 's/^\[[0-9]+\]: //; s/ +/ /g'
}

# command_backups: prints pgBackRest's `info` as JSON.
command_backups() {
  has_store || fail_as no-backups "this server has no backup settings; set backup, then deploy"
  archive_info
}

# Begins the only failure that ends without a new backup.
readonly unreadable_store='the backups cannot be read'

# archive_info [options]: prints pgBackRest's `info` as JSON. That command exits with 0 even if it cannot read the archive.
# shellcheck disable=SC2120 # restore.sh passes options
archive_info() {
  local info error
  info="$(store_command "$@" --output=json info)" || fail "$unreadable_store: $(store_problem "$info")"
  # With a wrong key, pgBackRest may quote control characters without escaping them.
  error="$(archive_error <<<"$info" 2>/dev/null)" || error="pgBackRest's answer is no JSON: ${info:0:2000}"
  [[ -z "$error" ]] || fail "$unreadable_store: $(store_problem "${error//[$'\r\n']/ }")"
  printf '%s\n' "$info"
}

# command_backup [full [spread]]: takes a backup now. This server must be the primary.
command_backup() {
  local kind="${1:-incr}" pace="${2:-fast}"
  [[ "$kind" == incr || "$kind" == full ]] || fail "'$kind' is no kind of backup; say full, or nothing"
  [[ "$pace" == fast || "$pace" == spread ]] || fail "'$pace' is no kind of checkpoint; say spread, or nothing"
  expect_backup_server
  take_backup "$kind" "$pace"
}

readonly status_clock_error=106 # of pgBackRest

# take_backup <kind> <fast|spread>: runs at the lowest CPU priority. The initial checkpoint is either immediate or
# spread over minutes, which sessions do not notice.
take_backup() {
  local output status=0 kind="$1" start=--start-fast
  [[ "$2" == fast ]] || start=--no-start-fast
  open_archive
  ! needs_full_backup || kind=full
  checkpoint_after_promotion
  output="$(rest_return && run_backup --type="$kind" "$start")" || status=$?
  # A bucket with versions may go on listing a full backup that was interrupted and removed. pgBackRest then takes that
  # one for the newest, and refuses every incremental backup of the one before as if the clock had been set back.
  if ((status == status_clock_error)) && [[ "$kind" != full ]]; then
    take_backup full "$2"
    return
  fi
  ((status == 0)) || fail_backup "the backup failed: $(backup_problem "$status" "$output")" "$output"
  rm -f "$backup_failure_file"
  refresh_archive || return
  keep_recovery_files
}

# rest_return: until this shell and its children end. A return to the preferred primary would abort the backup.
rest_return() {
  local lock
  { exec {lock}>>"$operation_file" && flock --shared "$lock"; } 2>/dev/null || true
}

# backup_problem <exit status> <output of pgBackRest>
backup_problem() {
  if (($1 > 128)); then
    printf 'pgBackRest was ended by SIG%s, as when the container runs out of memory; earlier backups are not affected' "$(kill -l "$1")"
  else
    store_problem "$2"
  fi
}

# checkpoint_after_promotion: pgBackRest refuses a server whose pg_control names an older timeline, as it does until the
# first checkpoint after a promotion has ended.
checkpoint_after_promotion() {
  local behind="SELECT timeline_id <> ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int FROM pg_control_checkpoint()"
  if [[ "$(local_query "$behind")" != f ]]; then # also without an answer: a needless checkpoint only takes time
    local_query 'SET statement_timeout = 0; CHECKPOINT' >/dev/null || fail "the backup failed: no checkpoint could be made; see the log"
  fi
}

# cache_backups: caches the list of backups, because the status must not wait for a remote store. If the store cannot be
# read, the last list stays and the reason is recorded.
cache_backups() {
  local info
  info="$(step_failure_file="$backup_failure_file" archive_info 2>/dev/null)" || return 1
  printf '%s\n' "$info" >"$backups_file.$BASHPID" && mv -fT "$backups_file.$BASHPID" "$backups_file"
}
