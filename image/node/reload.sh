# shellcheck shell=bash
#
# Settings that a server takes while it runs: kept in the volume, included by postgresql.conf, looked over before the reload.

# What a preloaded library takes only at a start waits for the next one, and is no error.
readonly settings_errors="
  SELECT string_agg(format('%s = ''%s'': %s', name, setting, error), '; ')
  FROM pg_file_settings f WHERE error IS NOT NULL AND sourcefile = :'file'
    AND NOT EXISTS (SELECT FROM pg_settings s WHERE s.name = f.name AND s.name LIKE '%.%' AND s.context = 'postmaster')"

# command_settings: lines of postgresql.conf from standard input; none: no settings. The same again changes nothing.
command_settings() {
  local text lock previous damaged=no problem
  text="$(settings_text)"
  make_private_directory "$cluster_dir"
  exec {lock}<"$cluster_dir"
  flock -w 10 "$lock" || fail "another pgraft-node has not finished in 10 s; try again when it has"
  previous="$(cat "$settings_file" 2>/dev/null || true)"
  ! is_named "$(damaged_secrets)" "$settings_file" || damaged=yes
  [[ "$damaged" == yes || "$text" != "$previous" ]] || return 0
  keep_settings "$text"
  postgresql_runs || return 0 # it takes them when it starts
  problem="$(settings_problem)" || problem="$(file_problem)" # nobody gets in, maybe for the settings that it has
  if [[ -n "$problem" ]]; then
    put_back "$previous" "$damaged"
    fail "$problem; nothing was changed: correct postgresSettings"
  fi
  reload_settings || {
    put_back "$previous" "$damaged"
    fail "PostgreSQL could not be told to reload; nothing was changed: deploy again"
  }
}

# put_back <settings> <yes if they were damaged>: the server goes on without those, and asks for them again.
put_back() {
  if [[ "$2" == yes ]]; then
    miss_checked "$settings_file"
    durable_write "$settings_file" ''
  else
    keep_settings "$1"
  fi
}

# settings_text: what standard input has, each line a setting.
settings_text() {
  local line
  while IFS= read -r line || [[ -n "$line" ]]; do
    [[ "$line" =~ ^[a-z_][a-z0-9_.]*\ =\ \'.*\'$ && "$line" != *[[:cntrl:]]* ]] ||
      fail "'$line' is no setting; give lines such as work_mem = '8MB'"
    printf '%s\n' "$line"
  done
}

# keep_settings [lines]: an empty file for none: every process would note the lack of one in the log, at every reload.
keep_settings() {
  write_checked "$settings_file" "${1:+$1$'\n'}"
}

# have_settings: those that were kept; none where there never were any. Of those that were damaged the checksum stays, of what is to be handed
# over again.
have_settings() {
  [[ ! -e "$settings_file" ]] || return 0
  make_private_directory "$cluster_dir"
  if is_named "$(damaged_secrets)" "$settings_file"; then
    durable_write "$settings_file" ''
  else
    keep_settings ''
  fi
}

# settings_problem: what PostgreSQL says of the file as it is now; nothing when it takes all of it.
settings_problem() {
  local_query "$settings_errors" --set "file=$settings_file" 2>&1
}

# file_problem: the same of a server that lets nobody in: what it would say of its files at its next start.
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
