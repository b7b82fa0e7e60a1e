# shellcheck shell=bash
#
# Incarnations (safety.md R4) tie the data to the Raft state. An incarnation is a random id, created when a server gets
# its data and stored in both directories. A clone first writes the next id to the Raft directory, and either id is
# accepted. So a crash during a clone is never mistaken for lost state.

incarnation_file="$raft_dir/incarnation"
next_incarnation_file="$raft_dir/incarnation.next"
data_incarnation_file="$data_dir/pgraft.incarnation"

has_data() {
  has_files "$data_dir"
}

has_raft_state() {
  has_files "$raft_dir/raft"
}

has_files() {
  compgen -G "$1/*" >/dev/null || compgen -G "$1/.[!.]*" >/dev/null
}

# incarnation_state: prints none (neither side has one), match or mismatch. Data in the middle of a rejoin has no
# incarnation, but counts as a match.
incarnation_state() {
  local beside_data beside_raft next
  beside_data="$(read_line "$data_incarnation_file")"
  beside_raft="$(read_line "$incarnation_file")"
  next="$(read_line "$next_incarnation_file")"
  if [[ -n "$beside_raft" ]] && rejoin_working; then
    printf 'match'
  elif [[ -z "$beside_data$beside_raft" ]]; then
    printf 'none'
  elif [[ -n "$beside_data" && ("$beside_data" == "$beside_raft" || "$beside_data" == "$next") ]]; then
    printf 'match'
  else
    printf 'mismatch'
  fi
}

# is_own_data: ids are random, so a match proves that the data is this server's.
is_own_data() {
  local id
  id="$(read_line "$data_incarnation_file")"
  [[ -n "$id" && "$id" == "$(read_line "$incarnation_file")" ]]
}

# refusal: prints why the data must be neither started nor overwritten: it is foreign or damaged. Prints nothing
# otherwise. Callers take silence for consent, so a check that fails is a refusal too.
refusal() {
  (find_refusal) ||
    printf 'the data in %s cannot be checked, see the log; it was not touched: repair its disk or its permissions, then restart the container' "$data_dir"
}

readonly foreign_data_remedy="replace it with this server's original data, or move it away so that the server copies the \
primary's data; then restart the container"

# find_refusal: runs without `set -e`. find_loss would take what cannot be read for lost.
find_refusal() {
  local version foreign file
  other_version "$volume_dir"
  [[ ! -d "$data_dir" || (-r "$data_dir" && -x "$data_dir") ]] || fail "$data_dir cannot be listed"
  read_line "$next_incarnation_file" >/dev/null || fail "$next_incarnation_file cannot be read"
  for file in "$data_incarnation_file" "$incarnation_file"; do
    reinit_requested || read_line "$file" >/dev/null || fail "$file cannot be read; if it is damaged, $(reinit_remedy)"
  done
  if ! has_data || ! read_rejoin || [[ "${rejoin[state]}" == working ]]; then
    return 0
  fi
  foreign="$(foreign_data)" || return
  version="$(read_line "$data_dir/PG_VERSION")"
  if [[ -n "$foreign" ]]; then
    printf 'the data in %s is of another cluster (system identifier %s, not %s); it was not touched: %s' \
      "$data_dir" "$foreign" "$(read_line "$system_identifier_file")" "$foreign_data_remedy"
  elif is_own_data; then
    reinit_requested || refusal_of_damaged
  elif [[ -z "$version" ]]; then
    printf '%s holds files that are no PostgreSQL data directory; they were not touched: move them away, then restart the container' "$data_dir"
  elif [[ "$version" != "$major" ]]; then
    foreign_version
  elif [[ ! -s "$data_incarnation_file" && ! -s "$system_identifier_file" ]]; then
    printf 'the data in %s was not made by this cluster (no pgraft.incarnation); it was not touched: move it away, then restart the container' "$data_dir"
  fi
}

foreign_version() {
  printf 'the data in %s is of PostgreSQL %s, not %s; it was not touched: move it away, or run it with its own version' \
    "$data_dir" "$(read_line "$data_dir/PG_VERSION")" "$major"
}

# refusal_of_damaged: the refusal for this server's own data.
refusal_of_damaged() {
  local damage
  damage="$(data_damage)" || return
  if [[ "$damage" == "$wrong_version"* && -s "$data_dir/PG_VERSION" ]]; then
    printf '%s; if it is PG_VERSION that is damaged, %s' "$(foreign_version)" "$(reinit_remedy)"
  elif [[ -n "$damage" ]]; then
    printf 'the data is damaged (%s), and was not touched: %s' "$damage" "$(reinit_remedy)"
  fi
}

# foreign_data: prints the data's system identifier if it differs from the one recorded at the first start.
foreign_data() {
  local kept present
  kept="$(read_line "$system_identifier_file")" || return
  [[ -n "$kept" ]] || return 0
  present="$(system_identifier "$data_dir")" || return
  if [[ -n "$present" && "$present" != "$kept" ]]; then
    printf '%s' "$present"
  fi
}

may_be_foreign() {
  local foreign
  ! foreign="$(foreign_data)" || [[ -n "$foreign" ]]
}

new_incarnation() {
  od -An -N16 -tx1 /dev/urandom | tr -d ' \n'
}

# adopt_new_data <incarnation>: moves main.new into place. It must be finished and fsynced.
adopt_new_data() {
  durable_write "$new_data_dir/pgraft.incarnation" "$1"$'\n'
  sync "$new_data_dir"
  install_data "$new_data_dir" "$major"
  finish_adoption
}

# finish_adoption: also completes an adoption that crashed between the renames.
finish_adoption() {
  local next own
  if [[ -s "$next_incarnation_file" ]]; then
    next="$(read_line "$next_incarnation_file")"
    own="$(read_line "$data_incarnation_file")"
    if [[ "$next" == "$own" ]]; then
      durable_rename "$next_incarnation_file" "$incarnation_file"
    else
      durable_remove "$next_incarnation_file" # left by an unfinished attempt
    fi
  fi
  if [[ -e "$request_file" ]]; then
    durable_remove "$request_file"
  fi
}

# begin_new_data: records the next incarnation in the Raft directory, then clears main.new. Sets new_id.
begin_new_data() {
  make_private_directory "$version_dir" "$raft_dir"
  new_id="$(new_incarnation)"
  durable_write "$next_incarnation_file" "$new_id"$'\n'
  remove_unused_data "$new_data_dir"
}

readonly wrong_version="PG_VERSION does not say $major"

# data_damage: prints the damage that can be detected without starting PostgreSQL, if any.
data_damage() {
  local control
  [[ "$(read_line "$data_dir/PG_VERSION")" == "$major" ]] || {
    printf '%s in %s' "$wrong_version" "$data_dir"
    return
  }
  control="$(LC_ALL=C pg_controldata "$data_dir" 2>&1)" || {
    [[ -n "$control" ]] || return 1
    printf '%s' "$(one_line "${control#pg_controldata: error: }")"
    return
  }
  if [[ "$control" == *'CRC checksum does not match'* ]]; then
    printf '%s/global/pg_control has a wrong checksum' "$data_dir"
  else
    newest_commits_damage "$control"
  fi
}

# newest_commits_damage <output of pg_controldata>: recovery would treat a missing pg_xact file as one without commits.
# Only the newest file is checked, because replay may have removed older ones. A copy has pg_control from its end, and
# gets the pages that were added meanwhile by replay.
newest_commits_damage() {
  local next
  [[ ! -e "$data_dir/backup_label" ]] || return 0
  [[ "$1" =~ NextXID:\ *[0-9]+:([0-9]+) ]] || return 0
  next="${BASH_REMATCH[1]}"
  [[ -n "$(commits_damage "$next")" ]] || return 0
  # On a standby, NextXID follows each replayed checkpoint, while pg_xact is synced only by a restartpoint. Replay adds
  # the later pages again.
  if [[ "$(checkpoint_record "$1")" =~ ' xid '[0-9]+:([0-9]+) ]]; then
    next="${BASH_REMATCH[1]}"
  fi
  commits_damage "$next"
}

# checkpoint_record <output of pg_controldata>: prints the record at which recovery begins, if it can be read. After a
# fork in its segment, it may be in the file of a later timeline only. The files are named, because pg_waldump would
# otherwise take the segment size from any file, which may be an empty one.
checkpoint_record() {
  local lsn bytes file names=() position files
  [[ "$1" =~ 'Latest checkpoint location:'\ *($lsn_pattern) ]] || return 0
  lsn="${BASH_REMATCH[1]}"
  [[ "$1" =~ 'Bytes per WAL segment:'\ *([0-9]+) ]] || return 0
  bytes="${BASH_REMATCH[1]}"
  for position in "$(lsn_number "$lsn")" "$(($(lsn_number "$lsn") + bytes))"; do
    names+=("$(printf '%08X%08X' $((position >> 32)) $(((position & 0xFFFFFFFF) / bytes)))")
  done
  for file in "$data_dir/pg_wal/"????????"${names[0]}"; do
    files=("$file")
    [[ ! -f "${file:0:-16}${names[1]}" ]] || files+=("${file:0:-16}${names[1]}") # the record may continue there
    LC_ALL=C pg_waldump --start "$lsn" --limit 1 "${files[@]}" 2>/dev/null | grep 'desc: CHECKPOINT_' && break
  done
  return 0
}

# commits_damage <next transaction id>: names the file of pg_xact that lacks the transaction before it.
commits_damage() {
  local newest=$(($1 - 1)) segment path later size=0
  ((newest >= 3)) || return 0
  printf -v segment '%04X' $((newest >> 20)) # 2 bits per transaction, 8 kB per page, 32 pages per file
  path="$data_dir/pg_xact/$segment"
  for later in "$data_dir/pg_xact/"[0-9A-F]*; do
    [[ ! -f "$later" || ! "${later##*/}" > "$segment" ]] || return 0
  done
  [[ ! -f "$path" ]] || size="$(stat -c %s "$path")"
  ((size >= ((newest & 0xfffff) / 32768 + 1) * 8192)) ||
    printf '%s is cut off or missing' "$path"
}

# reinit_remedy: what to do about damaged data.
reinit_remedy() {
  printf 'npm run reinit -- %s gets a new copy from the primary' "${PGRAFT_NAME:-$HOSTNAME}"
}
