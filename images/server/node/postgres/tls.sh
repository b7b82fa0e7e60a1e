# shellcheck shell=bash
#
# `tls` and `secret tls`: the certificate, and how far servers and clients must use TLS (decision 0033). The whole state
# is one file in the volume, so it changes atomically. tls-configuration.sh derives from it what PostgreSQL reads.

readonly tls_keys=(certificate key authority authority_key links clients)
tls_in_force_ms=20000

# command_tls: replaces the state with the key=value lines on standard input. Without any, turns TLS off. Idempotent.
command_tls() {
  local -A tls=()
  local lock
  read_tls_input
  if ((${#tls[@]} > 0)); then
    refuse_tls_overrides "$data_dir"
  elif is_tls_required; then
    fail "TLS cannot be turned off on this server, which has PGRAFT_TLS=required; send a certificate"
  fi
  make_private_directory "$cluster_dir" "$configuration_dir"
  exec {lock}<"$cluster_dir"
  flock -w 10 "$lock" || fail "another pgraft-node has not finished in 10 s; try again when it has"
  store_tls
  write_tls_configuration
  exec {lock}<&-
  await_tls
}

# read_tls_input: fills the caller's `tls` from standard input, and validates it. No error quotes a key.
read_tls_input() {
  local line key problem
  while IFS= read -r line || [[ -n "$line" ]]; do
    [[ -n "$line" ]] || continue
    key="${line%%=*}"
    [[ "$line" == *=* && "$key" =~ ^[a-z_]+$ && " ${tls_keys[*]} " == *" $key "* ]] ||
      fail "line $((${#tls[@]} + 1)) is no TLS setting; give key=value lines with the keys ${tls_keys[*]}, and PEM as base64 on one line"
    [[ -z "${tls[$key]+given}" ]] || fail "setting '$key' is given twice; give it once"
    tls["$key"]="${line#*=}"
  done
  ((${#tls[@]} > 0)) || return 0
  for key in certificate key authority ${tls[authority_key]+authority_key}; do
    [[ -n "${tls[$key]:-}" ]] || fail "'$key' is missing or empty; give certificate, key, authority, links and clients"
    pem_of "$key" &>/dev/null || fail "'$key' is not base64; give its PEM text as base64 on one line"
  done
  [[ "${tls[links]:-}" == @(accept|dial|require) ]] || fail "links is '${tls[links]:-}'; give accept, dial or require"
  [[ "${tls[clients]:-}" == @(allow|require) ]] || fail "clients is '${tls[clients]:-}'; give allow or require"
  problem="$(certificate_problem)"
  [[ -z "$problem" ]] || fail "$problem"
}

# pem_of <key>: prints that value of the caller's `tls`, decoded. Bash passes it on through a pipe, never as an argument.
pem_of() {
  printf '%s' "${tls[$1]:-}" | base64 -d
}

# certificate_problem: prints why the servers could not use the certificate in the caller's `tls`, and the remedy. Dates
# do not count: the servers work with an expired one.
certificate_problem() {
  local text public
  if ! text="$(openssl x509 -noout -text -in <(pem_of certificate) 2>/dev/null)"; then
    printf 'the certificate cannot be read; give it in PEM format'
  elif ! public="$(openssl pkey -pubout -passin pass: -in <(pem_of key) 2>/dev/null)"; then
    printf "the certificate's key cannot be read; give it in PEM format, without a passphrase"
  elif [[ "$public" != "$(openssl x509 -noout -pubkey -in <(pem_of certificate))" ]]; then
    printf "the key does not belong to the certificate; give its own key, and put the server's certificate first in a chain"
  elif [[ "$text" =~ 'Signature Algorithm: '(ED25519|ED448) ]]; then
    printf 'the certificate is signed with %s, which breaks the channel binding of logins; have it signed with ECDSA or RSA' "${BASH_REMATCH[1]}"
  elif ! text="$(openssl verify -no_check_time -partial_chain -auth_level 2 -purpose sslserver \
    -trusted <(pem_of authority) -untrusted <(pem_of certificate) <(pem_of certificate) 2>&1)"; then
    [[ "$text" =~ 'lookup: '([^$'\n']+) ]] && text="${BASH_REMATCH[1]}" || text='the authority or the chain cannot be read'
    printf "the certificate is not accepted (%s); give a server's certificate with its chain and its authority, and keys of at least 2048 bits (RSA) or 224 bits (ECDSA)" "$text"
  fi
}

# refuse_tls_overrides <data directory> [further settings...]: postgresql.auto.conf would win over the cluster's settings.
refuse_tls_overrides() {
  local name
  for name in "${tls_settings[@]}" "${@:2}"; do
    ! grep -qsiE "^[[:space:]]*${name}[[:space:]=]" "$1/postgresql.auto.conf" ||
      fail "ALTER SYSTEM has set $name on this server, which would override the cluster's TLS; run ALTER SYSTEM RESET $name there"
  done
}

# tls_text: prints the caller's `tls` as it is stored.
tls_text() {
  local key
  for key in "${tls_keys[@]}"; do
    [[ -z "${tls[$key]:-}" ]] || printf '%s=%s\n' "$key" "${tls[$key]}"
  done
}

# store_tls: a file without a checksum is valid, and a checksum without its file is damage. Hence the order of removal.
store_tls() {
  if ((${#tls[@]} > 0)); then
    write_checked "$tls_file" "$(tls_text)"$'\n'
  else
    forget_checksum "$tls_file"
    durable_remove "$tls_file"
  fi
  durable_remove "$tls_file.damaged" "$tls_file.new"
}

is_tls_damaged() {
  is_named "$(damaged_files)" "$tls_file"
}

# print_tls: damaged state is an error, because no output would mean that the cluster has no authority.
print_tls() {
  ! is_tls_damaged || fail_as tls-damaged "the TLS state of this server is damaged or gone; run npm start, which sends it again"
  [[ ! -f "$tls_file" ]] || cat "$tls_file"
}

# await_tls: signals repeatedly, because a process that is just starting may miss a signal.
await_tls() {
  local pending until
  clock
  until=$((now + tls_in_force_ms))
  while true; do
    reload_keys
    tick
    pending="$(pending_tls)"
    [[ -n "$pending" ]] || return 0
    clock
    ((now < until)) || fail "TLS is stored, but after $((tls_in_force_ms / 1000)) s $pending; see the server's log, then deploy again"
    tick 0.2
  done
}

# pending_tls: prints what is not in force yet. A process that does not run takes everything at its start.
pending_tls() {
  local pid used links
  links="$(read_line "$links_file")"
  read -r pid used <<<"$(read_line "$links_file.used")"
  if [[ -n "$pid" && "$used" != "$links" ]] && is_alive "$pid"; then
    printf 'the Raft member does not use links=%s' "$links"
  elif ((${#tls[@]} == 0)) || [[ "$(current_phase)" != running ]]; then
    return
  elif ! serves_certificate; then
    printf 'PostgreSQL does not present the certificate'
  elif [[ "$links" != accept && "$(try_local_query "$plain_streams")" == [1-9]* ]]; then
    printf 'WAL is still streamed without verified TLS'
  fi
}

readonly plain_streams="SELECT count(*) FROM pg_stat_wal_receiver WHERE conninfo NOT LIKE '%channel_binding=require%'"

# serves_certificate: the postmaster loads pg_hba.conf in the same reload, so this shows that it is in force too.
serves_certificate() {
  local served
  served="$(timeout 5 openssl s_client -starttls postgres -connect "$(own_address):$postgres_port" </dev/null 2>/dev/null)" || true
  [[ "$(openssl x509 <<<"$served" 2>/dev/null)" == "$(openssl x509 -in <(pem_of certificate))" ]]
}
