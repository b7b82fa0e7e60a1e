# shellcheck shell=bash
#
# Drops the WAL that waits for the backup store, when a disk that commits need runs short (decision 0028). The
# archive_command cannot decide that, because it hangs for minutes when the store does. Sizes are in MiB.

readonly least_queue=64 # a smaller one is not worth a gap
readonly overdraft=48   # into the reserve: above the floor, and well below where the reserve ends a statement
readonly least_margin=512 most_margin=2048
readonly status_dir="$data_dir/pg_wal/archive_status"
stall_ms=20000          # a store that takes no file for so long is taken to be down
queue_head='' queue_head_since=0

# The first column is the size of the queue that nothing else keeps on the disks. The second is how much WAL has been
# written since the store took its last file, if it has refused one since. That leaves out earlier timelines: a promotion
# queues their retained WAL again, although the archive usually has it.
readonly queue_sizes="
  SET statement_timeout = '1 min';
  WITH server AS (
    SELECT pg_size_bytes(current_setting('wal_segment_size')) AS bytes, pg_current_wal_lsn() - '0/0' AS position,
           left(pg_walfile_name(pg_current_wal_lsn()), 8) AS timeline,
           pg_size_bytes(current_setting('wal_keep_size')) AS kept,
           nullif(pg_size_bytes(current_setting('max_slot_wal_keep_size')), -1) AS most_for_slots,
           coalesce((SELECT pg_current_wal_lsn() - min(restart_lsn) FROM pg_replication_slots), 0) AS for_slots,
           last_archived_time AS taken, last_failed_time > coalesce(last_archived_time, '-infinity') AS is_refused
      FROM pg_stat_archiver, pgraft_get_cluster_status() WHERE role = 'primary' AND writable
  ), queue AS (
    SELECT left(name, 8) AS timeline, modification, server.position - bytes
           - ('x' || substr(name, 9, 8))::bit(32)::bigint * 4294967296 - ('x' || substr(name, 17, 8))::bit(32)::bigint * bytes AS age
      FROM server, pg_ls_archive_statusdir() WHERE name ~ '^[0-9A-F]{24}[.]ready\$'
  )
  SELECT (SELECT count(*) FROM queue WHERE age > greatest(kept, least(for_slots, most_for_slots))) * bytes / 1048576,
         (SELECT count(*) FROM queue WHERE is_refused AND timeline = server.timeline AND modification > coalesce(taken, '-infinity')) * bytes / 1048576
    FROM server"

# A segment has the commits of up to a minute before it was last written (archive_timeout).
readonly record_queue_gap="
  INSERT INTO pgraft_archive_gaps
  SELECT min(segment.modification) - interval '1 minute', clock_timestamp()
    FROM pg_ls_waldir() segment JOIN pg_ls_archive_statusdir() status ON status.name = segment.name || '.ready'
   WHERE length(segment.name) = 24"

# watch_wal_queue: one round of the upkeep.
watch_wal_queue() {
  local own_left
  has_store && own_left="$(measure_room && echo $(((free_bytes - reserve_bytes) / megabyte)))" || return 0
  if [[ ! -e "$data_dir/standby.signal" ]]; then
    limit_wal_queue "$own_left"
    return
  fi
  queue_head=''
  # A standby removes what the primary has dropped only at a restartpoint, which may otherwise be minutes away.
  ((own_left >= 2 * least_margin)) || try_local_query CHECKPOINT
}

# limit_wal_queue <room beyond this disk's reserve>: while the store is down, the margin is for what is written until the
# checkpoints have removed the files. While it works, the queue makes room itself. A queue can have a million files, so
# it is measured only if that may matter.
limit_wal_queue() {
  local limit left only_queued refused
  note_queue_head
  [[ -n "$queue_head" ]] || return 0
  limit="$(sed -n 's/^waiting=//p' "$backup_plan_file")"
  left="$(try_local_query "SELECT nullif(current_setting('pgraft.room_left'), '')::bigint / 1048576")"
  [[ -n "$left" ]] && { [[ -n "$limit" ]] || ((left < most_margin)); } || return 0
  IFS='|' read -r only_queued refused <<<"$(local_query "$queue_sizes" 2>/dev/null)"
  [[ -n "$only_queued" ]] || return 0
  if [[ -n "$limit" ]] && ((refused > limit)); then
    drop_wal_queue 'the queue was longer than backup.waiting'
  elif ((only_queued > least_queue && (left < -overdraft || now - queue_head_since >= stall_ms &&
    (left < least_margin || $1 < most_margin && $1 < only_queued / 4)))); then
    drop_wal_queue 'a disk was running short of room'
  fi
}

# note_queue_head: sets queue_head to the oldest segment that the store has yet to take, if several wait, and notes since
# when it is the oldest. The archiver may be busy with other work while pgBackRest goes on, and leaves its .ok files.
note_queue_head() {
  local head
  head="$(perl -e '
    my ($statuses, $spool) = @ARGV;
    opendir my $directory, $statuses or exit;
    my @names = sort map { /^(\w{24})\.ready$/ } readdir $directory;
    exit if @names <= 4;
    shift @names while @names > 1 && -e "$spool/$names[0].ok";
    print $names[0]' "$status_dir" "$archive_spool_dir")"
  clock
  [[ "$head" == "$queue_head" ]] || queue_head="$head" queue_head_since="$now"
}

# drop_wal_queue <reason>: drops all segments, so that there is a single gap before the next backup. The gap is recorded
# first, so that the archive never appears to have them. History files stay, because later backups need them.
drop_wal_queue() {
  local -a queue=("$status_dir/"????????????????????????.ready)
  local_query "SET statement_timeout = '1 min'; $create_records; $record_queue_gap" >/dev/null || return 1
  printf '%s\n' "${queue[@]%.ready}" | perl -nle 'rename "$_.ready", "$_.done"'
  note "the archive has a gap, because this server gave up ${#queue[@]} segments of WAL, which the backup store did not take, \
when $1; no restore can reach a time between the start of that gap and the end of the next backup"
  begin_checkpoints
}
