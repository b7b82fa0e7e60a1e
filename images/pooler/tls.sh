# shellcheck shell=bash
# shellcheck disable=SC2154 # pgraft-pooler sets the variables
# Part of pgraft-pooler: TLS. PgBouncer has it with its clients, and its relay with the servers. The session address
# passes a client's TLS through to the primary.

readonly tls_file="$home/tls" # all that `tls` was given, so that it changes atomically
readonly certificate_file="$home/certificate.pem"
readonly authority_file="$home/authority.pem"

# PgBouncer keeps the value of a setting that a reload omits.
readonly without_tls=$'client_tls_sslmode = disable\nclient_tls_cert_file =\nclient_tls_key_file ='
tls_configuration="$without_tls" # lines of pgbouncer.ini
verified_name=''                 # what the relay expects of the servers' certificate

command_tls() {
  local line text='' given=''
  while IFS= read -r line; do
    [[ "$line" =~ ^((certificate|key|authority)=[A-Za-z0-9+/]+=?=?|clients=(allow|require)|name=[A-Za-z0-9_.-]+)$ ]] ||
      fail "a line is no TLS setting; give certificate, key and authority as base64, and clients=allow or clients=require"
    text+="$line"$'\n'
    [[ "$line" == name=* ]] || given+="${line%%=*}"$'\n'
  done
  if [[ -z "$text" ]]; then
    [[ "${PGRAFT_TLS:-}" != required ]] || fail "TLS cannot be turned off with PGRAFT_TLS=required"
  elif [[ "$(printf '%s' "$given" | sort)" != $'authority\ncertificate\nclients\nkey' ]]; then
    fail "give certificate, key, authority and clients, each once"
  fi
  printf '%s' "$text" | store "$tls_file"
  is_configured || return 0
  order tls
  echo reloads
}

lacks_required_tls() {
  [[ "${PGRAFT_TLS:-}" == required && ! -s "$tls_file" ]]
}

# load_tls: takes over what `tls` has stored. The caller reloads PgBouncer, whose clients stay connected.
load_tls() {
  local line before="$tls_configuration"
  local -A tls=()
  if [[ -s "$tls_file" ]]; then
    while IFS= read -r line; do
      tls["${line%%=*}"]="${line#*=}"
    done <"$tls_file"
    # one file, so that no reload finds half of a pair
    replace "$certificate_file" <<<"$(base64 -d <<<"${tls[key]}" && echo && base64 -d <<<"${tls[certificate]}")"
    replace "$authority_file" <<<"$(base64 -d <<<"${tls[authority]}")"
    [[ "${PGRAFT_TLS:-}" != required ]] || tls[clients]=require
    printf -v tls_configuration 'client_tls_sslmode = %s\nclient_tls_cert_file = %s\nclient_tls_key_file = %s' \
      "${tls[clients]}" "$certificate_file" "$certificate_file"
    [[ "${tls[name]:-}" == "$verified_name" ]] || printf 'verify %s\n' "${tls[name]:-}" >&"$relay"
    verified_name="${tls[name]:-}"
    printf 'tls %s\n' "$authority_file" >&"$relay"
    # the pool's connections from before would stay in plain text for an hour
    [[ "$before" != "$without_tls" ]] || begin_reconnect tls
  elif [[ "$before" != "$without_tls" ]]; then
    tls_configuration="$without_tls"
    echo tls >&"$relay"
  fi
}
