# shellcheck shell=bash
#
# What is said, and where: errors and progress to standard error, which the entry point sends on to the log.

# fail '<cause>; <fix>': say why, and end this process with status 1.
# A step of the entry point also leaves the sentence where the loop finds it, for `state`.
fail() {
  printf 'pgraft-node: %s\n' "$1" >&2
  if [[ -n "${step_failure_file:-}" ]]; then
    printf '%s\n' "$1" >"$step_failure_file"
  fi
  exit 1
}

# note '<sentence>': progress, in the entry point's log.
note() {
  printf '%(%F %T %Z)T pgraft-node: %s\n' -1 "$1" >&2
}

# set_phase <phase> [message] [reason]: what `state` shows. Programs go by the reason, one word (docs/interfaces.md), and people by the message.
set_phase() {
  local phase="$1" message="${2:-}" reason="${3:-}"
  printf '%s\n%s\n%s\n' "$phase" "${message//$'\n'/ }" "$reason" >"$phase_file.new"
  mv -fT "$phase_file.new" "$phase_file"
}

# one_line <text>: the text without line ends.
one_line() {
  printf '%s' "${1//$'\n'/ }"
}

# The log goes to the container's output and to a file. The file is kept below a bound by starting it again.
readonly log_limit_bytes=$((64 * 1024 * 1024))

# log_pump: copies standard input to both, until its last writer has gone; signals for the entry point do not end it.
log_pump() {
  trap '' TERM INT HUP
  bound_log
  keep_log_bounded </dev/null >/dev/null 2>&1 &
  local keeper=$!
  tee -a "$log_file"
  kill -KILL "$keeper"
}

keep_log_bounded() {
  open_silence
  while true; do
    read -r -t 10 -u "$silence" || true
    bound_log
  done
}

# bound_log: tee appends, so the file can be cut under it; one older file is kept.
bound_log() {
  local size=0
  if [[ -f "$log_file" ]]; then
    size="$(stat -c %s "$log_file")"
  fi
  if ((size > log_limit_bytes)); then
    cp "$log_file" "$log_file.1"
    : >"$log_file"
  fi
}
