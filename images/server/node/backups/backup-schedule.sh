# shellcheck shell=bash
#
# When the primary takes backups (backups.sh) and checks the archive (archive-check.sh, archive-verify.sh).
# Times are in milliseconds.

readonly primary_poll=60000 standby_poll=600000
readonly retry_after=300000 # the store may be down
readonly longest_verify_pause=3600000

# schedule_backups: a child of the entry point. Standbys refresh the list of backups too, less often, so that they can
# report it right after a promotion.
schedule_backups() {
  local state was='' next_poll=0 next_listing=0 next_backup=0 next_verify=0 verify_pause=0 work='' verifier=''
  trap - ERR EXIT
  trap 'kill $work $verifier 2>/dev/null; exit' TERM
  open_idle_pipe
  while true; do
    tick 15
    has_store || continue
    state=standby
    ! is_primary || state="primary $(archive_name) $(read_line "$archiving_file")"
    clock
    if [[ ! -e "$backups_file" || ("$state" != standby && "$state" != "$was") ]]; then
      next_poll=0 next_listing=0 # a new archive needs its first backup soon, and a new primary may lack WAL
    elif [[ "$state" == standby && "$was" == primary* ]]; then
      next_poll=$((now + standby_poll)) # a primary that was too busy to answer keeps its failure
    fi
    was="$state"
    ((now >= next_poll)) || continue
    if [[ "$state" != standby ]]; then
      tend_archive
    elif cache_backups; then
      next_poll=$((now + standby_poll))
      # a standby must not bring an old failure into its next promotion
      rm -f "$backup_failure_file" "$recovery_problem_file"
    fi
  done
}

# tend_archive: one poll of the primary. While the archive is unreadable or missing, each tick has one.
tend_archive() {
  local due
  if ! refresh_archive 2>/dev/null; then
    next_listing=0
    return
  fi
  next_poll=$((now + primary_poll))
  check_recovery_rights || true
  # A manual backup in progress counts as the scheduled one.
  ! is_backup_running <"$backups_file" || return 0
  # If there was no primary when the settings arrived, the archive is not open yet and takes no WAL.
  if has_no_backup <"$backups_file"; then
    (open_archive) || true
  fi
  keep_recovery_files
  list_if_due
  due="$(due_backup 2>/dev/null)" || return 0
  if [[ -n "$due" ]]; then
    ((now < next_backup)) || take_due_backup "${due% *}" "${due#* }"
    return
  fi
  if grep -qs "^$unreadable_store" "$backup_failure_file"; then
    rm -f "$backup_failure_file"
  fi
  verify_if_due
}

# list_if_due: a large archive is listed less often, so that this takes a thirtieth of the time at most.
list_if_due() {
  clock
  local began="$now"
  ((now >= next_listing)) && is_archiving || return 0
  find_holes || true
  clock
  next_listing=$((now + 30 * (now - began)))
}

# take_due_backup <kind> <fast|spread>: runs the backup in the background, so that traps still run.
take_due_backup() {
  note "makes a backup ($1)"
  (step_failure_file="$backup_failure_file" take_backup "$@") &
  work=$!
  if wait "$work"; then
    note "the backup is made"
  else
    clock
    next_backup=$((now + retry_after))
  fi
  work=''
}

# verify_if_due: it may take hours, so backups do not wait for it. Each attempt lists the archive, so one that keeps
# failing is repeated less often.
verify_if_due() {
  local due
  [[ -z "$verifier" ]] || ! is_alive "$verifier" || return 0
  verifier=''
  ((now >= next_verify)) && is_archiving || return 0
  due="$(due_verify 2>/dev/null)" || return 0
  if [[ "$due" != t ]]; then
    verify_pause=0
    forget_unverified # another primary may have finished the pass that failed here
    return
  fi
  verify_pause="$(clamp $((2 * verify_pause)) "$retry_after" "$longest_verify_pause")"
  next_verify=$((now + verify_pause))
  note "verifies the archive"
  verify_on_schedule &
  verifier=$!
}

# verify_on_schedule: a pass that ends with the primary's role tells nothing about the backups. It is still due, so the
# next primary goes on with it. That may be this server again within seconds, which must then not be unhealthy.
verify_on_schedule() {
  local problem
  if problem="$(verify_archive due 2>&1)"; then
    note "the verification of the archive has ended; npm run status tells whether it has found damage"
  else
    problem="$(unverified_sentence "$problem")"
    note "$problem"
    ! is_primary || printf '%s\n' "$problem" >"$backup_failure_file"
  fi
}

# schedule_query <statement>: prints nothing if the schedule is never.
schedule_query() {
  local schedule
  schedule="$(sed -n 's/^schedule=//p' "$backup_plan_file")"
  [[ "$schedule" != never ]] || return 0
  create_records
  record_query "$1" --set "file=$backups_file" --set "schedule=$schedule"
}

readonly last_planned="(
  SELECT max(day + moment::time) FROM regexp_split_to_table(:'schedule', ',') moment, (VALUES (current_date), (current_date - 1)) days (day)
   WHERE day + moment::time <= now())"

# due_backup: prints the arguments for take_backup, or nothing. A backup is due at each scheduled time, or as soon
# afterwards as there is a primary. One a week is full. The first backup and the one after a gap or a fault are fast,
# because no later point in time can be restored without them. A store that spoils each backup gets three full ones an hour.
due_backup() {
  schedule_query "
    WITH made AS ($listed_backups), faults AS (
      SELECT * FROM pgraft_archive_faults WHERE archive = :'archive'
    ), state AS (
      SELECT max(started) AS newest, max(started) FILTER (WHERE type = 'full') AS newest_full,
             max(started) IS NULL OR max(started) < (SELECT max(until) FROM pgraft_archive_gaps)
               OR EXISTS (SELECT FROM faults WHERE NOT superseded)
              AND count(*) FILTER (WHERE started > now() - interval '1 hour' AND label IN (SELECT backup FROM faults) AND type = 'full') < 3 AS is_urgent
        FROM made
    )
    SELECT CASE WHEN newest_full > now() - interval '7 days' AND NOT EXISTS (SELECT FROM faults WHERE NOT superseded AND $spoils_later_backups) THEN 'incr' ELSE 'full' END
        || CASE WHEN is_urgent THEN ' fast' ELSE ' spread' END
      FROM state WHERE is_urgent OR newest < $last_planned"
}

# due_verify: prints t after each scheduled backup. Also after a failed rehearsal, which does not tell which other
# backups share its fault. verify_archive decides how much to read.
due_verify() {
  schedule_query "
    SELECT verified IS NULL OR greatest(verified, new_verified) < $last_planned
        OR verified < (SELECT max(found) FROM pgraft_archive_faults WHERE archive = name AND kind = 'rehearsal')
      FROM pgraft_archives WHERE name = :'archive' AND newest_backup IS NOT NULL"
}
