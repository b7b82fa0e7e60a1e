# shellcheck shell=bash
#
# Checksums of the provisioned files. A server cannot recreate those, and a flipped bit would only show as peers that do
# not answer. cluster/checks has one line `<checksum> <bytes> <name>` per file, or two while the file is being changed.
# A damaged file is renamed to `<name>.damaged`, and npm start sends it again.

# write_checked <path> <content> [...]: durably writes files and their checksums. After a crash in between, both the old
# and the new content are valid.
write_checked() {
  local -a sums=() new=()
  local i
  for ((i = 1; i < $#; i += 2)); do
    new+=("$(printf '%s' "${@:i+1:1}" | cksum) $(basename "${@:i:1}")")
  done
  read_checksums
  write_checksums "${sums[@]}" "${new[@]}"
  for ((i = 1; i < $#; i += 2)); do
    durable_write "${@:i:2}"
  done
  replace_checksums "${new[@]}"
}

# mark_damaged <path>: records an impossible checksum, so that the file counts as damaged until it is sent again.
mark_damaged() {
  replace_checksums "0 0 ${1##*/}"
}

# replace_checksums <lines...>: replaces the existing lines for the same files.
replace_checksums() {
  local -a sums=() kept=()
  local sum
  read_checksums
  for sum in "${sums[@]}"; do
    [[ " $* " == *" ${sum##* } "* ]] || kept+=("$sum")
  done
  write_checksums "${kept[@]}" "$@"
}

# forget_checksum <path>: call before the file is removed.
forget_checksum() {
  local -a sums=() kept=()
  local sum
  read_checksums
  for sum in "${sums[@]}"; do
    [[ "${sum##* }" == "${1##*/}" ]] || kept+=("$sum")
  done
  ((${#kept[@]} == ${#sums[@]})) || write_checksums "${kept[@]}"
}

# write_checksums <lines...>: drops duplicates.
write_checksums() {
  local line text=''
  for line in "$@"; do
    [[ $'\n'"$text" == *$'\n'"$line"$'\n'* ]] || text+="$line"$'\n'
  done
  durable_write "$checksums_file" "$text"
}

# read_checksums: fills the caller's `sums`. Leaves it empty if cluster/checks itself is damaged.
read_checksums() {
  local -a files=()
  local sum
  sums=()
  [[ -f "$checksums_file" ]] || return 0
  name_checked_files
  mapfile -t sums <"$checksums_file"
  for sum in "${sums[@]}"; do
    [[ "$sum" =~ ^[0-9]+\ [0-9]+\ [a-z._]+$ && " ${files[*]} " == *" ${sum##* } "* ]] || sums=()
  done
}

# name_checked_files: fills the caller's `files` with the names of all files that get a checksum.
name_checked_files() {
  files=("${secret_files[@]}" "$initial_cluster_file" "$settings_file" "$tls_file")
  files=("${files[@]##*/}")
}

# damaged_files: prints the names of the damaged or missing files, each followed by a space.
damaged_files() {
  local -a sums=()
  local -A right=()
  local sum found name
  read_checksums
  ((${#sums[@]} > 0)) || return 0
  found="$(cd "$cluster_dir" && cksum "${sums[@]##* }" 2>/dev/null)" || true # a file may be missing
  for sum in "${sums[@]}"; do
    [[ $'\n'"$found"$'\n' != *$'\n'"$sum"$'\n'* ]] || right["${sum##* }"]=yes
  done
  for name in "${sums[@]##* }"; do
    if [[ -z "${right["$name"]:-}" ]]; then
      printf '%s ' "$name"
      right["$name"]=reported
    fi
  done
}

# damaged_files_remedy: prints what to do about damaged files, if there are any.
damaged_files_remedy() {
  local names
  names="$(damaged_files)"
  if [[ -n "$names" ]]; then
    printf '%s in %s is damaged or gone: npm start sends it again' "${names% }" "$cluster_dir"
  fi
}

# set_damaged_aside: also recreates the derived files. A failed write is not fatal: a server whose separate data disk is
# full still serves reads and votes.
set_damaged_aside() {
  if [[ ! -d "$cluster_dir" ]] || is_provisioning_intact; then
    return 0
  fi
  run_step repair_provisioned
  ((child_status == 0)) || note "the provisioned files cannot be repaired now ($(step_failure)); continuing with them as they are"
}

is_provisioning_intact() {
  local -a unchecked=()
  find_unchecked
  ((${#unchecked[@]} == 0)) && [[ -z "$(damaged_files)" ]] && ! has_damaged_identifier &&
    has_content "$replication_pgpass_file" "$(replication_pgpass)"$'\n'
}

# find_unchecked: fills the caller's `unchecked` with the names of the existing files that have no checksum.
find_unchecked() {
  local -a sums=() files=()
  local name
  unchecked=()
  read_checksums
  name_checked_files
  for name in "${files[@]}"; do
    [[ ! -f "$cluster_dir/$name" || " ${sums[*]##* } " == *" $name "* ]] || unchecked+=("$name")
  done
}

# repair_provisioned: leaves the files alone while another command is writing them.
repair_provisioned() {
  local lock damaged
  drop_damaged_identifier
  exec {lock}<"$cluster_dir"
  flock -n "$lock" || return 0
  damaged="$(damaged_files)"
  move_damaged_aside "$damaged"
  if has_secrets && [[ -z "$damaged" ]]; then
    add_missing_checksums
    write_pgpass
  fi
}

# move_damaged_aside <names>
move_damaged_aside() {
  local name
  for name in $1; do
    if [[ -f "$cluster_dir/$name" ]]; then
      note "$name in $cluster_dir has a wrong checksum and is ignored: npm start sends it again"
      durable_rename "$cluster_dir/$name" "$cluster_dir/$name.damaged"
    fi
  done
}

# add_missing_checksums: trusts the current content of files without a checksum. Volumes of older versions have none,
# and a damaged cluster/checks loses them all.
add_missing_checksums() {
  local -a unchecked=() new=()
  find_unchecked
  ((${#unchecked[@]} > 0)) || return 0
  mapfile -t new < <(cd "$cluster_dir" && cksum "${unchecked[@]}")
  replace_checksums "${new[@]}"
}

# drop_damaged_identifier: the next start reads the identifier from the data again. That is safe because the matching
# incarnations prove that the data is this server's.
drop_damaged_identifier() {
  if has_damaged_identifier && is_own_data; then
    note "$system_identifier_file is damaged and will be recreated"
    durable_remove "$system_identifier_file"
  fi
}

# has_damaged_identifier: the second line of the file is the checksum of the first. Older versions wrote none.
has_damaged_identifier() {
  local text='' identifier check
  [[ -f "$system_identifier_file" ]] || return 1
  IFS= read -r -d '' text <"$system_identifier_file" || true
  { read -r identifier; read -r check; } <<<"$text" || true
  [[ ! "$identifier" =~ ^[0-9]+$ || "$text" != *$'\n' ]] ||
    [[ -n "$check" && "$check" != "$(printf '%s' "$identifier" | cksum)" ]]
}
