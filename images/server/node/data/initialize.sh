# shellcheck shell=bash
#
# Creates the cluster's first data. The bootstrap requests this once, on one server, when no server has data.

command_initialize() {
  [[ ! -e "$unfinished_copy_file" ]] ||
    fail "the restore of this copy was interrupted, and its data may have the passwords and jobs of the original; destroy the copy, then restore it again"
  request initialize
}

# request <what>: records how the main loop is to get data. Repeating a request is not an error.
request() {
  local wanted="$1" present reason
  is_configured || fail "this node has no secrets yet, or damaged ones; run npm start, which sends them"
  has_data && fail "there is data in $data_dir already; nothing was changed: remove the node's volume first if the data may go"
  reason="$(refusal)"
  [[ -z "$reason" ]] || fail "$reason"
  if [[ -s "$incarnation_file" ]] || has_raft_state; then
    fail "this server had data, and its Raft state is here: it copies its data again by itself once a primary answers"
  fi
  present="$(read_line "$request_file")"
  if [[ -n "$present" && "${present%% *}" != "${wanted%% *}" ]]; then
    fail "this node was asked to '$present' already; let it finish, or remove its volume to start over"
  fi
  if [[ "$wanted" == initialize && -s "$system_identifier_file" ]]; then
    fail "this volume had data of the cluster with system identifier $(read_line "$system_identifier_file"), and that data is lost; clone it from another server, or remove the volume to begin a new cluster"
  fi
  durable_write "$request_file" "$wanted"$'\n'
}

# initialize_data: a step of the main loop. First data needs only one fsync at the end, because a retry makes it again.
initialize_data() {
  local new_id
  begin_new_data
  if [[ -d "$restored_dir" ]]; then
    new_data_dir="$restored_dir" # stays there until the last rename, so that a retry finds it
    set_new_passwords
  else
    make_first_data
  fi
  initdb --sync-only --pgdata "$new_data_dir" >/dev/null || fail "fsync of the new data failed; look at the volume's disk"
  adopt_new_data "$new_id"
}

make_first_data() {
  initdb --pgdata "$new_data_dir" --no-sync --no-instructions --data-checksums --wal-segsize "$(new_segment_size)" --encoding UTF8 \
    --locale-provider builtin --locale C.UTF-8 --username postgres --pwfile "${secret_files[superuser_password]}" \
    --auth-local peer --auth-host scram-sha-256 >/dev/null ||
    fail "initdb failed; see the lines above it in the log"
  # Single-user mode would go on with initdb's OIDs. pg_dump takes an extension with such an OID for built in, and omits it.
  pg_resetwal --next-oid 16384 --pgdata "$new_data_dir" >/dev/null || fail "pg_resetwal failed; see the line above it in the log"
  # template1 first: the role pgraft_replication is made there
  single_user template1 -c fsync=off < <(first_statements) || fail "making the roles and the database app failed; see the log"
  single_user postgres -c fsync=off < <(postgres_statements) ||
    fail "making the extension pgraft and the rights of pgraft_replication failed in database postgres; see the log"
}

# single_user <database> [options]: runs statements from standard input, one per line, in single-user mode. Stops at the
# first error. No statement is logged, whatever restored data has set, because it may contain a password.
single_user() {
  single_user_postgres -D "$new_data_dir" -c exit_on_error=on -c log_min_error_statement=panic -c log_checkpoints=off \
    -c log_statement=none -c log_min_duration_statement=-1 -c log_min_duration_sample=-1 -c log_transaction_sample_rate=0 \
    -c debug_print_parse=off -c debug_print_rewritten=off -c debug_print_plan=off \
    -c jit=off "${@:2}" "$1" >/dev/null
}

# The database app is copied from template1 while that has the extension; databases that users create do not get it. In
# pg_catalog, the extension is found with any search_path and survives DROP SCHEMA public.
#
# template0 gets the libc provider: a CREATE DATABASE that names a locale but no provider, as dumps of older versions
# do, means a locale of the operating system.
#
# The replication password is random, so more SCRAM iterations add no protection. They would delay each new stream, and
# so every failover, by 10 ms.
first_statements() {
  local replication_password application_password
  replication_password="$(read_line "${secret_files[replication_password]}")"
  application_password="$(read_line "${secret_files[application_password]}")"
  printf '%s;\n' \
    'CREATE EXTENSION pgraft SCHEMA pg_catalog' \
    'CREATE ROLE pgraft_admin NOLOGIN' \
    'SET scram_iterations = 1' \
    "CREATE ROLE pgraft_replication LOGIN REPLICATION PASSWORD $(sql_literal "$replication_password")" \
    'RESET scram_iterations' \
    "CREATE ROLE app LOGIN PASSWORD $(sql_literal "$application_password")" \
    'CREATE DATABASE app OWNER app' \
    "UPDATE pg_database SET datlocprovider = 'c', datlocale = NULL, datcollate = 'C' WHERE datname = 'template0'" \
    'DROP EXTENSION pgraft'
}

# postgres_statements: sets up the servers' access to each other. single_user needs it as one line without comments.
postgres_statements() {
  if [[ ",${PGRAFT_PRELOAD_LIBRARIES:-}," == *,pg_stat_statements,* ]]; then
    printf '%s;\n' 'CREATE EXTENSION pg_stat_statements' # dashboards look for it there
  fi
  grep -v '^ *--' "$extension_dir/pgraft-way-in.sql" | tr '\n' ' '
}

# sql_literal <text>: standard_conforming_strings is on, so only the apostrophe needs care.
sql_literal() {
  local apostrophe="'"
  printf "'%s'" "${1//$apostrophe/$apostrophe$apostrophe}"
}

# new_segment_size: prints the WAL segment size for new data, in MB. Small segments shorten a failover: before the first
# commit, the promotion copies a segment and each standby creates one (docs/reference/performance.md). A user's own archiving has
# a cost per file, so it gets PostgreSQL's default (decision 0020).
new_segment_size() {
  if [[ "${PGRAFT_POSTGRES_SETTINGS:-}" =~ (^|$'\n')archive_mode\ =\ \'(on|always)\' ]]; then
    printf '16'
  else
    printf '4'
  fi
}
