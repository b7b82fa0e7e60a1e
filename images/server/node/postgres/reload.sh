# shellcheck shell=bash
#
# Reloadable settings. They are kept in the volume, included by postgresql.conf, and validated before the reload.

# A preloaded library's setting that needs a restart is not an error: it waits for the next start.
readonly settings_errors="
  SELECT string_agg(format('%s = ''%s'': %s', name, setting, error), '; ')
  FROM pg_file_settings f WHERE error IS NOT NULL AND sourcefile = :'file'
    AND NOT EXISTS (SELECT FROM pg_settings s WHERE s.name = f.name AND s.name LIKE '%.%' AND s.context = 'postmaster')"

# command_settings: replaces the settings with the postgresql.conf lines on standard input, which may be empty.
# Idempotent.
command_settings() {
  local text lock previous damaged=no problem
  text="$(settings_text)"
  make_private_directory "$cluster_dir"
  exec {lock}<"$cluster_dir"
  flock -w 10 "$lock" || fail "another pgraft-node has not finished in 10 s; try again when it has"
  previous="$(cat "$settings_file" 2>/dev/null || true)"
  ! is_named "$(damaged_files)" "$settings_file" || damaged=yes
  [[ "$damaged" == yes || "$text" != "$previous" ]] || return 0
  save_settings "$text"
  postgresql_runs || return 0 # it takes them when it starts
  problem="$(settings_problem)" || problem="$(file_problem)" # the current settings may be blocking logins
  if [[ -n "$problem" ]]; then
    put_back "$previous" "$damaged"
    fail "$problem; nothing was changed: correct postgresSettings"
  fi
  reload_settings || {
    put_back "$previous" "$damaged"
    fail "PostgreSQL could not be reloaded; nothing was changed: deploy again"
  }
}

# put_back <settings> <yes if they were damaged>: damaged settings are not restored. The server runs without them, and
# keeps reporting them as damaged.
put_back() {
  if [[ "$2" == yes ]]; then
    mark_damaged "$settings_file"
    durable_write "$settings_file" ''
  else
    save_settings "$1"
  fi
}

# settings_text: validates and prints standard input.
settings_text() {
  local line
  while IFS= read -r line || [[ -n "$line" ]]; do
    [[ "$line" =~ ^[a-z_][a-z0-9_.]*\ =\ \'.*\'$ && "$line" != *[[:cntrl:]]* ]] ||
      fail "'$line' is no setting; give lines such as work_mem = '8MB'"
    printf '%s\n' "$line"
  done
}

# save_settings [lines]: writes the file even if it is empty. Otherwise every process would log its absence at every
# reload.
save_settings() {
  write_checked "$settings_file" "${1:+$1$'\n'}"
}

# ensure_settings_file: creates an empty settings file if there is none. If it replaces a damaged file, the old checksum
# stays, so that the settings are sent again.
ensure_settings_file() {
  [[ ! -e "$settings_file" ]] || return 0
  make_private_directory "$cluster_dir"
  if is_named "$(damaged_files)" "$settings_file"; then
    durable_write "$settings_file" ''
  else
    save_settings ''
  fi
}

# settings_problem: prints PostgreSQL's errors for the current file, if any.
settings_problem() {
  local_query "$settings_errors" --set "file=$settings_file" 2>&1
}

# file_problem: like settings_problem, but needs no login. Prints the error that the next start would have.
file_problem() {
  local output
  output="$(postgres -D "$data_dir" -c config_file="$configuration_dir/postgresql.conf" -C work_mem 2>&1)" ||
    sed -E 's/^.*(LOG|FATAL): +//; s/ in file .*//; 1q' <<<"$output"
}

reload_settings() {
  local postmaster
  local_query "SELECT pg_reload_conf()" >/dev/null 2>&1 || {
    postmaster="$(read_line "$data_dir/postmaster.pid")"
    [[ "$postmaster" =~ ^[0-9]+$ ]] && kill -HUP "$postmaster"
  }
}
