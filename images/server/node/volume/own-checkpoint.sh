# shellcheck shell=bash
#
# Which data may be rewound (R19). pg_rewind repairs only the pages that WAL names after the last common checkpoint. A
# hint bit ("this transaction has committed") needs no WAL if its page is dirty already, or newer than the server's last
# restartpoint. So a server that has only replayed that checkpoint can keep hints of abandoned commits on other pages.
# The server that wrote it cannot: the checkpoint left no older page dirty, and the first hint after it is logged.

# record_own_checkpoint: runs before recovery, whose restartpoints move pg_control on. A promotion leaves a minimum
# recovery point there, and only a checkpoint clears it. A copy has the pg_control of its source.
record_own_checkpoint() {
  local control pattern
  if [[ -e "$data_dir/backup_label" ]]; then
    durable_remove "$own_checkpoint_file"
    return
  fi
  control="$(LC_ALL=C pg_controldata "$data_dir" 2>&1)" || return 0 # PostgreSQL will say what is wrong
  pattern="Database cluster state: +(in production|shutting down|shut down)"$'\n'
  pattern+=".*Latest checkpoint location: +($lsn_pattern).*Latest checkpoint's TimeLineID: +([0-9]+)"
  pattern+=".*Minimum recovery ending location: +0/0"$'\n'
  if [[ "$control"$'\n' =~ $pattern ]]; then
    durable_write "$own_checkpoint_file" "${BASH_REMATCH[3]} ${BASH_REMATCH[2]}"$'\n'
  fi
}

# own_checkpoint_on <timeline>: prints the last checkpoint that this data finished as the primary of that timeline.
own_checkpoint_on() {
  [[ "$(read_line "$own_checkpoint_file")" =~ ^"$1 "($lsn_pattern)$ ]] && printf '%s' "${BASH_REMATCH[1]}"
}

# has_own_checkpoint: of the data in pgraft/rejoin. The checkpoint may still lie behind the fork.
has_own_checkpoint() {
  local newest=1
  ((${#rejoin_history[@]} == 0)) || newest="${rejoin_history[-1]%% *}"
  if [[ "${rejoin[data]}" != whole || -z "$(own_checkpoint_on "$newest")" ]]; then
    note "this data has finished no checkpoint as the primary of timeline $newest, so a rewind could keep abandoned commits"
    return 1
  fi
}

# is_own_checkpoint <timeline> <LSN>: one that pg_control did not name yet does not count. The recovery after the crash
# began before it, and left older pages dirty for readers.
is_own_checkpoint() {
  local last
  if ! last="$(own_checkpoint_on "$1")" || (($(lsn_number "$2") > $(lsn_number "$last"))); then
    note "this data has not finished the last common checkpoint, at $2 on timeline $1, as a primary, so the rewind may have kept abandoned commits"
    return 1
  fi
}
