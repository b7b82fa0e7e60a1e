# shellcheck shell=bash
#
# Archives a primary's last WAL when its container stops. The next primary would do that, but there is none if all
# servers stop for good (decision 0028).
#
# It happens after PostgreSQL has ended, so no commit can follow. Every promotion begins a new timeline, so the
# unfinished segment never grows, and no other server has more of it.

last_wal_ms=10000 # for all of it: the store may be down
last_wal=()       # the files that the last primary here left unarchived, oldest first
last_wal_timeline=''
last_wal_store=''

# prepare_last_wal: called before a primary transfers leadership. One that was just promoted may not have archived yet.
# The lock makes the next primary wait: two writers of one file in the backup volume would garble it.
prepare_last_wal() {
  has_store || return 0
  if [[ ! -s "$archiving_file" ]]; then
    (cd "$data_dir" && timeout 3 pgraft-archive --prepare) </dev/null {volume_lock}<&- || true
  fi
  [[ ! -s "$archiving_file" ]] || lock_backups --nonblock
}

# lock_backups <options of flock>: held until the entry point ends. Some network file systems have no such locks.
lock_backups() {
  [[ -n "${backups_lock:-}" ]] || exec {backups_lock}<"$backups_dir" || return 0
  flock "$@" "$backups_lock" || true
}

# list_last_wal: called whenever PostgreSQL has ended. If the standbys stop first, the primary restarts as a standby
# before its own stop, and may then remove WAL that still waits. The list keeps that from becoming an unnoticed gap.
list_last_wal() {
  local file name status="$data_dir/pg_wal/archive_status"
  [[ -s "$archiving_file" ]] && has_store || return 0
  last_wal=()
  last_wal_timeline="$(read_line "$archiving_file")"
  last_wal_store="$(read_store_key)"
  for file in "$data_dir/pg_wal/"[0-9A-F]*; do
    name="${file##*/}"
    if [[ "$name" == *.partial || -e "$status/$name.done" ]]; then
      continue
    elif [[ -e "$status/$name.ready" ]]; then
      last_wal+=("$name")
    elif [[ "$name" =~ ^${last_wal_timeline}[0-9A-F]{16}$ ]]; then
      has_own_wal "$file" || break
      last_wal+=("$name")
    fi
  done
}

# has_own_wal <segment>: false for a file that is only allocated or recycled. Its first page then has another address.
has_own_wal() {
  local name="${1##*/}" address bytes
  address="$(od -An -j8 -N8 -tu8 "$1")" && bytes="$(stat -c %s "$1")" || return 1
  ((${address:-0} == (16#${name:8:8} << 32) + 16#${name:16:8} * bytes))
}

# archive_last_wal: called as the container stops. It never fails.
archive_last_wal() {
  local name until
  ((${#last_wal[@]} > 0)) && is_last_wal_ours || return 0
  clock
  until=$((now + last_wal_ms))
  lock_backups --wait $((last_wal_ms / 2000))
  for name in "${last_wal[@]}"; do
    if ! push_last_wal "$name" "$until"; then
      note "the archive lacks the WAL from $name on, until the next primary archives it"
      return
    fi
  done
  note "the last WAL is archived"
}

# is_last_wal_ours: false once a later primary is in charge of that WAL, or the backups go to another archive.
is_last_wal_ours() {
  local histories=("$data_dir/pg_wal/"*.history)
  local newest="${histories[-1]##*/}"
  [[ ! "${newest%.history}" > "$last_wal_timeline" && "$(read_store_key)" == "$last_wal_store" ]] && ! rejoin_pending
}

# read_store_key: every archive has its own.
read_store_key() {
  grep -s '^repo1-cipher-pass=' "$store_file" || true
}

# push_last_wal <name> <deadline>: waits for pgBackRest's background process, which outlives PostgreSQL and may be
# writing the same file.
push_last_wal() {
  clock
  while ((now < $2)) && grep -qsa 'archive-push[:]async' "$node_root"/proc/[0-9]*/cmdline; do
    tick
    clock
  done
  [[ ! -e "$archive_spool_dir/$1.ok" ]] || return 0
  ((now < $2)) || return 1
  timeout --kill-after=1 $((($2 - now) / 1000 + 1)) \
    pgbackrest --stanza=pgraft --no-archive-async archive-push "$data_dir/pg_wal/$1" </dev/null
}
