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

# current_phase: prints the recorded phase, but `running` only while PostgreSQL accepts connections.
current_phase() {
  local phase
  phase="$(read_line "$phase_file")"
  if [[ "$phase" == running ]]; then
    case "$(postmaster_status)" in
      ready | standby) ;;
      stopping) phase=stopping ;;
      *) phase=starting ;;
    esac
  fi
  printf '%s' "${phase:-starting}"
}

# postgresql_runs: the loop has started it, and it has not ended.
postgresql_runs() {
  [[ "$(read_line "$phase_file")" == running ]]
}

# replaying: prints the progress of a recovery, which may take long. Prints nothing outside recovery.
replaying() {
  local segment
  segment="$(replaying_in "$data_dir")"
  [[ -z "$segment" ]] || printf 'replays its WAL, now at segment %s' "$segment"
}

# replaying_in <data directory>: prints the segment being replayed, from the title of the startup process.
replaying_in() {
  local postmaster child title children=()
  postmaster="$(read_line "$1/postmaster.pid")"
  [[ "$postmaster" =~ ^[0-9]+$ ]] || return 0
  read -r -a children 2>/dev/null <"/proc/$postmaster/task/$postmaster/children" || true
  for child in "${children[@]}"; do
    title="$(tr '\0' ' ' 2>/dev/null <"/proc/$child/cmdline")" || continue
    if [[ "$title" =~ startup\ recovering\ ([0-9A-F]{24}) ]]; then
      printf '%s' "${BASH_REMATCH[1]}"
      return
    fi
  done
}

recorded_message() {
  phase_line 1
}

recorded_reason() {
  phase_line 2
}

# phase_line <number, from 0>: prints a line that set_phase wrote.
phase_line() {
  local noted=()
  [[ ! -f "$phase_file" ]] || mapfile -t noted <"$phase_file"
  printf '%s\n' "${noted[$1]:-}"
}

# postmaster_status: as postmaster.pid says: starting, stopping, standby, ready; nothing without the file.
postmaster_status() {
  if [[ -f "$data_dir/postmaster.pid" ]]; then
    sed -n '8s/ *$//p' "$data_dir/postmaster.pid" 2>/dev/null || true # the file may have just been removed
  fi
}

# system_identifier <data directory>: prints nothing if pg_control is missing or damaged.
system_identifier() {
  local control
  if [[ -f "$1/global/pg_control" ]]; then
    control="$(LC_ALL=C pg_controldata "$1" 2>&1)" || (($? < status_not_run)) ||
      [[ "$control" == *'CRC checksum does not match'* ]] || return 1
    if [[ "$control" != *'CRC checksum does not match'* && "$control" =~ 'Database system identifier:'\ *([0-9]+) ]]; then
      printf '%s' "${BASH_REMATCH[1]}"
    fi
  fi
}

# own_system_identifier: the identifier recorded at the first start, whatever the data directory holds now.
own_system_identifier() {
  if [[ -s "$system_identifier_file" ]]; then
    read_line "$system_identifier_file"
  else
    system_identifier "$data_dir"
  fi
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
