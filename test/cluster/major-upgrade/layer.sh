# shellcheck shell=bash
# shellcheck disable=SC2154 # the entry point's variables
#
# Tests add this to the entry point. It never ships.

# wrap <function> <commands before> <commands after>
wrap() {
  local inner="wrapped$((++wraps))_"
  eval "$inner$(declare -f "$1")"
  eval "$1() { $2; $inner$1 \"\$@\"; $3; }"
}
wraps=0

# clear_option <socket directory>: 17.12 gives columns an option on which 18.6 fails.
clear_option() {
  local database
  psql -XAt --host "$1" postgres -c 'SELECT datname FROM pg_database WHERE datallowconn' | while IFS= read -r database; do
    PGDATABASE="$database" psql -Xq --host "$1" \
      -c "UPDATE pg_attribute SET attoptions = NULL WHERE attoptions::text LIKE '%pg_attver%'" </dev/null
  done
}

# stop_at <point>: waits while the file stop-at in the volume names it.
stop_at() {
  local control="$volume_dir/for-tests"
  [[ "$(read_line "$control/stop-at")" != "$1" ]] || : >"$control/reached"
  while [[ "$(read_line "$control/stop-at")" == "$1" ]]; do
    tick
  done
}

# shellcheck disable=SC2016 # for the wrappers
if [[ ! -e /usr/local/lib/for-tests/keeps-option ]]; then
  wrap upgrade_prepare '[[ "$1" != primary ]] || clear_option "$socket_dir"' :
  wrap stop_bare '[[ -z "$node_root" ]] || clear_option "$upgrade_work_dir"' :
fi

for step in prepare stop lead convert link; do
  wrap "upgrade_$step" : "stop_at $step"
done
wrap upgrade_stop 'stop_at before-stop' :
wrap commit_upgrade : 'stop_at commit'
wrap keep_added_files : 'stop_at forming'
wrap command_backup_settings 'stop_at follow-up' :

# stream_late <host>: streams, and replays no further commit. A delay from the start would keep it from streaming.
stream_late() {
  await_true "the end of the local WAL" socket_says "$upgrade_work_dir" \
    "EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryRetrieveRetryInterval')"
  sed -i -e "s|/nonexistent-primary|$1|" -e "\$a recovery_min_apply_delay = '1h'" "$upgrade_work_dir/bare.conf"
  kill -HUP "$(<"$upgrade_work_dir/pid")"
}

# shellcheck disable=SC2016
[[ ! -e "$volume_dir/for-tests/lags" ]] ||
  wrap upgrade_follow 'local host="$1"; set -- /nonexistent-primary "${@:2}"' 'stream_late "$host"'
