# shellcheck shell=bash
#
# Tests whether PostgreSQL starts with the given settings and accepts a login. A setting that passes a reload may still
# break the next start or login. A deploy runs this before it changes any server, in a temporary container without a
# network.
#
# The trial data is new and small, and starts in recovery like every server. A server's volume may be mounted read-only
# at the usual path. It supplies the certificates that settings refer to, and the values set by ALTER SYSTEM.

readonly try_start_ms=60000

# command_try_settings: takes the settings that need a restart from the environment, and the reloadable ones from
# standard input.
command_try_settings() {
  enter_trial try-settings
  local reloadable libraries="${PGRAFT_PRELOAD_LIBRARIES:-}" at_start="${PGRAFT_POSTGRES_SETTINGS:-}" complaint='' verdict=''
  reloadable="$(settings_text)"
  complaint="$(other_version "${volume_dir#"$node_root"}")"
  [[ -z "$complaint" ]] || fail "$complaint"
  begin_trial
  try_with "$libraries" "$at_start" "$reloadable"
  [[ -n "$complaint" ]] || return 0
  local first="$complaint" first_verdict="$verdict" culprit=''
  find_culprit
  fail "$first_verdict ${culprit:-these settings}: $first; $(trial_remedy "$first")"
}

# enter_trial <command>: runs the command again under a temporary root, unless it has one.
enter_trial() {
  if [[ -z "$node_root" ]]; then
    PGRAFT_SERVER_DATA="$data_dir" PGRAFT_ROOT="$(mktemp -d)" exec "$node_library/pgraft-node" "$1"
  fi
  owned_settings_file="${owned_settings_file#"$node_root"}" # use the image's list
  cgroup_dir="${cgroup_dir#"$node_root"}"
}

# begin_trial [options of initdb]
begin_trial() {
  require_environment
  listen_on_loopback
  mkdir -p "$socket_dir" "${log_file%/*}"
  make_private_directory "$cluster_dir" "$raft_dir" "$version_dir" "$configuration_dir"
  printf '%064d\n' 0 >"${secret_files[raft_key]}"
  write_tls_configuration 2>>"$log_file" # here its note about a self-signed certificate would mislead
  make_trial_data "$@"
  trap 'stop_trial' EXIT
}

# make_trial_data [options of initdb]: uses the configured limits, because a standby cannot lower them. Links in the files
# that a user has added to the server's data directory.
make_trial_data() {
  local name value path
  local -a limits=()
  for name in "${limit_names[@]}"; do
    set_configured_limit value "$name"
    ((value == unparsed_limit)) || limits+=(--set "$name=$value")
  done
  initdb --pgdata "$data_dir" --no-sync --no-instructions --wal-segsize 1 --encoding UTF8 --locale-provider builtin --locale C.UTF-8 \
    --username postgres --auth trust "${limits[@]}" "$@" >"$log_file" 2>&1 ||
    fail "no data could be made to try the settings with: $(one_line "$(tail -n 3 "$log_file")"); see whether Docker's disk is full"
  for path in "${PGRAFT_SERVER_DATA:-/nowhere}"/*; do
    case "${path##*/}" in
      postmaster.* | *.signal | backup_* | tablespace_map | pgraft.* | pgraft_access) ;;
      postgresql.auto.conf) cat "$path" >"$data_dir/postgresql.auto.conf" ;;
      *) [[ ! -f "$path" || -e "$data_dir/${path##*/}" ]] || ln -s "$path" "$data_dir/" ;;
    esac
  done
  discard_overrides 2>>"$log_file"
  : >"$data_dir/standby.signal"
}

# try_with <libraries> <settings for a start> <settings for a reload>: sets `complaint` to the error and `verdict` to
# the stage that failed. `complaint` is empty if PostgreSQL starts and the superuser can log in.
try_with() {
  complaint=''
  export PGRAFT_PRELOAD_LIBRARIES="$1" PGRAFT_POSTGRES_SETTINGS="$2"
  printf '%s\n' "$3" >"$settings_file"
  write_configuration
  log_mark="$(stat -c %s "$log_file")"
  verdict='PostgreSQL does not fit into the memory of a server with'
  check_memory
  if [[ -z "$complaint" ]]; then
    verdict='PostgreSQL does not start with'
    start_trial
    await_trial
  fi
  if [[ -z "$complaint" ]]; then
    verdict='PostgreSQL refuses all logins with'
    try_login
  fi
  stop_trial
}

# The trial fetches no WAL, and its log stays parsable whatever the settings are. It runs beside the live servers, so it
# gets little memory; check_memory checks the configured amount instead.
trial_options=(-c restore_command= -c log_min_messages=warning -c log_line_prefix='%m [%p] ' -c huge_pages=try)

# check_memory: PostgreSQL computes the size of its shared memory without allocating it. If that fails, the start will
# report why.
check_memory() {
  local needed pages limit
  needed="$(computed_setting shared_memory_size)"
  limit="$(memory_of_container)"
  if ((needed >= limit)); then
    complaint="it needs $needed MiB of shared memory, and a server has $limit MiB of memory"
  elif [[ $'\n'"$PGRAFT_POSTGRES_SETTINGS"$'\n' == *$'\n'"huge_pages = 'on'"$'\n'* ]]; then
    pages="$(computed_setting shared_memory_size_in_huge_pages)"
    limit="$(sed -n 's/^HugePages_Total: *//p' /proc/meminfo)"
    if ((pages > limit)); then
      complaint="it needs $pages huge pages, and the machine has $limit"
    fi
  fi
}

# computed_setting <name>: 0 where PostgreSQL cannot compute it.
computed_setting() {
  local value
  value="$(postgres -D "$data_dir" -c config_file="$configuration_dir/postgresql.conf" "${trial_options[@]}" -C "$1" 2>/dev/null)" || true
  [[ "$value" =~ ^[0-9]+$ ]] || value=0
  printf '%s' "$value"
}

start_trial() {
  rm -f "$data_dir/postmaster.pid"
  postgres -D "$data_dir" -c config_file="$configuration_dir/postgresql.conf" "${trial_options[@]}" -c shared_buffers=16MB \
    >>"$log_file" 2>&1 &
  postmaster_pid=$!
}

# await_trial: waits until PostgreSQL accepts connections or exits.
await_trial() {
  clock
  local until=$((now + try_start_ms))
  while [[ "$(postmaster_status)" != ready ]]; do
    clock
    if ! is_alive "$postmaster_pid"; then
      complaint="$(last_fatal_error)"
      complaint="${complaint%; configuration file *}"
      complaint="${complaint:-$(tail -n 1 "$log_file")}" # early errors have no log prefix
      return
    elif ((now >= until)); then
      complaint="it did not accept connections in $((try_start_ms / 1000)) s"
      return
    fi
    tick
  done
}

# try_login: logs in like any client, without the options that skip preloaded libraries.
try_login() {
  local answer
  answer="$(PGCONNECT_TIMEOUT=30 psql -X -A -t --no-password --host "$socket_dir" --username postgres --dbname postgres \
    --command 'SELECT 1' 2>&1)" || complaint="$(one_line "${answer##*FATAL:  }")"
}

stop_trial() {
  [[ -n "$postmaster_pid" ]] || return 0
  kill -QUIT "$postmaster_pid" 2>/dev/null || true
  wait_gone "$postmaster_pid" 5000 || kill -KILL "$postmaster_pid" 2>/dev/null || true
  wait "$postmaster_pid" 2>/dev/null || true
  postmaster_pid=''
}

# memory_of_container: prints the container's limit, or else the machine's memory, in MiB.
memory_of_container() {
  local limit machine
  limit="$(memory_limit)"
  machine="$(memory_of_machine)"
  printf '%s' $((limit > 0 && limit < machine ? limit : machine))
}

# find_culprit: sets `culprit` to the library or setting without which the trial passes. Leaves it empty if no single
# one is to blame, or after a minute.
find_culprit() {
  local name until
  clock
  until=$((now + try_start_ms))
  for name in ${libraries//,/ }; do
    clock
    ((now < until)) || return 0
    try_with "$(without "$name" "${libraries//,/$'\n'}" | paste -sd ,)" "$at_start" "$reloadable"
    [[ -n "$complaint" ]] || { culprit="the library $name" && return; }
  done
  while IFS= read -r name; do
    clock
    ((now < until)) || return 0
    [[ -n "$name" ]] || continue
    try_with "$libraries" "$(without "$name" "$at_start")" "$(without "$name" "$reloadable")"
    [[ -n "$complaint" ]] || { culprit="$name" && return; }
  done <<<"$at_start"$'\n'"$reloadable"
  : >"$data_dir/postgresql.auto.conf"
  try_with "$libraries" "$at_start" "$reloadable"
  [[ -n "$complaint" ]] || culprit='what ALTER SYSTEM has set on a server'
}

# without <line> <text>
without() {
  grep -vxF -e "$1" <<<"$2" || true
}

# trial_remedy <complaint>
trial_remedy() {
  if [[ "$1" == *'could not access file'* ]]; then
    printf 'add the Debian package that has the library to packages (PGRAFT_PACKAGES), or remove it'
  else
    printf 'correct it, or remove it'
  fi
}
