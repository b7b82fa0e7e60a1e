# shellcheck shell=bash
#
# Finds mistakes in the settings of an S3 store within seconds, and names their causes. pgBackRest retries every error of
# a connection for minutes. That is right once a store is known to work.

# expect_store <directory of store.conf>: fails if the store cannot work as it is set. One that is only slow passes.
expect_store() {
  local host port output named status=0
  [[ "$(store_option "$1" type)" == s3 ]] || return 0
  host="$(store_option "$1" s3-endpoint)"
  port="$(store_option "$1" storage-port)"
  [[ "$(store_option "$1" s3-uri-style)" == path ]] || host="$(store_option "$1" s3-bucket).$host"
  # Only a handshake: pgBackRest, with a timeout as short as the next, cannot tell a distant store from a silent one.
  output="$(LC_ALL=C timeout 5 openssl s_client -connect "$host:${port:-443}" 2>&1 </dev/null)" || status=$?
  if ((status != 0)) && output="$(connection_problem "$host:${port:-443}" "$status" "$output")"; then
    fail "the backup store cannot be used: $output$(style_hint "$1" "$output")"
  fi
  output="$(probe_store "$1" repo-ls)" && return
  # A listing begins with a HEAD, whose answer has no body. The answer to a GET has the name of the error.
  if [[ "$(failed_request "$output")" == HeadObject* ]]; then
    named="$(probe_store "$1" repo-get --raw --ignore-missing missing)" || true
    [[ "$named" != *'<Code>'* || "$named" == *'<Code>AccessDenied<'* ]] || output="$named"
  fi
  output="$(s3_problem "$output")" || return 0
  fail "the backup store cannot be used: $output$(style_hint "$1" "$output")"
}

# probe_store <directory of store.conf> <command of pgBackRest...>
probe_store() {
  timeout 4 pgbackrest --config-include-path="$1" --io-timeout=500ms "${@:2}" 2>&1 </dev/null
}

# style_hint <directory of store.conf> <problem>: in host style, the store needs a name and a certificate for each bucket.
style_hint() {
  [[ "$(store_option "$1" s3-uri-style)" != path && "$2" =~ 'is not found'|'for another host' ]] || return 0
  printf ". If the store has no host name for each bucket, set backup.s3.uriStyle to 'path'"
}

# store_option <directory of store.conf> <name without repo1->
store_option() {
  sed -n "s/^repo1-$2=//p" "$1/store.conf"
}

# connection_problem <host:port> <status of timeout> <output of openssl>: prints the cause and the fix, or is false.
connection_problem() {
  local fix='correct backup.s3.endpoint, which containers must be able to reach'
  case "$2 $3" in
    '124 '*) printf '%s does not answer within 5 s; look for a firewall, or %s' "$1" "$fix" ;;
    *'Connection refused'*) printf 'nothing listens at %s; start the store, or %s' "$1" "$fix" ;;
    *BIO_lookup*) printf 'the name %s is not found; %s' "${1%:*}" "$fix" ;;
    *BIO_connect*) printf 'there is no route to %s; %s' "$1" "$fix" ;;
    *) s3_problem "$3" ;;
  esac
}

# failed_request <output of pgBackRest>: names the request as the S3 API does, with its key or its prefix.
failed_request() {
  local verb path query operation request='Path/Query \*\*\*:[[:space:]]+([A-Z]+) ([^?[:space:]]*)([?][^[:space:]]*)?'
  [[ "$1" =~ $request ]] || return 0
  verb="${BASH_REMATCH[1]}" path="${BASH_REMATCH[2]}" query="${BASH_REMATCH[3]}"
  case "$verb $query" in
    'GET '*[?\&]list-type=*) operation=ListObjectsV2 ;;
    'POST ?delete'*) operation=DeleteObjects ;;
    'POST ?uploads'*) operation=CreateMultipartUpload ;;
    'POST '*) operation=CompleteMultipartUpload ;;
    'PUT '*[?\&]uploadId=*) operation=UploadPart ;;
    *) operation="${verb,,}" operation="${operation^}Object" ;;
  esac
  path="${path%/}"
  request="$operation${path:+ on $path}"
  [[ ! "$query" =~ [?\&]prefix=([^\&]*) ]] || request+=" with the prefix ${BASH_REMATCH[1]}"
  printf '%b' "${request//%/\\x}"
}

# clock_difference <output of pgBackRest>: prints the minutes, and is false within the 15 that Amazon allows. The answer to
# a HEAD does not name its error, but it has the store's time.
clock_difference() {
  local seconds header='Response Headers.*[[:space:]]date: ([A-Za-z]{3}, [0-9]{2} [A-Za-z]{3} [0-9]{4} [0-9:]{8} GMT)'
  [[ "$1" =~ $header ]] && seconds="$(date --date="${BASH_REMATCH[1]}" +%s 2>/dev/null)" || return 1
  seconds=$((seconds > EPOCHSECONDS ? seconds - EPOCHSECONDS : EPOCHSECONDS - seconds))
  ((seconds > 900)) && printf '%s' $(((seconds + 30) / 60))
}

# s3_problem <output of pgBackRest>: prints the cause and the fix. False for other errors, which may be transient.
s3_problem() {
  local minutes path='' request='Path/Query \*\*\*:[[:space:]]+[A-Z]+ ([^?[:space:]]*)'
  local untrusted="unable to verify certificate presented by [^[]*\[[0-9]+\] ([a-zA-Z' -]*[a-z])"
  [[ ! "$1" =~ $request || "${BASH_REMATCH[1]}" == / ]] || path=" (${BASH_REMATCH[1]%/})"
  case "$1" in
    *'wrong version number'* | *'packet length too long'* | *'record layer failure'*)
      printf 'the store answers without TLS, and backups need HTTPS; give it a certificate, and name that in backup.s3.certificate unless a public CA signed it'
      ;;
    *'unable to verify certificate'*)
      [[ "$1" =~ $untrusted ]] || true
      printf "the store's certificate is not trusted (%s); renew it, or name the PEM file of its CA in backup.s3.certificate" "${BASH_REMATCH[1]:-}"
      ;;
    *'unable to find hostname'*)
      printf "the store's certificate is for another host; set backup.s3.endpoint to a host name that is in the certificate"
      ;;
    *NoSuchBucket*)
      printf 'the store has no such bucket%s; create it, or if it was moved, write its new place in backup.s3' "$path"
      ;;
    *PermanentRedirect* | *AuthorizationHeaderMalformed* | *IllegalLocationConstraint* | *'request failed with 30'[0-9]*)
      printf 'the bucket is in another region or at another endpoint%s; correct backup.s3.region and backup.s3.endpoint' "$path"
      ;;
    *RequestTimeTooSkewed*)
      printf "the store's clock and this machine's differ too much (RequestTimeTooSkewed); correct the clock that is wrong"
      ;;
    *SecondLevelDomainForbidden*)
      printf "the store wants the bucket in its host name (SecondLevelDomainForbidden); set backup.s3.uriStyle to 'host'"
      ;;
    *'request failed with 40'[13]*)
      request="$(failed_request "$1")"
      if [[ "$request" == HeadObject* ]] && minutes="$(clock_difference "$1")"; then
        printf "the store refuses access (%s), and its clock and this machine's differ by %s minutes; correct the clock that is wrong" "$request" "$minutes"
        return
      fi
      printf 'the store refuses access%s; correct PGRAFT_S3_KEY and PGRAFT_S3_SECRET, or give those keys or the role the rights that docs/guide/bucket.md lists' "${request:+ ($request)}"
      ;;
    *'request failed with 40'[04]*'list-type='*)
      printf 'the store does not list the bucket%s; correct backup.s3.bucket, or backup.s3.endpoint if that is not its S3 port' "$path"
      ;;
    *) return 1 ;;
  esac
}

has_s3_store() {
  has_store && [[ "$(store_option "$store_dir" type)" == s3 ]]
}

# beside_archive <directory of store.conf> <seconds> <command of pgBackRest...>: for the files there, which are not encrypted.
beside_archive() {
  local path
  path="$(store_option "$1" path)"
  timeout --kill-after=1 "$2" pgbackrest --config-include-path="$1" --repo1-path="$(dirname "$path")" --repo1-cipher-type=none "${@:3}"
}
