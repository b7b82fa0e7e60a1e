# shellcheck shell=bash
#
# Finds the confirmed primary (R7): the member that holds the lease of the newest term and whose promotion in that term
# is committed. Accepting connections outside recovery proves nothing, because a paused or partitioned primary does too.

readonly is_confirmed="s.role = 'primary' AND s.writable AND s.promotion_node_id = s.node_id AND s.promotion_term = s.current_term"

# Any other server returns only its role.
readonly confirmed_primary="
  SELECT CASE WHEN $is_confirmed
    THEN concat_ws(' ', s.promotion_term, s.node_id, c.system_identifier, pg_current_wal_flush_lsn())
    ELSE s.role END
  FROM pgraft_get_cluster_status() AS s, pg_control_system() AS c"

readonly answer_pattern="^([0-9]+) ([0-9]+) ([0-9]+) ($lsn_pattern) ([^ ]+) ([0-9]+)$"

# find_primary: asks all members in parallel, for at most 3 s. Sets primary_term, primary_node, primary_system,
# primary_flush, primary_host and primary_port. False if no primary of term rejoin[term] or newer answers; $search_file
# then has the reasons.
find_primary() {
  local line newest='' obstacles=''
  while IFS= read -r line; do
    if [[ "$line" =~ $answer_pattern ]]; then
      newest="$line"
    elif [[ -n "$line" ]]; then
      obstacles+="$line"$'\n'
    fi
  done <<<"$(ask_members | sort -n)"
  ! is_superseded || return 1 # R38. After the question, because pgraft-voter may have got the proof meanwhile
  if [[ "$newest" =~ $answer_pattern ]]; then
    primary_term="${BASH_REMATCH[1]}"
    primary_node="${BASH_REMATCH[2]}"
    primary_system="${BASH_REMATCH[3]}"
    primary_flush="${BASH_REMATCH[4]}"
    primary_host="${BASH_REMATCH[5]}"
    primary_port="${BASH_REMATCH[6]}"
    if ((primary_term >= rejoin[term])); then
      : >"$search_file"
      return
    fi
    obstacles+="standby $primary_host is the primary of the outdated term $primary_term"$'\n'
  fi
  printf '%s' "$obstacles" >"$search_file"
  return 1
}

# ask_members: prints a line per member: the answer of a confirmed primary, or `<obstacle> <sentence>`.
ask_members() {
  local member members=() asking=()
  mapfile -t members < <(other_members | sort -u)
  for member in "${members[@]}"; do
    ask_for_primary "${member% *}" "${member#* }" &
    asking+=($!)
  done
  wait "${asking[@]}"
}

# ask_for_primary <host> <port>: uses a replication connection, which works even if clients have used up
# max_connections.
ask_for_primary() {
  local answer errors="$search_file.$1"
  if ! answer="$(query_member "$1" "$2" "$confirmed_primary" ' replication=database' 2>"$errors")"; then
    obstacle_in "$1" "$(<"$errors")"
    return
  fi
  answer="$(one_line "$answer")"
  if [[ "$answer $1 $2" =~ $answer_pattern ]]; then
    printf '%s %s %s\n' "$answer" "$1" "$2"
  elif [[ "$answer" == primary || "$answer" == promoting ]]; then
    printf 'read-only %s leads, and accepts no writes yet\n' "$1"
  else
    printf 'standby %s is not the primary\n' "$1"
  fi
}

# obstacle_in <host> <errors of psql>: prints `<obstacle> <sentence>`.
obstacle_in() {
  local line error='' obstacle
  while IFS= read -r line; do
    case "$line" in
      *'FATAL: '*) error="FATAL: ${line##*FATAL: }" ;;
      *'ERROR: '*) error="ERROR: ${line##*ERROR: }" ;;
      'psql: error: '*) error="${line#psql: error: }" ;;
    esac
  done <<<"$2"
  error="${error##*failed: }"
  error="${error//:  /: }"
  case "$error" in
    *'the database system is'* | *'terminating connection'* | *'canceling statement'* | *'recovery is in progress'*) obstacle=silent ;;
    *'too many '* | *'connection slots are reserved'* | *'exceeds "max_wal_senders"'*) obstacle=connections ;;
    *'authentication failed'* | *'no password supplied'*) obstacle=password ;;
    *'permission denied'* | *'not permitted to log in'*) obstacle=permission ;;
    FATAL:* | ERROR:*) obstacle=refusal ;;
    *) obstacle=silent ;;
  esac
  if [[ "$obstacle" == silent ]]; then
    printf 'silent %s does not answer%s\n' "$1" "${error:+ ($error)}"
  else
    printf '%s cannot log in to %s: %s\n' "$obstacle" "$1" "$error"
  fi
}

# search_obstacle: prints the persistent cause of the last failed search, if it had one.
search_obstacle() {
  local obstacle
  for obstacle in password permission refusal connections; do
    if grep -qs "^$obstacle " "$search_file"; then
      printf '%s' "$obstacle"
      return
    fi
  done
}

# search_sentence: prints each member's answer in the last failed search, and the remedy.
search_sentence() {
  local sentences
  [[ -s "$search_file" ]] || return 0
  sentences="$(cut -d ' ' -f 2- "$search_file")"
  printf '%s' "${sentences//$'\n'/, }"
  case "$(search_obstacle)" in
    password | permission) printf '; npm start gives the role pgraft_replication its password and its rights again' ;;
    connections) printf '; close some connections to the server that has refused the login' ;;
  esac
}

# other_members: prints the PostgreSQL host and port of every other member, and of the server that the role worker
# named. Falls back to the initial cluster if there is no member list.
other_members() {
  if [[ "${rejoin[host]}" != - ]]; then
    printf '%s %s\n' "${rejoin[host]}" "${rejoin[port]}"
  fi
  if [[ -s "$members_file" ]]; then
    listed_members
  else
    initial_members
  fi
}

# initial_members: parses `<name>=<host>:<Raft port>,...`. PostgreSQL has the same port on all servers.
initial_members() {
  local member
  while IFS= read -r -d, member; do
    if [[ "$member" =~ ^([^=]+)=([A-Za-z0-9._-]+):[0-9]+$ && "${BASH_REMATCH[1]}" != "$PGRAFT_NAME" ]]; then
      printf '%s %s\n' "${BASH_REMATCH[2]}" "$postgres_port"
    fi
  done <<<"$(read_line "$initial_cluster_file"),"
}

listed_members() {
  local id host port
  while read -r id host port; do
    if [[ "$id" != "$PGRAFT_NODE_ID" && "$host" =~ ^[A-Za-z0-9._-]+$ && "$port" =~ ^[0-9]+$ ]]; then
      printf '%s %s\n' "$host" "$port"
    fi
  done < <(cat "$members_file" && echo)
}

# query_member <host> <port> <query> [more of the connection string]
query_member() {
  PGPASSFILE="$replication_pgpass_file" PGCONNECT_TIMEOUT=2 PGOPTIONS="$session_options -c statement_timeout=2000" timeout 3 \
    psql -X -A -t -q -F ' ' --no-password --dbname "$(member_connection "$1" "$2") dbname=postgres${4:-}" --command "$3" </dev/null
}

# member_connection <host> <port>: prints a connection string that detects a dead server within 10 s.
member_connection() {
  printf "host='%s' port=%s user=pgraft_replication application_name='%s_clone' connect_timeout=5 " "$1" "$2" "$PGRAFT_NAME"
  printf 'gssencmode=disable keepalives_idle=3 keepalives_interval=2 keepalives_count=3 tcp_user_timeout=10000'
  member_tls_options
}
