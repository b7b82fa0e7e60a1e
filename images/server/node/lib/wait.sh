# shellcheck shell=bash
#
# Interruptible waiting. No child process sleeps, so bash runs a trap within 50 ms. Times are in milliseconds.

stopping=0     # set by SIGTERM and SIGINT
child_status=0 # of the last child waited for

readonly status_not_run=126 # from here on, a status is no answer: the program could not be started, or was killed

# clock: sets `now` to the milliseconds since boot, which is monotonic.
clock() {
  local uptime rest
  read -r uptime rest </proc/uptime
  now=$((10#${uptime/./} * 10))
}

# tick [seconds]: sleeps briefly and lets traps run.
tick() {
  [[ -n "${idle_pipe:-}" ]] || open_idle_pipe
  read -r -t "${1:-0.05}" -u "$idle_pipe" || true
}

# open_idle_pipe: opens a pipe that never has data. It is an unlinked FIFO, because waiting for a process substitution
# can hang forever.
open_idle_pipe() {
  local pipe
  pipe="$(mktemp -u "${TMPDIR:-/tmp}/pgraft-silence.XXXXXX")"
  mkfifo -m 0600 "$pipe"
  exec {idle_pipe}<>"$pipe"
  rm -f "$pipe"
}

# pause_for <ms>: returns early if a stop is requested.
pause_for() {
  clock
  local until=$((now + $1))
  while ((!stopping && now < until)); do
    tick
    clock
  done
}

# is_alive <pid>: false for a zombie.
is_alive() {
  local stat=''
  { IFS= read -r stat <"/proc/$1/stat"; } 2>/dev/null || return 1
  stat="${stat##*) }"
  [[ "${stat:0:1}" != Z ]]
}

# wait_gone <pid> <ms>: true when the process has ended in time.
wait_gone() {
  clock
  local until=$((now + $2))
  while is_alive "$1"; do
    clock
    ((now < until)) || return 1
    tick
  done
}

# run_step <function> [arguments]: runs the function in a child, so that SIGTERM is still handled. Sets child_status.
# Never call it in a condition: bash would ignore `set -e` in the child too.
run_step() {
  rm -f "$failure_file"
  step_failure_file="$failure_file" "$@" &
  local pid=$!
  while is_alive "$pid"; do
    if ((stopping)); then
      kill -TERM "$pid" 2>/dev/null || true
    fi
    tick 0.01 # short, because every step adds to the time of a rejoin
  done
  child_status=0
  wait "$pid" || child_status=$?
}

# step_failure: why the last step failed, in one line.
step_failure() {
  local reason
  reason="$(read_line "$failure_file")"
  printf '%s' "${reason:-the last attempt ended with status $child_status and no message; see the log}"
}
