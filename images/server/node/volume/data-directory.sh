# shellcheck shell=bash
#
# The only file that removes, renames or replaces a data directory (R31); a test holds that. Data that has served, and a
# finished copy, go only with a reason, which is logged first. They are renamed before they are deleted, so that what is
# left of one is never taken for the whole. A missing directory is ignored, and an error ends the process.

# remove_data <reason>: its room is free on return.
remove_data() {
  give_up_directory "$data_dir" "$discarded_dir" "${1:-}"
  await_discarded
}

# retire_data <reason>: makes way for install_data. The data stays in main.old until its successor is in place.
retire_data() {
  give_up_directory "$data_dir" "$old_data_dir" "${1:-}"
}

# retire_former_version <reason>: its directory stays until remove_retired_version.
retire_former_version() {
  give_up_directory "$volume_dir/$former_major" "$replaced_dir" "${1:-}"
}

# retire_copy <reason>: the finished copy stays until await_discarded.
retire_copy() {
  give_up_directory "$copy_dir" "$discarded_dir" "${1:-}"
}

# remove_copy <reason>: its room is free on return.
remove_copy() {
  retire_copy "${1:-}"
  await_discarded
}

# give_up_directory <path> <its name until it is deleted> <reason>
give_up_directory() {
  [[ -n "$3" ]] || fail "${FUNCNAME[1]} was called without a reason, so $1 was not touched; report this as a bug"
  [[ -e "$1" ]] || return 0
  note "gives up $1: $3"
  remove_directory "$2"
  durable_rename "$1" "$2"
}

# install_data <finished and fsynced directory> <major version>: fails if that version has data.
install_data() {
  make_private_directory "$volume_dir/$2"
  durable_rename "$1" "$volume_dir/$2/main"
}

# move_unused_data <from> <to>: fails if the target has files.
move_unused_data() {
  expect_unused "$1"
  expect_unused "$2"
  durable_rename "$1" "$2"
}

# remove_unused_data <path>: data under construction, which has never served.
remove_unused_data() {
  expect_unused "$1"
  [[ "$1" != "$copy_dir" ]] || fail "the finished copy needs a reason to go, so it was not touched; report this as a bug"
  remove_directory "$1"
}

# expect_unused <path>: by its name, because some steps point new_data_dir at the data.
expect_unused() {
  [[ "$1" == */@(main.new|main.copy|main.restored|upgrade|upgrade/main) ]] ||
    fail "$1 may be data that has served, so it was not touched; report this as a bug"
}

remove_retired_data() {
  remove_directory "$old_data_dir"
}

# remove_retired_data_later: deleting a large database would delay the start of its successor.
remove_retired_data_later() {
  [[ -e "$old_data_dir" ]] || return 0
  await_discarded
  durable_rename "$old_data_dir" "$discarded_dir"
  (
    unlock_data
    exec {volume_lock}<&-
    exec rm -rf "$discarded_dir"
  ) </dev/null >/dev/null 2>&1 &
}

remove_retired_version() {
  remove_directory "$replaced_dir"
}

await_discarded() {
  remove_directory "$discarded_dir"
}
