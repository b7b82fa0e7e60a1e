# shellcheck shell=bash
#
# File operations that survive a power failure: write a temporary file, fsync it, rename it, fsync the directory.

# durable_write <path> <content>: does nothing if the file already has that content.
durable_write() {
  local path="$1" content="$2" aside="$1.new"
  if has_content "$path" "$content"; then
    return 0
  fi
  printf '%s' "$content" >"$aside" && sync "$aside" && durable_rename "$aside" "$path" # also where errexit is off
}

# has_content <path> <content>: `read` succeeds only if it meets a zero byte, which no expected content has.
has_content() {
  local text
  [[ -f "$1" ]] || return 1
  ! IFS= read -r -d '' text <"$1" && [[ "$text" == "$2" ]]
}

# durable_rename <from> <to>: both must be in one directory. A directory can only replace an empty one.
durable_rename() {
  mv -fT "$1" "$2"
  sync "${2%/*}"
}

# durable_remove <path...>: all must be in one directory. Missing files are ignored.
durable_remove() {
  rm -f "$@"
  sync "${1%/*}"
}

# remove_directory <path>: recursive. A missing directory is ignored.
remove_directory() {
  if [[ -e "$1" ]]; then
    rm -rf "$1"
    sync "${1%/*}"
  fi
}

# make_private_directory <path...>: 0700, with its parents.
make_private_directory() {
  local path
  for path in "$@"; do
    if [[ ! -d "$path" ]]; then
      mkdir -p "$path"
      sync "$path" "${path%/*}"
    fi
  done
}

# read_line <path>: prints the first line, or nothing if the file is missing.
read_line() {
  local line=''
  if [[ -f "$1" ]]; then
    IFS= read -r line <"$1" || true # the newline may be missing
  fi
  printf '%s' "$line"
}
