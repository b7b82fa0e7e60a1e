# shellcheck shell=bash
#
# The lock that keeps the entry point away from data that a process of PostgreSQL still uses.

# lock_data: every PostgreSQL process inherits this lock. Getting it proves that none is left in any container, whatever
# its process id. The entry point holds it until the postmaster has inherited it.
lock_data() {
  clock
  local until=$((now + 30000))
  make_private_directory "$version_dir" # a volume that was lost has none
  exec {data_lock}<"$version_dir"
  until flock -n "$data_lock"; do
    kill_orphans
    clock
    ((now < until)) ||
      fail "processes of the last postmaster still use $data_dir after 30 s; find out what holds them, then start the container again"
    tick
  done
}

# kill_orphans: kills the children of a killed postmaster. They notice its death only when they wait, so a busy one may
# run for long. Their work no longer counts.
kill_orphans() {
  local process name file
  for process in /proc/[0-9]*; do
    { read -r name <"$process/comm"; } 2>/dev/null || continue
    [[ "$name" == postgres ]] || continue
    for file in "$process"/fd/*; do
      if [[ "$file" -ef "$version_dir" ]]; then
        kill -KILL "${process##*/}" 2>/dev/null || true
        break
      fi
    done
  done
}

unlock_data() {
  exec {data_lock}<&-
}
