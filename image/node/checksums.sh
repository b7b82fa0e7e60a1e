# shellcheck shell=bash
#
# Checksums of the provisioned files. A server cannot recreate those, and a flipped bit would only show as peers that do
# not answer. cluster/checks has one line `<checksum> <bytes> <name>` per file, or two while the file is being changed.
# A damaged file is renamed to `<name>.damaged`, and npm start sends it again.

# write_checked <path> <content> [...]: durably writes files and their checksums. After a crash in between, both the old
# and the new content are valid.
write_checked() {
  local -a notes=() new=()
  local i
  for ((i = 1; i < $#; i += 2)); do
    new+=("$(printf '%s' "${@:i+1:1}" | cksum) $(basename "${@:i:1}")")
  done
  read_checks
  write_checks "${notes[@]}" "${new[@]}"
  for ((i = 1; i < $#; i += 2)); do
    durable_write "${@:i:2}"
  done
  replace_checks "${new[@]}"
}

# miss_checked <path>: records an impossible checksum, so that the file counts as damaged until it is sent again.
miss_checked() {
  replace_checks "0 0 ${1##*/}"
}

# replace_checks <lines...>: replaces the existing lines for the same files.
replace_checks() {
  local -a notes=() kept=()
  local note
  read_checks
  for note in "${notes[@]}"; do
    [[ " $* " == *" ${note##* } "* ]] || kept+=("$note")
  done
  write_checks "${kept[@]}" "$@"
}

# write_checks <lines...>: drops duplicates.
write_checks() {
  local line text=''
  for line in "$@"; do
    [[ $'\n'"$text" == *$'\n'"$line"$'\n'* ]] || text+="$line"$'\n'
  done
  durable_write "$checks_file" "$text"
}

# read_checks: fills the caller's `sums`. Leaves it empty if cluster/checks itself is damaged.
read_checks() {
  local -a files=()
  local note
  notes=()
  [[ -f "$checks_file" ]] || return 0
  name_checked_files
  mapfile -t notes <"$checks_file"
  for note in "${notes[@]}"; do
    [[ "$note" =~ ^[0-9]+\ [0-9]+\ [a-z._]+$ && " ${files[*]} " == *" ${note##* } "* ]] || notes=()
  done
}

# name_checked_files: fills the caller's `files` with the names of all files that get a checksum.
name_checked_files() {
  files=("${secret_files[@]}" "$initial_cluster_file" "$settings_file")
  files=("${files[@]##*/}")
}

# damaged_secrets: prints the names of the damaged or missing files, each followed by a space.
damaged_secrets() {
  local -a notes=()
  local -A right=()
  local note found name
  read_checks
  ((${#notes[@]} > 0)) || return 0
  found="$(cd "$cluster_dir" && cksum "${notes[@]##* }" 2>/dev/null)" || true # a file may be missing
  for note in "${notes[@]}"; do
    [[ $'\n'"$found"$'\n' != *$'\n'"$note"$'\n'* ]] || right["${note##* }"]=yes
  done
  for name in "${notes[@]##* }"; do
    if [[ -z "${right["$name"]:-}" ]]; then
      printf '%s ' "$name"
      right["$name"]=told
    fi
  done
}

# handing_over: prints what to do about damaged files, if there are any.
handing_over() {
  local names
  names="$(damaged_secrets)"
  if [[ -n "$names" ]]; then
    printf '%s in %s is damaged or gone: npm start hands it over again' "${names% }" "$cluster_dir"
  fi
}

# set_damaged_aside: also recreates the derived files. A failed write is not fatal: a server whose separate data disk is
# full still serves reads and votes.
set_damaged_aside() {
  if [[ ! -d "$cluster_dir" ]] || is_as_written; then
    return 0
  fi
  run_step mend_handed_over
  ((child_status == 0)) || note "what was handed over cannot be mended now ($(step_failure)); goes on with what is there"
}

is_as_written() {
  local -a unchecked=()
  find_unchecked
  ((${#unchecked[@]} == 0)) && [[ -z "$(damaged_secrets)" ]] && ! has_damaged_identifier &&
    says "$replication_pgpass_file" "$(replication_pgpass)"$'\n'
}

# find_unchecked: fills the caller's `unchecked` with the names of the existing files that have no checksum.
find_unchecked() {
  local -a notes=() files=()
  local name
  unchecked=()
  read_checks
  name_checked_files
  for name in "${files[@]}"; do
    [[ ! -f "$cluster_dir/$name" || " ${notes[*]##* } " == *" $name "* ]] || unchecked+=("$name")
  done
}

# mend_handed_over: leaves the files alone while another command is writing them.
mend_handed_over() {
  local lock damaged
  drop_damaged_identifier
  exec {lock}<"$cluster_dir"
  flock -n "$lock" || return 0
  damaged="$(damaged_secrets)"
  move_damaged_aside "$damaged"
  if has_secrets && [[ -z "$damaged" ]]; then
    begin_checks
    write_pgpass
  fi
}

# move_damaged_aside <names>
move_damaged_aside() {
  local name
  for name in $1; do
    if [[ -f "$cluster_dir/$name" ]]; then
      note "$name in $cluster_dir is not as it was written, and is not used: npm start hands it over again"
      durable_rename "$cluster_dir/$name" "$cluster_dir/$name.damaged"
    fi
  done
}

# begin_checks: trusts the current content of files without a checksum. Volumes of older versions have none, and a
# damaged cluster/checks loses them all.
begin_checks() {
  local -a unchecked=() new=()
  find_unchecked
  ((${#unchecked[@]} > 0)) || return 0
  mapfile -t new < <(cd "$cluster_dir" && cksum "${unchecked[@]}")
  replace_checks "${new[@]}"
}

# drop_damaged_identifier: the next start reads the identifier from the data again. That is safe because the matching
# incarnations prove that the data is this server's.
drop_damaged_identifier() {
  if has_damaged_identifier && is_own_data; then
    note "$system_identifier_file is not as it was written, and is made anew"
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
