# shellcheck shell=bash
#
# Tests for the files in the volume that switch a feature on. They are here because folders before the feature's need them.

readonly follow_dir="$cluster_dir/follow"
readonly source_file="$follow_dir/source"
readonly demoted_file="$cluster_dir/demoted"
readonly upgrade_mark_file="$upgrade_dir/marked" # the ids of the servers, the primary first

is_following() {
  [[ -e "$source_file" ]]
}

is_demoted() {
  [[ -e "$demoted_file" ]]
}

is_upgrade_marked() {
  [[ -e "$upgrade_mark_file" ]]
}

# reinit_requested: true from the request until the reinit begins.
reinit_requested() {
  [[ -e "$reinit_file" ]]
}

has_store() {
  [[ -s "$store_file" ]]
}
