# shellcheck shell=bash
#
# `state` and `health`: report the volume's contents and the entry point's phase, to scripts and to people.

command_state() {
  local data=none raft=none configured=no phase message='' reason='' lost searching='' replaying copied='' progress
  if has_data || rejoin_working || [[ -n "$(other_version "$volume_dir")" ]]; then
    data=present
  fi
  has_raft_state && raft=present
  is_configured && configured=yes
  phase="$(current_phase)"
  lost="$(lost_state)"
  if [[ "$phase" != running ]]; then
    message="$(recorded_message)"
    [[ "$phase" == stopping ]] || reason="$(recorded_reason)"
    if [[ "$phase" == @(cloning|rejoining) ]]; then
      read_progress
      message+="${progress:+ ($progress)}"
    fi
    if [[ "$phase" == @(rejoining|waiting) || "$reason" == no-primary ]]; then
      searching="$(search_sentence)"
      message+="${searching:+: $searching}"
    elif [[ "$phase" == starting ]]; then
      replaying="$(replaying)"
      message="${replaying:+$replaying${message:+: }}$message"
      [[ -z "$replaying" ]] || reason=replaying
    fi
  elif is_superseded; then
    message="$superseded_advice"
  elif [[ "$lost" == yes ]]; then
    message="waits to be added again: $(read_line "$renewed_file")"
  else
    message="$(unwritable)" # PostgreSQL runs on without Raft
    message="${message:-$(damaged_files_remedy)}"
  fi
  printf '%s=%s\n' \
    data "$data" \
    raft "$raft" \
    incarnation "$(incarnation_state)" \
    configured "$configured" \
    formation "$(formation_state)" \
    lost "$lost" \
    phase "$phase" \
    reason "$reason" \
    system_identifier "$(system_identifier "$data_dir")" \
    message "$message"
  [[ -z "$copied" ]] || printf 'copied=%s\n' "$copied"
  if is_superseded; then
    printf 'superseded=yes\n'
  fi
  print_site
  if [[ -n "$searching" && -n "$(search_obstacle)" ]]; then
    printf 'obstacle=%s\n' "$(search_obstacle)"
  fi
}

# print_site: nothing for a server of a cluster that accepts writes.
print_site() {
  if is_following; then
    is_promoting && printf 'site=promoting\n' || printf 'site=following\n'
    print_follow_status
  elif is_demoted; then
    printf 'site=demoted\n'
    ! is_fenced || printf 'fenced_by=%s\n' "$(read_line "$demoted_file")"
  fi
}

# lost_state: whether this server has lost what made it a member, and was not added again yet.
lost_state() {
  find_loss
  if is_superseded || [[ -e "$renewed_file" && ! -e "$formed_file" ]] ||
    [[ -n "$loss" && (-s "$incarnation_file" || -f "$consumed_token_file") ]]; then
    printf 'yes'
  else
    printf 'no'
  fi
}

formation_state() {
  if [[ -f "$consumed_token_file" ]]; then
    printf 'consumed'
  elif [[ -f "$token_file" ]]; then
    printf 'token'
  else
    printf 'none'
  fi
}

# replaying: prints the progress of a recovery, which may take long. Prints nothing outside recovery.
replaying() {
  local segment
  segment="$(replaying_in "$data_dir")"
  [[ -z "$segment" ]] || printf 'replays its WAL, now at segment %s' "$segment"
}

# The image's health check: PostgreSQL accepts connections and both workers of pgraft are alive.
command_health() {
  local phase worker_state
  phase="$(current_phase)"
  [[ "$phase" == running ]] || fail "PostgreSQL does not run: $phase; $(recorded_message)"
  pg_isready --quiet --host "$socket_dir" --timeout 2 ||
    fail "PostgreSQL accepts no connections; see the log"
  ! is_following || return 0
  worker_state="$(
    PGCONNECT_TIMEOUT=2 PGOPTIONS="$superuser_options $unaudited -c statement_timeout=2000" psql -X -A -t -q --host "$socket_dir" \
      --username postgres --dbname postgres --command 'SELECT pgraft_get_worker_state()' 2>&1
  )" || fail "asking pgraft for its workers failed: $(one_line "$worker_state"); see the log"
  [[ "$worker_state" == running ]] || fail "the workers of pgraft are '$worker_state'; see the log"
}
