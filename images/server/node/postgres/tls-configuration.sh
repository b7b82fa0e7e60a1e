# shellcheck shell=bash
#
# Derives from the stored TLS state (tls.sh) the files that PostgreSQL and the Raft member read: tls.conf, server.pem,
# pg_hba.conf and links. All of them are reloadable.
#
# Nothing that is wrong with that state stops a server (R33). Servers do not check each other's certificates, so any
# certificate keeps replication and elections going.

# The cluster sets these while it has TLS. Without it they are the user's.
readonly tls_settings=(ssl ssl_cert_file ssl_key_file)

is_tls_required() {
  [[ "${PGRAFT_TLS:-}" == required ]]
}

has_tls() {
  is_tls_required || [[ -e "$tls_file" ]] || grep -qs " ${tls_file##*/}\$" "$checksums_file"
}

# write_tls_configuration: the main loop, `tls` and `access` call it. The lock keeps an older state from being written last.
write_tls_configuration() {
  local lock links=accept clients=allow
  exec {lock}<"$configuration_dir"
  flock "$lock"
  if has_tls; then
    write_certificate
    links="$(tls_mode links 'accept|dial|require' dial)"
    clients="$(tls_mode clients 'allow|require' require)"
    atomic_write "$tls_conf_file" "$(tls_conf)"
  else
    atomic_write "$tls_conf_file" '# The cluster has no TLS.'
  fi
  atomic_write "$configuration_dir/pg_hba.conf" "$(pg_hba_conf "$clients")"
  atomic_write "$links_file" "$links"
  [[ ! -e "$certificate_file" ]] || has_tls || rm "$certificate_file"
  exec {lock}<&-
}

# One file has the key and the certificate, so that no reload finds half of a pair.
tls_conf() {
  setting ssl on
  setting ssl_cert_file "$certificate_file"
  setting ssl_key_file "$certificate_file"
  client_authority_conf
}

# tls_mode <key> <values> <otherwise>: a damaged file still counts here, because damage makes no other valid word. The
# callers' last resorts send nothing in plain text, and reach servers on every step.
tls_mode() {
  local line
  if is_tls_required; then
    printf require
  elif line="$(grep -ahsxE -m 1 "$1=($2)" "$tls_file" || grep -ahsxE -m 1 "$1=($2)" "$tls_file.damaged")"; then
    printf '%s' "${line#*=}"
  else
    printf '%s' "$3"
  fi
}

# write_certificate: without a usable one, keeps what this container has, or makes a self-signed one.
write_certificate() {
  local -A tls=()
  local line text problem='no intact certificate is stored'
  if [[ -f "$tls_file" ]] && ! is_tls_damaged; then
    while IFS= read -r line; do
      [[ ! "$line" =~ ^(certificate|key|authority)= ]] || tls["${line%%=*}"]="${line#*=}"
    done <"$tls_file"
    text="$({ pem_of key && echo && pem_of certificate; } 2>/dev/null)" || true
    ! has_content "$certificate_file" "$text"$'\n' || return 0
    problem="$(certificate_problem 2>/dev/null)" # a newer OpenSSL may reject what an older one took
    if [[ -z "$problem" ]]; then
      atomic_write "$certificate_file" "$text"
      return
    fi
  fi
  [[ ! -s "$certificate_file" ]] || return 0
  note "a self-signed certificate is used until npm start sends the cluster's, and clients that verify it are refused: ${problem%%;*}"
  text="$(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout - -subj /CN=pgraft -days 1 2>/dev/null)" ||
    fail "openssl cannot make a certificate; build the image again"
  atomic_write "$certificate_file" "$text"
}

# member_tls_options: prints the options of a connection to another server, as server/standby_steps.c has them.
member_tls_options() {
  if [[ "$(read_line "$links_file")" == @(dial|require) ]]; then
    printf ' %s' "$verified_tls"
  fi
}

readonly verified_tls='sslmode=require channel_binding=require sslrootcert=/nonexistent'
