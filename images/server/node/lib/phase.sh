# shellcheck shell=bash
#
# The phase of the main loop, which the loop records in a file, and how far PostgreSQL has come within that phase.

# set_phase <phase> [message] [reason]: records what `state` shows. The reason is one word for programs
# (docs/internals/interfaces.md); the message is for people.
set_phase() {
  local phase="$1" message="${2:-}" reason="${3:-}"
  printf '%s\n%s\n%s\n' "$phase" "${message//$'\n'/ }" "$reason" >"$phase_file.new"
  mv -fT "$phase_file.new" "$phase_file"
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
