# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # pgraft-pooler shares the variables
# Part of pgraft-pooler: which clients PgBouncer and the session address admit. The servers see only this container's
# address, so they rely on that.

readonly access_file="$home/access" # what `access` was given; without it every client is admitted
readonly used_access_file="$home/access.used"
readonly hba_file="$home/hba.conf"
readonly access_line='^(from=[0-9a-f.:]+/[0-9]{1,3}|refuse=".+"|end)$'

auth_configuration='auth_type = scram-sha-256' # lines of pgbouncer.ini

command_access() {
  local text attempt
  text="$(cat)"
  is_whole_access "$text" || fail "give lines of from=<CIDR range> and refuse=\"<role>\", and then the line 'end'"
  store "$access_file" <<<"$text"
  is_configured || return 0 # `begin` loads it
  order access
  for ((attempt = 0; attempt < 200; attempt++)); do
    [[ ! -f "$used_access_file" || "$(<"$used_access_file")" != "$text" ]] || return 0
    sleep 0.05
  done
  fail "the access rules are stored, but not in force after 10 s"
}

is_whole_access() {
  local line
  while IFS= read -r line; do
    [[ "$line" =~ $access_line ]] || return 1
  done <<<"$1"
  [[ "${1##*$'\n'}" == end ]]
}

reload_access() {
  if [[ -z "$bouncer" ]]; then
    begin
    return
  fi
  load_access "$bouncer"
}

# load_access [PgBouncer's process]: a damaged file admits no client. npm run status logs in from wherever it runs at a
# pool, and from inside this container at the session address, which cannot see the role.
load_access() {
  local text ranges
  [[ -e "$access_file" ]] || return 0
  text="$(<"$access_file")"
  is_whole_access "$text" || text=''
  ranges="$(sed -n 's/^from=//p' <<<"$text")"
  replace "$hba_file" <<EOF
local all all scram-sha-256
local replication all scram-sha-256
host all pgraft_pooler all scram-sha-256
$(sed -n 's/^refuse=\(.*\)/host all,replication \1 all reject/p' <<<"$text")
$(sed -n 's/^from=\(.*\)/host all,replication all \1 scram-sha-256/p' <<<"$text")
host all,replication all all reject
EOF
  auth_configuration=$'auth_type = hba\nauth_hba_file = '"$hba_file"
  if [[ -n "$sessions_pid" ]]; then
    # shellcheck disable=SC2086 # one line for each range
    printf 'allow %s\n' 127.0.0.1/32 $ranges >&"$sessions"
    echo restrict >&"$sessions"
  fi
  if (($# > 0)); then
    write_configuration
    kill -HUP "$1"
  fi
  replace "$used_access_file" <<<"$text"
}
