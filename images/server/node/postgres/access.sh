# shellcheck shell=bash
#
# `access`: who may log in from where. A deploy computes the rules (scripts/operations/access), and each server keeps
# them in its volume, under a line with their checksum. The data directory has a copy, so a clone and a restored backup
# have rules before they admit a client. The server's own file comes first. If the file that counts is damaged, only
# the cluster's own roles log in over TCP.

access_in_force_ms=20000

# Without TLS a hostssl line has an error too, but it is loaded.
readonly access_errors="
  SELECT string_agg(format('line %s: %s', line_number, coalesce(error, 'it is not valid')), '; ')
  FROM pg_hba_file_rules WHERE type IS NULL"

command_access() {
  case "$1" in
    show) show_access ;;
    set) set_access ;;
    close) close_access ;;
    *) fail "'$1' is nothing that access does; use show, set or close" ;;
  esac
}

# show_access: prints `closed` if it is, and then the first intact rules as they were sent.
show_access() {
  ! is_access_closed || echo closed
  intact_access "$access_file" || intact_access "$access_copy_file" || true
}

# set_access: replaces the rules with standard input, and returns when they are in force. Idempotent.
set_access() {
  local text lock
  text="$(access_input)"
  [[ "$text" != *$'\nclient_authority='* ]] || refuse_tls_overrides "$data_dir" ssl_ca_file
  text="$(cksum <<<"$text")"$'\n'"$text"$'\n'
  lock_access
  try_access "$text"
  durable_write "$access_file" "$text"
  write_tls_configuration
  signal_postmaster HUP # also if the data's disk is full
  copy_access
  exec {lock}<&-
  await_access
}

# close_access: before the first data, which may be a backup from before the rules.
close_access() {
  local lock
  lock_access
  durable_write "$access_file" $'closed\n'
}

# lock_access: sets the caller's `lock`.
lock_access() {
  make_private_directory "$cluster_dir" "$configuration_dir"
  exec {lock}<"$cluster_dir"
  flock -w 10 "$lock" || fail "another pgraft-node has not finished in 10 s; try again when it has"
}

# access_input: validates and prints standard input.
access_input() {
  local line last='' rule='^hba=host(ssl)? all,replication [^ #]+ [[:alnum:]_.:/-]+ (scram-sha-256|cert|reject)$'
  while IFS= read -r line; do
    if [[ "$line" == client_authority=* ]]; then
      base64 -d <<<"${line#*=}" 2>/dev/null | openssl crl2pkcs7 -nocrl -certfile /dev/stdin 2>/dev/null |
        openssl pkcs7 -print_certs -noout 2>/dev/null | grep subject >/dev/null ||
        fail "client_authority cannot be read; give certificates in PEM format, as base64 on one line"
    elif [[ "$line" != end && "$line" != policy=* && ! "$line" =~ $rule ]]; then
      fail "'${line:0:200}' is no access rule; give policy, hba and client_authority, and scram-sha-256, cert or reject as the method"
    fi
    printf '%s\n' "$line"
    last="$line"
  done
  [[ "$last" == end ]] || fail "the access rules are not whole; finish them with the line 'end'"
}

# try_access <content>: before it is stored, because PostgreSQL does not start with a line that it cannot read.
try_access() {
  local problem
  [[ "$(current_phase)" == running ]] || return 0
  printf '%s' "$1" >"$configuration_dir/access.tried"
  access_file="$configuration_dir/access.tried" write_tls_configuration
  problem="$(local_query "$access_errors" 2>&1)" || problem="they cannot be checked: $problem"
  [[ -n "$problem" ]] || return 0
  write_tls_configuration
  fail "PostgreSQL does not take the access rules, and keeps the former ones: $(one_line "$problem")"
}

# await_access: a new session has the postmaster's time of the last reload, which includes pg_hba.conf. A postmaster
# that accepts no connection yet takes the signal before it does.
await_access() {
  local until since="$EPOCHREALTIME"
  clock
  until=$((now + access_in_force_ms))
  while signal_postmaster HUP && [[ "$(current_phase)" == running ]]; do
    [[ "$(try_local_query "SELECT pg_conf_load_time() >= to_timestamp($since)")" != t ]] || return 0
    clock
    ((now < until)) || fail "the access rules are stored, but PostgreSQL has not loaded them; see the server's log"
    tick 0.2
  done
}

# copy_access: into the data directory, if there is one.
copy_access() {
  local text
  [[ -e "$data_dir/PG_VERSION" ]] && text="$(intact_access "$access_file")" || return 0
  durable_write "$access_copy_file" "$(cksum <<<"$text")"$'\n'"$text"$'\n'
}

# intact_access <file>: prints its rules. Fails if it is missing or damaged.
intact_access() {
  local text
  [[ -f "$1" ]] && text="$(tr '\0' '?' <"$1")" || return 1
  [[ "${text%%$'\n'*}" == "$(cksum <<<"${text#*$'\n'}")" ]] && printf '%s\n' "${text#*$'\n'}"
}

# access_in_force: prints the rules that count, or nothing if there are none. Fails if the server is closed.
access_in_force() {
  if [[ -e "$access_file" ]]; then
    intact_access "$access_file"
  elif [[ -e "$access_copy_file" ]]; then
    intact_access "$access_copy_file"
  fi
}

is_access_closed() {
  ! access_in_force >/dev/null
}

# access_hba: prints the lines of pg_hba.conf for TCP; nothing if every role may log in from anywhere by its password.
access_hba() {
  local text name
  if text="$(access_in_force)"; then
    [[ $'\n'"$text" == *$'\nhba='* ]] || return 0
    name="$(cksum <<<"$text")"
  else
    text='hba=host all,replication all all reject' name=closed
  fi
  printf '# access rules: %s\n' "${name%% *}" # for npm run status
  printf '%s\n' 'host all,replication postgres,"/^pgraft_" all scram-sha-256'
  sed -n 's/^hba=//p' <<<"$text"
}

# client_authority_conf: writes the clients' CAs, and prints their setting.
client_authority_conf() {
  local text authority
  text="$(access_in_force)" || return 0
  authority="$(sed -n 's/^client_authority=//p' <<<"$text" | base64 -d)"
  if [[ -n "$authority" ]]; then
    atomic_write "$client_authority_file" "$authority"
    setting ssl_ca_file "$client_authority_file"
  fi
}
