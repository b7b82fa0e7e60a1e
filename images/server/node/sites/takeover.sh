# shellcheck shell=bash
#
# What a server of a standby cluster lacks to take over. It measures by itself, because the source's deploys change the
# answer, and an alert cannot wait for a command. scripts/status/takeover.ts has the list, and the words.
#
#   cluster/follow/own-store  the settings of read_store for its own backups, or `none`
#   takeover/backups          in the socket directory: `yes`, `none`, or why the last trial of that store has failed
#   takeover/metrics          there too; follow-health.pl adds it to /metrics

readonly own_store_file="$follow_dir/own-store"
readonly takeover_dir="$socket_dir/takeover"
readonly takeover_seconds=300

# The roles with a certificate, here or at the source, whose CA this server lacks. The mark in the salt is that of
# scripts/catalog/passwords.ts, and the CA's serial number that of client-certificate.ts.
readonly locked_out_roles="SELECT translate(quote_ident(rolname), E'\n', ' ') FROM pg_authid
  WHERE rolcanlogin AND (starts_with(split_part(rolpassword, ':', 2), encode('certificate.', 'base64'))
    OR EXISTS (SELECT FROM pg_hba_file_rules WHERE auth_method = 'cert' AND rolname = ANY (user_name)))
  AND NOT EXISTS (
    SELECT FROM regexp_matches(pg_read_file(nullif(current_setting('ssl_ca_file'), '')), 'BEGIN CERTIFICATE-----([^-]+)', 'g') pem
    WHERE position(substr(sha256(convert_to(rolname, 'UTF8') || '\x00'::bytea || convert_to(rolpassword, 'UTF8')), 1, 16)
      IN decode(pem[1], 'base64')) > 0)
  ORDER BY 1"

# A short form of scripts/status/dependencies.ts.
readonly extension_libraries="SELECT DISTINCT regexp_replace(probin, '^.libdir/', '') FROM pg_proc
  JOIN pg_depend ON classid = 'pg_proc'::regclass AND objid = pg_proc.oid AND deptype = 'e'
  WHERE probin ~ '^(.libdir/)?[^/]+\$' AND current_setting('dynamic_library_path') = '\$libdir'"

command_takeover() {
  local given
  is_following || fail "this server follows no archive"
  case "$1" in
    measure)
      given="$(cat)"
      [[ -z "$given" ]] || durable_write "$own_store_file" "$given"$'\n'
      measure_takeover --wait 60
      ;;
    status) print_takeover_status ;;
    *) fail "'$1' is nothing that takeover does; use measure or status" ;;
  esac
}

# watch_takeover: for the upkeep, which must not wait for a store. A failed trial is repeated at once.
watch_takeover() {
  local measured
  is_following && ! is_promoting && postgresql_runs || return 0
  measured="$(stat --format %Y "$takeover_dir/metrics" 2>/dev/null)" || measured=0
  if ((EPOCHSECONDS - measured >= takeover_seconds)) || grep -qsvx 'yes\|none' "$takeover_dir/backups"; then
    measure_takeover --nonblock </dev/null >/dev/null 2>&1 &
  fi
}

# measure_takeover <options of flock>: what is not known has no metric.
measure_takeover() (
  local lock what lacking
  make_private_directory "$takeover_dir"
  exec {lock}>>"$takeover_dir/lock"
  flock "$@" "$lock" || exit
  if [[ -s "$own_store_file" ]]; then
    atomic_write "$takeover_dir/backups" "$(try_own_store)"
  else
    rm -f "$takeover_dir/backups"
  fi
  atomic_write "$takeover_dir/metrics" "$(
    printf '# HELP pgraft_standby_cluster_lacks Whether this server lacks that to take over.\n'
    printf '# TYPE pgraft_standby_cluster_lacks gauge\n'
    for what in libraries limits logins backups; do
      lacking="$("lacking_$what")" || continue
      printf 'pgraft_standby_cluster_lacks{what="%s"} %s\n' "$what" $((${#lacking} > 0))
    done
  )"
)

print_takeover_status() {
  local logins
  logins="$(lacking_logins)" || fail "the query for the roles that need a client certificate has failed"
  lacking_limits | sed 's/^/limit=/'
  [[ -z "$logins" ]] || printf 'login=%s\n' "${logins//$'\n'/$'\n'login=}"
  [[ ! -e "$takeover_dir/backups" ]] || printf 'backups=%s\n' "$(read_line "$takeover_dir/backups")"
}

# The four below print what is lacking, and are false if that is not known.

lacking_libraries() {
  local names name database directory="$node_root/usr/lib/postgresql/$major/lib" found='' is_known=yes
  names="$(ask_database postgres 'SELECT datcollate FROM pg_database UNION SELECT datctype FROM pg_database')" || return
  while read -r name; do
    [[ -z "$(env LC_ALL="$name" locale 2>&1 >/dev/null)" ]] || found="$name"
  done <<<"$names"
  while [[ -z "$found" ]] && IFS= read -r -d '' database; do
    names="$(ask_database "$database" "$extension_libraries")" || is_known=no
    for name in $names; do
      [[ -e "$directory/$name" || -e "$directory/$name.so" ]] || found="$name"
    done
  done < <(ask_database postgres 'SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2' --record-separator-zero)
  printf '%s' "$found"
  [[ -n "$found" || "$is_known" == yes ]]
}

lacking_limits() {
  limit_settings | tr -d "'"
}

lacking_logins() {
  ask_database postgres "$locked_out_roles"
}

lacking_backups() {
  local result
  result="$(read_line "$takeover_dir/backups")"
  [[ -n "$result" && "$result" != none ]] || return
  [[ "$result" == yes ]] || printf '%s' "$result"
}

# ask_database <name> <statement> [options of psql]: the owner of a database can put functions into its schema public.
ask_database() {
  PGDATABASE="$1" PGCONNECT_TIMEOUT=5 PGOPTIONS="$superuser_options $unaudited -c search_path=pg_catalog -c statement_timeout=5000" \
    psql -X -A -t -q --no-password --host "$socket_dir" --username postgres --command "$2" "${@:3}" </dev/null
}

# try_own_store: prints the line of takeover/backups. Settings without S3 keys take those of the source's archive, as the
# first backup will, so new keys need not be sent twice.
try_own_store() {
  local settings output status=0
  settings="$(<"$own_store_file")"
  [[ "$settings" != none ]] || { echo none && return; }
  if [[ "$settings" == *repo1-type=s3* && "$settings" != *@(repo1-s3-key|metadata_service)=* ]]; then
    settings+=$'\n'"$(grep '^repo1-s3-key' "$follow_dir/store/store.conf")"
  fi
  # shellcheck disable=SC2016 # for the inner shell
  output="$(timeout 30 bash -c 'source "$1"; restore_dir="$takeover_dir"; command_try_backups' bash "$node_library/pgraft-node" <<<"$settings" 2>&1)" ||
    status=$?
  case "$status" in
    0) echo yes ;;
    124) echo 'the backup store has not answered within 30 s' ;;
    *) tail -n 1 <<<"${output:-the test of the backup store has ended with status $status}" | sed 's/^pgraft-node: //' ;;
  esac
}
