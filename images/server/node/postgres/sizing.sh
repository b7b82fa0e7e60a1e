# shellcheck shell=bash
#
# Defaults that follow the memory and the disk (docs/reference/settings.md). Sizes are in MiB.
#
# They are included before the cluster settings, which override them, as ALTER SYSTEM does. Status knows the files by
# their names, and expects their values to differ between servers.

readonly sized_buffers_file="$configuration_dir/sized-buffers.conf"
readonly sized_wal_file="$configuration_dir/sized-wal.conf"
readonly data_sizing_file="$data_dir/pgraft.sizing" # a clone copies it, and a restore removes it

# command_sizing <own|shared>: whether the servers of a new cluster have their machines to themselves. A cluster that
# was never told keeps the sizes of shared machines, so that no upgrade takes memory which something else may have.
command_sizing() {
  [[ "$1" == own || "$1" == shared ]] || fail "'$1' is no sizing; say own or shared"
  make_private_directory "$cluster_dir"
  durable_write "$sizing_file" "$1"$'\n'
}

# sizing: prints own, shared, or nothing.
sizing() {
  local given
  given="$(read_line "$sizing_file")"
  printf '%s' "${given:-$(read_line "$data_sizing_file")}"
}

# may_take_machine: a memory limit says that the machine has other work.
may_take_machine() {
  [[ -n "${PGRAFT_POSTGRES_ADDRESS:-}" && "$(memory_limit)" == 0 ]]
}

has_own_machine() {
  [[ "$(sizing)" == own ]] && may_take_machine
}

write_sized_settings() {
  if [[ -s "$sizing_file" && -e "$data_dir/PG_VERSION" && ! -s "$data_sizing_file" ]]; then
    durable_write "$data_sizing_file" "$(sizing)"$'\n'
  fi
  atomic_write "$sized_buffers_file" "$(sized_buffers)"
  local room used
  measure_wal || room=0 # update_wal_limits corrects it
  atomic_write "$sized_wal_file" "$(wal_limits "$room" 0)"
}

sized_buffers() {
  local megabytes=128 # PostgreSQL's own, which is what huge pages were reserved for
  if requires_huge_pages; then
    :
  elif has_own_machine; then
    megabytes="$(buffers_of_machine)"
  else
    megabytes="$(buffers_for "$(memory_limit)" "$(memory_of_machine)" "$(count_servers)")"
  fi
  setting shared_buffers "${megabytes}MB"
}

buffers_of_machine() {
  local quarter=$(($(memory_of_machine) / 4))
  printf '%s' $((quarter > 128 ? quarter : 128))
}

# advised_buffers: prints what a cluster from before `sizing` would get as a new one; 0 for any other.
advised_buffers() {
  if [[ -z "$(sizing)" ]] && may_take_machine && ! requires_huge_pages; then
    buffers_of_machine
  else
    printf 0
  fi
}

# buffers_for <limit, or 0> <memory of the machine> <servers>: the limits may add up to more than the machine has.
# Without a limit nothing says that the machine is meant for this cluster.
buffers_for() {
  if (($1 > 0)); then
    clamp $(($1 / 4)) 16 $(($2 / 2 / $3))
  else
    clamp $(($2 / 4 / $3)) 128 1024
  fi
}

requires_huge_pages() {
  grep -Eiqs "^ *huge_pages[ =]+'?(on|true|yes|1)\b" - "$data_dir/postgresql.auto.conf" <<<"${PGRAFT_POSTGRES_SETTINGS:-}"
}

# memory_limit: prints the container's limit, or 0. It looks for cgroup v2 without and with a namespace, then for v1.
memory_limit() {
  local file limit own
  own="$(sed -n 's/^0:://p' /proc/self/cgroup)"
  for file in "$cgroup_dir$own/memory.max" "$cgroup_dir/memory.max" "$cgroup_dir/memory/memory.limit_in_bytes"; do
    limit="$(read_line "$file")"
    if [[ "$limit" =~ ^[0-9]{1,15}$ ]]; then # v1 says "none" with 19 digits
      printf '%s' $((limit / 1048576))
      return
    fi
  done
  printf 0
}

memory_of_machine() {
  local name kilobytes
  while read -r name kilobytes _; do
    [[ "$name" != MemTotal: ]] || break
  done </proc/meminfo
  printf '%s' $((kilobytes / 1024))
}

# count_servers: a server learns the members only once it runs.
count_servers() {
  local servers=()
  [[ ! -r "$members_file" ]] || mapfile -t servers <"$members_file"
  ((${#servers[@]} > 0)) || read -ra servers <<<"$(read_line "$initial_cluster_file" | tr -d ' ' | tr , ' ')" # has empty places
  printf '%s' $((${#servers[@]} > 0 ? ${#servers[@]} : 1))
}

# measure_wal: sets `used` to what pg_wal has now, and `room` to that plus this server's share of the free space. On a
# shared machine, every server is taken to be on the same disk and to keep as much, so the room does not change as WAL
# grows. False if the disk cannot be asked.
measure_wal() {
  local free sharers=1
  has_own_machine || sharers="$(count_servers)"
  free="$(df --output=avail -BM "$data_dir/pg_wal" 2>/dev/null)" || return 1
  used="$(du --summarize -BM "$data_dir/pg_wal/" 2>/dev/null)" || true # a checkpoint removes files meanwhile
  [[ "$used" == [0-9]* ]] || return 1
  used="${used%%M*}"
  room=$((used + 10#${free//[^0-9]/} / sharers))
}

# wal_limits <room> <used>: a slot is dropped only at a checkpoint, so pg_wal can reach max_slot_wal_keep_size plus
# max_wal_size. That is at most 5/8 of the room. Powers of two keep the values steady.
wal_limits() {
  local half=256 cycle
  while ((half * 4 <= $1)); do
    half=$((half * 2))
  done
  cycle="$(clamp $((half / 4)) 64 2048)" # the upper bound limits the replay after a crash (decision 0026)
  setting max_wal_size "${cycle}MB"
  setting min_wal_size "$(clamp $((cycle / 16)) 32 "$cycle")MB" # small, because pg_rewind copies recycled segments too
  setting max_slot_wal_keep_size "$(most_kept_wal "$1" "$half")MB"
  kept_wal "$cycle" "$2"
}

# clamp <value> <least> <most>
clamp() {
  local value=$(($1 < $3 ? $1 : $3))
  printf '%s' $((value > $2 ? value : $2))
}

# update_wal_limits: the members, the free space and the rate of writes change while PostgreSQL runs.
update_wal_limits() {
  local room used limits
  postgresql_runs && measure_wal || return 0
  limits="$(wal_limits "$room" "$used")"
  [[ "$limits" != "$(<"$sized_wal_file")" ]] || return 0
  # not atomic_write: a start may be writing the same file
  printf '%s\n' "$limits" >"$sized_wal_file.next" && mv -fT "$sized_wal_file.next" "$sized_wal_file" || return 1
  note "this server's share of the disk has room for $room MB of WAL, and pg_wal has $used MB: the default WAL limits are adjusted"
  signal_postmaster HUP
}
