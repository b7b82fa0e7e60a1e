# shellcheck shell=bash
#
# File operations that survive a power failure: write a temporary file, fsync it, rename it, fsync the directory.
#
# A failed write ends the process, because bash ignores `set -e` in all that a condition calls. A caller that can go on
# without the write makes it in a subshell.

# durable_write <path> <content>: does nothing if the file already has that content.
durable_write() {
  local path="$1" content="$2" aside="$1.new"
  if has_content "$path" "$content"; then
    return 0
  fi
  { printf '%s' "$content" >"$aside" && sync "$aside"; } || fail_on_disk "$path cannot be written"
  durable_rename "$aside" "$path"
}

# copy_line <from> <to>: durably. As an argument of durable_write, a failed read would pass for an empty line.
copy_line() {
  local line
  line="$(read_line "$1")" || fail_on_disk "$1 cannot be read"
  durable_write "$2" "$line"$'\n'
}

fail_on_disk() {
  fail "$1, see the log; look at the volume's disk"
}

# has_content <path> <content>: `read` succeeds only if it meets a zero byte, which no expected content has.
has_content() {
  local text
  [[ -f "$1" ]] || return 1
  ! IFS= read -r -d '' text <"$1" && [[ "$text" == "$2" ]]
}

# durable_rename <from> <to>: only the directory of <to> is synced. A directory can only replace an empty one.
durable_rename() {
  { mv -fT "$1" "$2" && sync "${2%/*}"; } || fail_on_disk "$1 cannot be renamed to $2"
}

# durable_remove <path...>: all must be in one directory. Missing files are ignored.
durable_remove() {
  { rm -f "$@" && sync "${1%/*}"; } || fail_on_disk "$* cannot be removed"
}

# remove_directory <path>: recursive. A missing directory is ignored.
remove_directory() {
  if [[ -e "$1" ]]; then
    { rm -rf "$1" && sync "${1%/*}"; } || fail_on_disk "$1 cannot be removed"
  fi
}

# make_private_directory <path...>: 0700, with its parents.
make_private_directory() {
  local path
  for path in "$@"; do
    if [[ ! -d "$path" ]]; then
      { mkdir -p "$path" && sync "$path" "${path%/*}"; } || fail_on_disk "$path cannot be created"
    fi
  done
}

# read_line <path>: prints the first line, or nothing if the file is missing. False if it cannot be read. The status of
# `read` does not tell an error from a missing newline, but after an error it assigns nothing.
read_line() {
  local line=$'\n'
  for _ in 1 2; do # the file may just have been removed
    [[ -f "$1" ]] || return 0
    if IFS= read -r line <"$1" || [[ "$line" != $'\n' ]]; then
      printf '%s' "$line"
      return 0
    fi
  done
  return 1
}
