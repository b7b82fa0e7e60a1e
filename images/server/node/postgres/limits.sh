# shellcheck shell=bash
#
# Limits that a server in recovery must set at least as high as the primary (R20). Every start is in recovery, so a
# lowered value would keep all servers from starting. A server therefore starts with the value that its data requires,
# until the primary's WAL lowers that. The primary itself takes the lower value at the start after `pgraft-node lower`:
# with hot_standby off, PostgreSQL skips the check.

# lib/constants.sh has the limits' names in postgresql.conf, their defaults, and the servers' share of slots and senders.
# Unless maxConsumers is declared, the senders stay as in the released versions, whose standbys cannot follow a
# primary with more (server/consumer_limit.h).
max_consumers="$default_consumers"
if [[ "${PGRAFT_MAX_CONSUMERS:-}" =~ ^[1-9][0-9]*$ ]]; then
  max_consumers="$PGRAFT_MAX_CONSUMERS"
  limit_defaults+=([max_wal_senders]=$((PGRAFT_MAX_CONSUMERS + servers_share)))
fi
limit_defaults+=([superuser_reserved_connections]=3)
readonly max_consumers limit_defaults

# The labels in pg_controldata.
declare -rA limit_labels=(
  [max_connections]='max_connections setting' [max_worker_processes]='max_worker_processes setting'
  [max_prepared_transactions]='max_prepared_xacts setting' [max_locks_per_transaction]='max_locks_per_xact setting'
  [max_wal_senders]='max_wal_senders setting'
)
readonly unparsed_limit=999999999 # higher than any data requires

lowering=0 # whether this start is the one that takes lowered values

# command_lower: the next start uses lowered values, whatever the data requires. Meant for the server that will be
# promoted again.
command_lower() {
  durable_write "$lower_file" "asked for $(date -u +%FT%TZ)"$'\n'
}

# take_lower_request: the request applies to one start only, even if that start fails.
take_lower_request() {
  lowering=0
  if [[ -e "$lower_file" ]]; then
    lowering=1
    durable_remove "$lower_file"
    note "PostgreSQL starts with lowered limits such as max_connections, and so accepts no queries until this server is promoted"
  fi
}

# limit_settings: prints a setting for each limit where the data requires more than is configured.
limit_settings() {
  ((!lowering)) || return 0
  local control name asked configured
  control="$(LC_ALL=C pg_controldata "$data_dir" 2>/dev/null)" || return 0 # PostgreSQL will say what is wrong with it
  for name in "${limit_names[@]}"; do
    [[ $'\n'"$control"$'\n' =~ $'\n'"${limit_labels[$name]}: "\ *([0-9]+)$'\n' ]] || continue
    asked="${BASH_REMATCH[1]}"
    set_configured_limit configured "$name"
    if ((configured < asked)); then
      setting "$name" "$asked"
    fi
  done
}

# is_limit_raised <limit_settings of the last start>: whether the data requires more now.
is_limit_raised() {
  local name asked
  while read -r name _ asked; do
    [[ "$1" =~ "$name = '"([0-9]+) ]] && ((BASH_REMATCH[1] >= ${asked//[^0-9]/})) || return 0
  done < <(limit_settings)
  return 1
}

# replication_slots: prints max_replication_slots. PostgreSQL does not start with fewer than it has slots on disk, or
# replication origins in its last checkpoint. Data that requires more senders was written with as many slots.
replication_slots() {
  local slot kept=0 slots bytes
  for slot in "$data_dir"/pg_replslot/*; do
    [[ ! -d "$slot" || "${slot##*/}" =~ ^pgraft_(node_.*|majority)$ ]] || kept=$((kept + 1))
  done
  slots=$(((kept > max_consumers ? kept : max_consumers) + servers_share))
  if [[ "$(limit_settings)" =~ "max_wal_senders = '"([0-9]+) ]] && ((BASH_REMATCH[1] > slots)); then
    slots="${BASH_REMATCH[1]}"
  fi
  # 16 bytes for each origin, between a magic number and a checksum
  if [[ -f "$data_dir/pg_logical/replorigin_checkpoint" ]] && bytes="$(stat --format %s "$data_dir/pg_logical/replorigin_checkpoint")"; then
    slots=$((bytes / 16 > slots ? bytes / 16 : slots))
  fi
  printf '%s' "$slots"
}

# set_configured_limit <variable> <name>: takes the last value in the cluster settings, or else the default. A
# value that is not a number gives unparsed_limit, and is left for PostgreSQL to reject.
set_configured_limit() {
  local line found='' other=''
  while IFS= read -r line; do
    if [[ "$line" =~ ^"$2 = '"([0-9]{1,9})"'"$ ]]; then
      found="${BASH_REMATCH[1]}"
    elif [[ "$line" == "$2 = "* ]]; then
      other="$unparsed_limit"
    fi
  done <<<"${PGRAFT_POSTGRES_SETTINGS:-}"
  found="${found:-${other:-${limit_defaults[$2]}}}"
  printf -v "$1" '%d' "$((10#$found))"
}
