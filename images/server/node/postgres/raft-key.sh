# shellcheck shell=bash
#
# The keys with which members authenticate each other: one, or two during a rotation. This server's challenges use the
# first, and it accepts both (images/server/pgraft/core/keys.h).

# command_raft_key: replaces the keys with those on standard input, one per line. Idempotent.
command_raft_key() {
  local -a new_keys=()
  has_intact_secrets || fail "this node has no secrets yet, or damaged ones; run npm start, which sends them again"
  read_raft_keys new_keys
  local lock
  exec {lock}<"$cluster_dir"
  flock -w 10 "$lock" || fail "another pgraft-node configure or raft-key has not finished in 10 s; try again when it has"
  check_rotation_step "${new_keys[@]}"
  write_checked "${secret_files[raft_key]}" "$(printf '%s\n' "${new_keys[@]}")"$'\n'
  reload_keys
}

# read_raft_keys <array>
read_raft_keys() {
  local -n keys="$1"
  local line
  while IFS= read -r line || [[ -n "$line" ]]; do
    [[ "$line" =~ ^([0-9a-f]{2}){16,64}$ ]] ||
      fail "line $((${#keys[@]} + 1)) is no key; give 16 to 64 bytes in lower-case hex a line"
    keys+=("$line")
  done
  ((${#keys[@]} == 1 || ${#keys[@]} == 2)) || fail "${#keys[@]} keys given; give one, or two while the key is changed"
  [[ "${keys[0]}" != "${keys[1]:-}" ]] || fail "the same key is given twice; give it once"
}

# check_rotation_step <key> [key]: servers get their keys one at a time, and must still accept each other in between.
check_rotation_step() {
  local present
  present="$(read_line "${secret_files[raft_key]}")"
  if [[ " $* " != *" $present "* ]] || ! holds_secret raft_key "$1"; then
    fail "this server keeps its Raft keys, because the given keys skip a step of the rotation, and the other servers \
might then reject this server; change the key with npm run rotate-key, which takes each step on all servers"
  fi
}

# reload_keys: signals PostgreSQL or pgraft-voter, whichever runs. Otherwise the next start reads the file.
reload_keys() {
  signal_postmaster HUP
  reload_voter
}
