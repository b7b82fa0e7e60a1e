# shellcheck shell=bash
#
# Whether a rewind fits on the disk (R31). pg_rewind first copies what this server lacks, mostly the primary's WAL, and
# removes files only at its end. So a file that will go makes no room for one that comes.

# The least of a clone's reserves: a rewind gives most of its room back, and the clone in its place may never fit.
readonly rewind_reserve_bytes=$((128 * 1024 * 1024))

# Leaves out the two kinds of large files that pg_rewind does not copy.
readonly source_files="
  WITH RECURSIVE entry (path, size, isdir) AS (
    SELECT '.', 0::bigint, true
    UNION ALL
    SELECT entry.path || '/' || name, file.size, file.isdir
      FROM entry, pg_ls_dir(entry.path, true, false) AS name, pg_stat_file(entry.path || '/' || name, true) AS file
     WHERE entry.isdir AND name NOT IN ('pgsql_tmp', 'pg_replslot'))
  SELECT size, path FROM entry WHERE NOT isdir"

# lack_of_room_to_rewind: prints why the rewind does not fit, if it does not.
lack_of_room_to_rewind() {
  local growth
  growth="$(rewind_growth)"
  measure_room
  ((free_bytes < growth + rewind_reserve_bytes)) || return 0
  printf 'no room for a rewind (it needs %s MB, %s MB must stay free, and %s MB are free)' \
    $((growth / megabyte)) $((rewind_reserve_bytes / megabyte)) $((free_bytes / megabyte))
}

# rewind_growth: prints the bytes by which the primary's files exceed those of the same names here. If the primary does
# not list them, only watch_copy protects the disk.
rewind_growth() {
  {
    find "$data_dir" -type f -printf 'own %s ./%P\n' || true
    PGPASSFILE="$replication_pgpass_file" PGOPTIONS="$session_options $skip_option -c statement_timeout=30000" timeout 40 \
      psql -X -A -t -q -F ' ' --no-password --dbname "$(member_connection "${rejoin[host]}" "${rejoin[port]}") dbname=postgres replication=database" \
      --command "$source_files" </dev/null || true
  } | awk '$1 == "own" { own[$3] = $2; next } $1 > own[$2] + 0 { sum += $1 - own[$2] } END { printf "%.0f", sum }'
}
