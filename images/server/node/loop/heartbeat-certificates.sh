# shellcheck shell=bash
#
# Stops the heartbeat's calls shortly before clients reject the cluster's certificate, which the servers and the poolers
# share. A deploy renews it long before that (dueAt in cluster/certificates.ts), so the calls stop only if nobody deploys.
# The limit is least_certificate_days, or least_certificate_percent of its life if that is shorter (lib/constants.sh).

# judge_certificates: adds to the caller's `faults`. A chain or a bundle may have certificates that no client needs, such
# as the expired predecessor of a CA. So a CA counts only if no path to a root is left without it.
judge_certificates() {
  local chain authorities lasting_chain lasting_authorities
  has_tls || return 0
  if ! {
    chain="$(sed -n '/^-----BEGIN CERTIFICATE-----$/,/^-----END CERTIFICATE-----$/p' "$certificate_file")" &&
      authorities="$(sed -n 's/^authority=//p' "$tls_file" | base64 -d)" &&
      lasting_chain="$(lasting_certificates "$chain")" && lasting_authorities="$(lasting_certificates "$authorities")"
  } 2>/dev/null; then
    faults+=('the TLS certificate or its CA cannot be read; npm start sends them again')
  elif [[ "$lasting_chain" != "${chain%%-----END*}"* ]]; then
    faults+=('the TLS certificate is about to expire, or has expired')
  elif [[ "$lasting_chain$lasting_authorities" != "$chain$authorities" ]] &&
    ! openssl verify -no_check_time -trusted <(printf '%s\n' "$lasting_authorities") \
      -untrusted <(printf '%s\n' "$lasting_chain") <<<"$chain" &>/dev/null; then
    faults+=('a CA of the TLS certificate is about to expire, or has expired')
  fi
}

# lasting_certificates <PEM>: prints those that have enough time left, in their order. Fails if it finds no certificate.
lasting_certificates() {
  local times line from until left lasts=0
  times="$(openssl crl2pkcs7 -nocrl -certfile /dev/stdin <<<"$1" | openssl pkcs7 -print_certs -text -noout |
    sed -nE 's/^ +Not (Before|After ): //p' | date --file=- +%s)" && [[ -n "$times" ]] || return 1
  while IFS= read -r line; do
    if [[ "$line" == '-----BEGIN CERTIFICATE-----' ]]; then
      { read -r from && read -r until; } <&3 || return 1
      left=$((until - EPOCHSECONDS))
      lasts=$((left >= least_certificate_days * 86400 || left * 100 >= (until - from) * least_certificate_percent))
    fi
    ((!lasts)) || printf '%s\n' "$line"
  done <<<"$1" 3<<<"$times"
}
