# shellcheck shell=bash
#
# Makes the data of the newer version beside the old one. The primary runs pg_upgrade --link. A standby takes the new
# catalog and links its own files of the same relations, as the rsync of PostgreSQL's manual does.

readonly newer_bin="/usr/lib/postgresql/$newer_major/bin"
readonly linked_list=pgraft.linked # in the catalog: the main fork of each linked relation

make_empty_cluster() {
  "$newer_bin/initdb" --pgdata "$upgraded_dir" --no-sync --no-instructions --data-checksums --encoding UTF8 \
    --wal-segsize $(($(control_value 'Bytes per WAL segment') / 1048576)) --locale-provider builtin --locale C.UTF-8 \
    --username postgres --auth-local peer --auth-host scram-sha-256 >/dev/null
}

# check_running_server: a rehearsal has only what a dump shows. pg_upgrade first tries to start the old server, and turns
# to the running one if that fails. Without a configuration it always does.
check_running_server() {
  run_pg_upgrade /nonexistent --check --old-port "$postgres_port" --new-port $((postgres_port == 50432 ? 50433 : 50432))
}

upgrade_convert() {
  write_bare_conf old "$data_dir" < <(conversion_settings)
  run_pg_upgrade "$upgrade_work_dir/old.conf" --no-sync --jobs "$(clamp "$(nproc)" 1 4)"
  [[ -z "${PGRAFT_LOGICAL_REPLICATION:-}" ]] || ! has_files "$upgraded_dir/pg_replslot" || record_slots
}

# run_pg_upgrade <configuration of the old server> [options]: the new pg_control gets the limits of the settings, which the
# standbys must reach (R20).
run_pg_upgrade() {
  local output
  write_bare_conf new "$upgraded_dir" < <(
    conversion_settings
    setting archive_mode off
    setting wal_keep_size 0
    major="$newer_major" slot_settings
    setting io_method sync
  )
  cd "$upgrade_work_dir" || exit
  output="$(
    PGOPTIONS="$superuser_options" "$newer_bin/pg_upgrade" --link --username postgres --socketdir "$PWD" "${@:2}" \
      --old-bindir "/usr/lib/postgresql/$former_major/bin" --old-datadir "$data_dir" --old-options "-c config_file=$1" \
      --new-datadir "$upgraded_dir" --new-options "-c config_file=$PWD/new.conf" 2>&1
  )" || fail "pg_upgrade failed: $(conversion_problem "$output")"
}

# record_slots: pg_upgrade omits the table of server/slot_record.c. With it, a standby that is promoted before it has copies
# of the slots names them as lost (R35).
record_slots() {
  PATH="$newer_bin:$PATH" new_data_dir="$upgraded_dir" single_user postgres -c config_file="$upgrade_work_dir/new.conf" \
    -c allow_system_table_mods=on -c fsync=off <<'END'
CREATE TABLE pg_catalog.pgraft_known_slots (slot_name text PRIMARY KEY, database text NOT NULL, failover boolean NOT NULL) USING heap;
GRANT SELECT ON pg_catalog.pgraft_known_slots TO PUBLIC;
INSERT INTO pg_catalog.pgraft_known_slots SELECT slot_name, database, failover FROM pg_catalog.pg_replication_slots;
END
}

# conversion_settings: each start allocates the buffers, and each new database scans them.
conversion_settings() {
  setting max_worker_processes 0
  setting ssl off
  setting shared_buffers 32MB
  setting huge_pages off
}

# conversion_problem <output of pg_upgrade>: what follows the last step that passed, and the files that it names.
conversion_problem() {
  local files="$upgraded_dir/pg_upgrade_output.d"
  {
    tac <<<"$1" | sed '/ ok$/,$d' | tac | grep -v -e "$files" -e 'cause of the failure' -e '^Failure, exiting'
    grep -hs -m 1 -A 1 -E '(error|FATAL): ' "$files"/*/log/pg_upgrade_{dump*,utility}.log
    head -qn 5 "$files"/*/*.txt 2>/dev/null
  } | tr -s '\n ' ' ' | cut -c -1500 || true
}

# pack_catalog: prints all but the linked files, so also the commit log and the multixacts. The logical slots are the
# primary's alone.
pack_catalog() {
  cd "$upgraded_dir" || exit
  find base -type f -links +1 -regex '.*/[0-9]+' >"$linked_list"
  find . -path './pg_replslot/*' -prune -o \( -type d -o -links 1 \) -print0 |
    tar --create --null --no-recursion --files-from - | gzip --fast
  rm "$linked_list"
}

# unpack_catalog <new data directory>: fails unless gzip finds the end of the stream, with its length and checksum.
unpack_catalog() {
  mkdir "$1"
  gzip --decompress | tar --extract --ignore-zeros --touch --directory "$1"
}

# receive_catalog: on a standby, beside its session.
receive_catalog() {
  unpack_catalog "$upgraded_dir"
  : >"$upgrade_work_dir/received"
}

# upgrade_sync: on the primary, before its commit.
upgrade_sync() {
  sync --file-system "$upgraded_dir"
}

upgrade_link() {
  [[ -e "$upgrade_work_dir/received" ]] || fail "the upgraded system catalog has not arrived completely from the primary"
  link_relations "$upgraded_dir"
  durable_write "$upgrade_ready_file" $'ready\n'
}

# link_relations <new data directory>
link_relations() {
  perl "$node_library/upgrades/link-relations.pl" "$data_dir" "$1" <"$1/$linked_list"
  rm "$1/$linked_list"
  sync --file-system "$1"
}
