# shellcheck shell=bash
#
# The conditions under which the heartbeat calls its URL (heartbeat.sh). Each is an alert of monitoring/alerts.yml.
# lib/constants.sh has their limits, and in `heartbeat_patience` the seconds for which each fault is tolerated. What cannot be
# measured counts as a fault.
#
# A fault is tolerated only by a server that has seen the condition hold, and only for the alert's time from then on. So a
# restart forgives nothing. The standbys watch too, so that a new primary knows for how long the former one has been gone.

declare -gA last_held=() # by alert and subject, in the milliseconds of `clock`
declare -gA last_fault=() # by alert and subject: what had lasted too long when it was last judged

# judge <alert> <subject> <1 if the condition holds, else 0> <the fault>: adds to the caller's `faults` what has lasted too long.
judge() {
  local key="$1.$2" since
  since="${last_held[$key]:-}"
  unset "last_fault[$key]"
  if (($3)); then
    last_held[$key]="$now"
  elif [[ -z "$since" ]] || ((now - since >= heartbeat_patience[$1] * 1000)); then
    faults+=("$4") last_fault[$key]="$4"
  fi
}

# recall_faults <name>: a server that is silent for a round keeps its faults, or one that crashes often would hide them.
recall_faults() {
  local key
  for key in "${!last_fault[@]}"; do
    [[ "$key" != *".$1" || "$key" == PgraftServerDown.* ]] || faults+=("${last_fault[$key]}")
  done
}

# judge_cluster: sets the caller's `calling` to the name of the server that makes the calls, if there is one, and adds to
# its `faults`.
judge_cluster() {
  local declared voters poolers schedule name container value is_voter
  local -a names=()
  local -A containers=() votes=() metrics=()
  if ! declared="$(record_of declaration | declared_servers 2>/dev/null)"; then
    faults+=('the record of the declared servers cannot be read; npm start writes it again')
    return
  fi
  read -r voters poolers schedule <<<"$declared"
  declared="${declared#*$'\n'}"
  while read -r name container _ is_voter; do
    names+=("$name") containers[$name]="$container" votes[$name]="$is_voter"
  done <<<"$declared"
  while read -r name value; do
    [[ -z "$name" ]] || metrics[$name]="$value"
  done <<<"$(read_metrics <<<"$declared")"
  clock
  judge_servers
  if is_following; then judge_followers; else judge_members; fi
  [[ "$calling" != "$PGRAFT_NAME" ]] || judge_certificates
}

# read_metrics: asks the servers of declared_servers at once, and prints lines such as `replica1.writable 0`. The port has
# no password, so only plain names and whole numbers pass. Each server's lines are one short write, and so do not mix.
read_metrics() {
  local name address
  while read -r name _ address _; do
    curl --disable --silent --fail --noproxy '*' --max-time 5 "http://$address/metrics" </dev/null | sed -nE "
      s/^pgraft_standby_lag_bytes\{standby=.([a-z0-9]+).\} .*/$name.streams_to_\1 1/p
      s/^pgraft_role\{role=.standby.\} 1\$/$name.is_standby 1/p
      s/^pgraft_((writable|failover_safe|volume_|standby_cluster_)[a-z_]*) (0|[1-9][0-9]{0,17})\$/$name.\1 \3/p" &
  done
  wait
}

# answers <name>: its PostgreSQL runs, or it belongs to a standby cluster.
answers() {
  [[ -n "${metrics[$1.writable]:-}" ]]
}

# first_with <metric> <value>: prints the name of the first such server.
first_with() {
  local name
  for name in "${names[@]}"; do
    [[ "${metrics[$name.$1]:-}" != "$2" ]] || { printf '%s' "$name" && return; }
  done
}

judge_servers() {
  local name free size
  for name in "${names[@]}"; do
    if ! answers "$name"; then
      judge PgraftServerDown "$name" 0 "${containers[$name]} is down, or does not answer at its health port"
      recall_faults "$name"
      continue
    fi
    judge PgraftServerDown "$name" 1 ''
    free="${metrics[$name.volume_free_bytes]:-0}" size="${metrics[$name.volume_size_bytes]:-0}"
    if ((size == 0)); then
      judge PgraftDiskNearlyFull "$name" 0 "the free space on the disk of ${containers[$name]} is not known"
    else
      judge PgraftDiskNearlyFull "$name" $((free * 100 >= size * least_free_percent)) \
        "the disk of ${containers[$name]} has less than $least_free_percent % left"
    fi
  done
}

# judge_members: with fewer than three voters there is no failover, and the cluster is at its safest while all servers stream.
judge_members() {
  local name streams confirming=0
  calling="$(first_with writable 1)"
  if [[ -z "$calling" ]] || is_demoted; then
    calling=''
    faults+=('no server reports that it accepts writes')
    return
  fi
  for name in "${names[@]}"; do
    streams="${metrics[$calling.streams_to_$name]:-0}"
    [[ "$name" != "$calling" ]] || streams=1
    if [[ "${votes[$name]}" == true ]]; then
      confirming=$((confirming + streams))
    else
      # After a change of the primary, a report replica streams again only when its queries have ended.
      streams=$((streams || ${metrics[$name.is_standby]:-0}))
    fi
    ! answers "$name" || judge PgraftServerNotServing "$name" "$streams" "${containers[$name]} does not stream from the primary"
  done
  if ((voters >= 3)); then
    judge PgraftFailoverUnsafe cluster "${metrics[$calling.failover_safe]:-0}" 'a failover is not safe'
  else
    judge PgraftFailoverUnsafe cluster $((confirming == voters)) 'commits wait, because the only standby does not confirm them'
  fi
  [[ "$calling" == "$PGRAFT_NAME" ]] || return 0
  judge_poolers
  judge_archive
}

# Even an idle pool asks the primary a question every second (images/pooler/lookup/watch.c). The session alone proves
# nothing, because it outlives a pooler that hangs or is cut off. Without track_activities the questions do not show, but
# the pool also opens that session again every minute.
readonly pool_is_here="
  SELECT (count(*) > 0)::int FROM pg_stat_activity
   WHERE usename = 'pgraft_pooler' AND application_name = 'pgraft-watch'
     AND coalesce(state_change, backend_start + interval '60 s') > now() - interval '10 s'"

# judge_poolers: without poolers the condition holds, so poolers that a deploy adds get their time.
judge_poolers() {
  local reached=1
  ((poolers == 0)) || reached="$(local_query "$pool_is_here" 2>/dev/null)" || reached=0
  judge PgraftPoolerCutOff cluster "$reached" 'no pooler for writes reaches the primary, or the primary has no free connection'
}

# judge_followers: a standby cluster has no primary, so its first server that follows makes the calls.
judge_followers() {
  local name lag delay
  calling="$(first_with standby_cluster_following 1)"
  calling="${calling:-$(first_with standby_cluster_following 0)}"
  for name in "${names[@]}"; do
    answers "$name" || continue
    judge PgraftStandbyClusterNotFollowing "$name" "${metrics[$name.standby_cluster_following]:-0}" \
      "${containers[$name]} does not follow the source"
    lag="${metrics[$name.standby_cluster_lag_seconds]:-}" delay="${metrics[$name.standby_cluster_delay_seconds]:-0}"
    # a server that does not know its lag does not count as following
    [[ -z "$lag" ]] || judge PgraftStandbyClusterLags "$name" $((lag - delay <= longest_follow_lag)) \
      "${containers[$name]} lags behind the source"
  done
}

# A promotion queues the WAL again, which resets its age. But it also queues a history file, which is archived first.
readonly archiving_works="
  SELECT (count(*) FILTER (WHERE name LIKE '%.history.ready' OR modification < now() - interval '$longest_wal_wait s') = 0)::int
    FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'"

readonly archive_is_sound="SELECT (count(*) = 0)::int FROM pgraft_archives WHERE name = :'archive' AND $archive_is_damaged"

# judge_archive: only the primary knows these. Without backups their conditions hold, so a first backup gets its time.
judge_archive() {
  local archives sound=1 works=1 kept=1 recent=1 stop=0 has_error=false
  if ! archives="$(record_query "$archiving_works" 2>/dev/null)" ||
    { has_store && ! sound="$(record_query "$archive_is_sound" 2>/dev/null)"; }; then
    faults+=('a query that checks the backup archive has failed on the primary')
    return
  fi
  if has_store; then
    read -r stop has_error <<<"$({ newest_backup_end <"$backups_file"; } 2>/dev/null)"
    [[ ! -e "$backup_failure_file" && "$has_error" != true ]] || works=0
    [[ ! -e "$recovery_problem_file" && ! -e "$recovery_refusal_file" ]] || kept=0
    [[ "$schedule" == never ]] || recent=$((EPOCHSECONDS - ${stop:-0} <= oldest_backup_hours * 3600))
  elif [[ "$schedule" != off ]]; then
    judge PgraftArchivingLate cluster 0 'backup is declared, but the primary archives nothing'
    return
  fi
  judge PgraftArchivingLate cluster "$archives" 'the primary is late in archiving its WAL'
  judge PgraftBackupFailed cluster "$works" 'the last backup has failed, or the store cannot be read'
  judge PgraftBackupDamaged cluster "$sound" 'the newest commits cannot be restored from the backups'
  judge PgraftRecoveryFilesAtRisk cluster "$kept" 'the backup store may lack a file that a recovery needs'
  judge PgraftBackupMissing cluster "$recent" "no backup of the last $oldest_backup_hours hours is known"
}
