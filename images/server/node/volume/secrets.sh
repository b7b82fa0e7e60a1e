# shellcheck shell=bash
#
# The bootstrap provisions a server once with the initial members, the secrets, and the one-time token that lets it form
# the cluster. Values arrive on standard input and are kept in files of mode 0600. They never appear in an argument, the
# environment or the log.

declare -A secret_files=(
  [raft_key]="$cluster_dir/raft.key"
  [superuser_password]="$cluster_dir/superuser.password"
  [replication_password]="$cluster_dir/replication.password"
  [application_password]="$cluster_dir/application.password"
)

command_configure() {
  local -A given=()
  read_settings given
  make_private_directory "$cluster_dir" "$raft_dir"
  local lock
  exec {lock}<"$cluster_dir"
  flock -w 10 "$lock" || fail "another pgraft-node configure has not finished in 10 s; try again when it has"
  check_secrets given
  check_token "${given[formation_token]:-}"
  write_settings given
  reload_keys # a damaged key may be in use
}

# read_settings <associative array>: key=value lines from standard input; empty lines are skipped.
read_settings() {
  local -n settings="$1"
  local line key value
  while IFS= read -r line || [[ -n "$line" ]]; do
    [[ -n "$line" ]] || continue
    [[ "$line" == *=* ]] || fail "a line without '=' among the settings; give key=value lines"
    key="${line%%=*}"
    value="${line#*=}"
    case "$key" in
      initial_cluster | raft_key | second_raft_key | superuser_password | replication_password | application_password | formation_token) ;;
      *) fail "unknown setting '$key'; known are initial_cluster, raft_key, second_raft_key, superuser_password, replication_password, application_password, formation_token" ;;
    esac
    [[ -z "${settings[$key]+given}" ]] || fail "setting '$key' is given twice; give it once"
    [[ "$value" =~ ^[[:print:]]+$ ]] || fail "the value of '$key' is empty or has a control character; give printable text"
    settings["$key"]="$value"
  done
}

# check_secrets <associative array>: each secret must be given or already stored. A given one must match an undamaged
# stored one, unless either is a placeholder.
check_secrets() {
  local -n wanted="$1"
  local key present damaged other
  damaged="$(damaged_files)"
  for key in "${!secret_files[@]}"; do
    present="$(read_line "${secret_files[$key]}")"
    if is_named "$damaged" "${secret_files[$key]}"; then
      present=''
    fi
    if [[ -z "$present" && -z "${wanted[$key]:-}" ]]; then
      fail "'$key' is missing; give all of: ${!secret_files[*]}"
    fi
    if is_placeholder "$present" || is_placeholder "${wanted[$key]:-}"; then
      continue
    fi
    if [[ -n "$present" && -n "${wanted[$key]:-}" ]] && ! holds_secret "$key" "${wanted[$key]}"; then
      other="another '$key' is in use here, so this volume belongs to another cluster; give the value that the volume has, or remove the volume if you no longer need its data"
      case "$key" in
        application_password) fail_as other-app-password "$other" ;;
        superuser_password) fail_as other-superuser-password "$other" ;;
        *) fail "$other" ;;
      esac
    fi
  done
}

# is_placeholder <value>: stands for a password of restored data that was not known (scripts/state/secrets.ts).
is_placeholder() {
  [[ "$1" =~ ^unknown\.[A-Za-z0-9_-]{43}$ ]]
}

# holds_secret <key> <value>: raft_key has two values during a rotation (raft-key.sh).
holds_secret() {
  local line
  while IFS= read -r line || [[ -n "$line" ]]; do
    [[ "$line" != "$2" ]] || return 0
  done <"${secret_files[$1]}"
  return 1
}

# check_token <token or nothing>: a consumed token is never followed by another (R4).
check_token() {
  local consumed
  [[ -n "$1" && -f "$consumed_token_file" ]] || return 0
  consumed="$(read_line "$consumed_token_file")"
  [[ "$consumed" == "$1" ]] ||
    fail "this server has formed its cluster already and must not form another; remove it from the cluster and add it again"
}

# write_settings <associative array>: writes the secrets last, because a configured server without a token starts to
# clone.
write_settings() {
  local -n values="$1"
  local -a wanted_files=()
  local key damaged
  damaged="$(damaged_files)"
  if [[ -n "${values[initial_cluster]:-}" ]]; then
    wanted_files+=("$initial_cluster_file" "${values[initial_cluster]}"$'\n')
  fi
  if [[ -n "${values[formation_token]:-}" && ! -f "$consumed_token_file" ]]; then
    durable_write "$token_file" "${values[formation_token]}"$'\n'
  fi
  for key in "${!secret_files[@]}"; do
    [[ -n "${values[$key]:-}" ]] || continue
    if [[ ! -s "${secret_files[$key]}" ]] || is_named "$damaged" "${secret_files[$key]}" ||
      { is_placeholder "$(read_line "${secret_files[$key]}")" && ! is_placeholder "${values[$key]}"; }; then
      wanted_files+=("${secret_files[$key]}" "$(secret_lines values "$key")"$'\n')
    fi
  done
  ((${#wanted_files[@]} == 0)) || write_checked "${wanted_files[@]}"
  write_pgpass
}

# is_named <names> <path>
is_named() {
  [[ " $1" == *" ${2##*/} "* ]]
}

write_pgpass() {
  durable_write "$replication_pgpass_file" "$(replication_pgpass)"$'\n'
}

# replication_pgpass: prints the replication password as a line of libpq's password file, with ':' and '\' escaped.
replication_pgpass() {
  local password
  password="$(read_line "${secret_files[replication_password]}")"
  password="${password//\\/\\\\}"
  printf '*:*:*:pgraft_replication:%s' "${password//:/\\:}"
}

# secret_lines <associative array> <key>: prints two lines for raft_key during a rotation.
secret_lines() {
  local -n all="$1"
  printf '%s\n' "${all[$2]}"
  if [[ "$2" == raft_key && -n "${all[second_raft_key]:-}" ]]; then
    printf '%s\n' "${all[second_raft_key]}"
  fi
}

is_configured() {
  has_secrets && [[ -s "$replication_pgpass_file" && -z "$(damaged_files)" ]]
}

has_secrets() {
  local path
  for path in "${secret_files[@]}"; do
    [[ -s "$path" ]] || return 1
  done
}

# has_intact_secrets: ignores damage to the other provisioned files.
has_intact_secrets() {
  local path damaged
  damaged="$(damaged_files)"
  for path in "${secret_files[@]}"; do
    [[ -s "$path" ]] && ! is_named "$damaged" "$path" || return 1
  done
}

command_secret() {
  local path
  case "$1" in
    backup)
      has_store || fail_as no-backups "this node has no backup settings"
      sed '1d; s/^#//' "$store_file"
      [[ ! -f "$store_certificate_file" ]] || printf 'certificate=%s\n' "$(base64 -w 0 "$store_certificate_file")"
      return
      ;;
    tls)
      print_tls
      return
      ;;
    raft) path="${secret_files[raft_key]}" ;;
    superuser | replication | application) path="${secret_files[${1}_password]}" ;;
    *) fail_as unsupported "unknown secret '$1'; use superuser, replication, application, raft, backup or tls" ;;
  esac
  [[ -s "$path" ]] || fail "this node has no $1 secret yet; run npm start, which sends the secrets"
  if [[ "$1" == raft ]]; then
    cat "$path" # two lines while the key is changed
  else
    printf '%s\n' "$(read_line "$path")"
  fi
}
