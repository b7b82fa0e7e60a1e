# shellcheck shell=bash
#
# Errors, progress and the log file. Messages go to standard error, which the entry point copies to the log.

# fail '<cause>; <fix>': prints the error and exits with status 1. In a step, it also saves the message so that the main
# loop can show it in `state`.
fail() {
  printf 'pgraft-node: %s\n' "$1" >&2
  if [[ -n "${step_failure_file:-}" ]]; then
    printf '%s\n' "$1" >"$step_failure_file"
  fi
  exit 1
}

# fail_as <code> '<cause>; <fix>': for a failure that a program tells apart (docs/internals/interfaces.md). The code comes
# first, because the last line is read as the error.
fail_as() {
  printf 'pgraft-code: %s\n' "$1" >&2
  fail "$2"
}

# note '<sentence>': logs progress.
note() {
  printf '%(%F %T %Z)T pgraft-node: %s\n' -1 "$1" >&2
}

# one_line <text>: the text without line ends.
one_line() {
  printf '%s' "${1//$'\n'/ }"
}

# The log file is rotated at this size.
readonly log_limit_bytes=$((64 * 1024 * 1024))

# log_pump: copies standard input to the container's output and the log file until the last writer exits. It ignores the
# signals meant for the entry point.
log_pump() {
  trap '' TERM INT HUP
  rotate_log
  keep_log_bounded </dev/null >/dev/null 2>&1 &
  local keeper=$!
  tee -a "$log_file"
  kill -KILL "$keeper"
}

keep_log_bounded() {
  while true; do
    tick 10
    rotate_log
  done
}

# rotate_log: keeps one older file. Truncating is safe because tee appends.
rotate_log() {
  local size=0
  if [[ -f "$log_file" ]]; then
    size="$(stat -c %s "$log_file")"
  fi
  if ((size > log_limit_bytes)); then
    cp "$log_file" "$log_file.1"
    : >"$log_file"
  fi
}

# log_size: prints the bytes in the log file.
log_size() {
  stat -c %s "$log_file" 2>/dev/null || echo 0
}

# start_log_copy <offset in the log file>: keeps the log's end in the volume, where it outlives the container. A volume
# of another version is refused, and stays as it is. The time in the name tells `logs` which container wrote a file.
start_log_copy() {
  [[ -z "$(other_version "$volume_dir")" ]] || return 0
  perl "$node_library/lib/log-copy.pl" "$log_file" "$1" "$log_copy_dir" "$(date -u +%Y%m%d%H%M%S%3N)" \
    {volume_lock}<&- </dev/null >/dev/null 2>&1 &
  log_copy_pid=$!
}

# stop_log_copy: gives it a second for the last lines.
stop_log_copy() {
  kill "${log_copy_pid:-}" 2>/dev/null || return 0
  wait_gone "$log_copy_pid" 1000 || kill -KILL "$log_copy_pid" 2>/dev/null || true
}
