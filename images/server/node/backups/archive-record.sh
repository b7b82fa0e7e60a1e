# shellcheck shell=bash
#
# What the cluster knows of its archive. It is kept in the database, so that every later primary has it, and is written
# only when it changes, so that an idle cluster stays idle.
#
#   pgraft_archive_gaps    the periods whose WAL a primary dropped (pgraft-archive)
#   pgraft_archive_faults  what keeps a backup from being restored. `reaches` is the last commit that a restore of it
#                          gets to, or null if there is none. A fault is superseded once a sound backup follows.
#   pgraft_archives        a row for each archive that had backups, or went missing. `verified` is when all of it was
#                          last read, and `new_verified` when what was new in it was.
#   pgraft_damaged_wal     the segments that were damaged before they were archived (archive-damage.sh)
#   pgraft_verified_files  the files and backups that a verification has found sound (archive-verify.sh)

# Each poll runs this, and an audit would record every CREATE, even one that does nothing. A standby refuses it.
readonly create_records="DO \$\$ BEGIN
  IF NOT pg_is_in_recovery() AND num_nulls(to_regclass('pgraft_archive_gaps'), to_regclass('pgraft_archive_faults'),
    to_regclass('pgraft_damaged_wal'), to_regclass('pgraft_verified_files'),
    (SELECT attnum FROM pg_attribute WHERE attrelid = to_regclass('pgraft_archives') AND attname = 'new_verified')) = 0 THEN RETURN; END IF;
  CREATE TABLE IF NOT EXISTS pgraft_archive_gaps (since timestamptz NOT NULL, until timestamptz NOT NULL);
  CREATE TABLE IF NOT EXISTS pgraft_archive_faults (
    archive text, backup text, kind text, problem text NOT NULL, reaches timestamptz,
    found timestamptz NOT NULL DEFAULT now(), superseded boolean NOT NULL DEFAULT false, PRIMARY KEY (archive, backup, kind));
  CREATE TABLE IF NOT EXISTS pgraft_archives (
    name text PRIMARY KEY, newest_backup text, newest_start timestamptz, missing_since timestamptz, verified timestamptz);
  CREATE TABLE IF NOT EXISTS pgraft_damaged_wal (archive text, segment text, PRIMARY KEY (archive, segment));
  CREATE TABLE IF NOT EXISTS pgraft_verified_files (archive text, name text, read timestamptz NOT NULL, PRIMARY KEY (archive, name));
  ALTER TABLE pgraft_archives ADD COLUMN IF NOT EXISTS new_verified timestamptz;
  END \$\$"

# A backup whose last WAL was abandoned has sound files, and pgBackRest compares their checksums after a failover.
readonly spoils_later_backups="reaches IS NULL AND kind <> 'abandoned-wal'"

# The name of an incremental backup begins with that of its full backup, whose files it needs.
readonly supersede_faults="
  UPDATE pgraft_archive_faults SET superseded = NOT superseded FROM pgraft_archives
   WHERE name = :'archive' AND archive = name
     AND superseded = (backup >= newest_backup COLLATE \"C\" OR $spoils_later_backups AND left(backup, 16) = left(newest_backup, 16))"

archive_name() {
  sed -n 's|^repo1-path=.*/||p' "$store_file" 2>/dev/null || true
}

# record_query <statement> [options of psql]: :'archive' is the caller's `archive`, or else the archive in use.
record_query() {
  local_query "$1" --set "archive=${archive:-$(archive_name)}" "${@:2}"
}

create_records() {
  local_query "$create_records; $record_architecture" >/dev/null || fail "the tables that keep track of the archive could not be created on the primary; see the log"
}

# was_given_as_new: false for an archive that an image without these tables has begun. Its past is unknown.
was_given_as_new() {
  [[ -e "$new_archive_file" && "$(read_line "$new_archive_file")" == "${archive:-$(archive_name)}" ]]
}

# may_begin_archive: an empty store may also be a disk that is not mounted. WAL that went there would be missing from
# the real archive.
may_begin_archive() {
  was_given_as_new && [[ "$(record_query "SELECT NOT EXISTS (SELECT FROM pgraft_archives WHERE name = :'archive')")" == t ]]
}

# refresh_archive: on the primary, caches and records the list of backups. Fails if the archive is unreadable or missing.
# The lock keeps an older list from being recorded after a newer one.
refresh_archive() (
  local archive missing is_new=false
  exec 9>"$backups_file.lock"
  flock 9
  archive="$(archive_name)"
  if ! cache_backups; then
    # pgBackRest has a status for a missing backup.info, but takes this for any other error
    grep -q 'FileMissingError.*archive\.info' "$backup_failure_file" || fail "$(read_line "$backup_failure_file")"
    printf '[]\n' >"$backups_file"
  fi
  create_records
  ! was_given_as_new || is_new=true
  missing="$(record_query "$record_backups" --set "file=$backups_file" --set "is_new=$is_new")" ||
    fail "the list of backups could not be recorded; see the log"
  [[ "$missing" != missing ]] ||
    fail "the archive $archive is missing from the backup store; bring it back, or begin another with npm run backup -- --new-archive"
)

readonly listed_backups="
  SELECT made->>'label' AS label, to_timestamp((made->'timestamp'->>'start')::bigint) AS started, (made->'timestamp'->>'stop')::bigint AS stopped,
         made->>'type' AS type, made->'archive'->>'start' AS first_segment, made->'archive'->>'stop' AS last_segment,
         (made->'lsn'->>'stop')::pg_lsn AS stop_lsn
    FROM jsonb_array_elements(pg_read_file(:'file')::jsonb->0->'backup') made"

# pgBackRest's status is 0 with backups, and 2 for an archive that has none.
readonly record_backups="
  BEGIN;
  MERGE INTO pgraft_archives USING (
    SELECT is_open, label, started
      FROM (SELECT pg_read_file(:'file')::jsonb->0->'status'->>'code' IN ('0', '2') IS TRUE AS is_open) status
      LEFT JOIN ($listed_backups ORDER BY started DESC LIMIT 1) newest ON is_open
  ) store ON name = :'archive'
  WHEN NOT MATCHED AND (label IS NOT NULL OR NOT is_open AND NOT :is_new) THEN
    INSERT VALUES (:'archive', label, started, CASE WHEN label IS NULL THEN now() END)
  WHEN MATCHED AND label IS NULL AND (newest_backup IS NOT NULL OR NOT is_open) AND missing_since IS NULL THEN
    UPDATE SET missing_since = now()
  WHEN MATCHED AND label IS NULL AND (newest_backup IS NOT NULL OR NOT is_open) THEN
    DO NOTHING
  WHEN MATCHED AND (missing_since IS NOT NULL OR newest_backup IS DISTINCT FROM label) THEN
    UPDATE SET newest_backup = label, newest_start = started, missing_since = NULL;
  DELETE FROM pgraft_archive_faults USING pgraft_archives
   WHERE name = :'archive' AND archive = name AND missing_since IS NULL AND backup NOT IN (SELECT label FROM ($listed_backups) listed);
  $supersede_faults;
  COMMIT;
  SELECT 'missing' FROM pgraft_archives WHERE name = :'archive' AND missing_since IS NOT NULL"

# fault <backup> <kind> <problem> [reaches]: prints a line for record_faults.
fault() {
  printf '%s\t%s\t%s\t%s\n' "$1" "$2" "${3//[$'\t\n']/ }" "${4:-}"
}

# record_faults <backups> <kinds> <lines of fault>: replaces the faults of those kinds and backups. Both lists are
# separated by white space.
record_faults() {
  record_query "$replace_faults" --set "backups=$1" --set "kinds=$2" --set "faults=$3" ||
    fail "what was found in the archive could not be recorded; is this server still the primary?"
}

readonly new_faults="
  SELECT field[1] AS backup, field[2] AS kind, field[3] AS problem, nullif(field[4], '')::timestamptz AS reaches
    FROM string_to_table(:'faults', chr(10)) line, string_to_array(line, chr(9)) field WHERE line <> ''"

readonly replace_faults="
  BEGIN;
  DELETE FROM pgraft_archive_faults
   WHERE archive = :'archive' AND backup = ANY (regexp_split_to_array(:'backups', '\s+')) AND kind = ANY (string_to_array(:'kinds', ' '))
     AND (kind = 'rehearsal' OR (backup, kind, problem) NOT IN (SELECT backup, kind, problem FROM ($new_faults) new));
  INSERT INTO pgraft_archive_faults SELECT :'archive', * FROM ($new_faults) new ON CONFLICT DO NOTHING;
  $supersede_faults;
  COMMIT"

# command_rehearsed <backup>: records the result of a rehearsal. Standard input has the error, or nothing. That of a
# replay that stopped short tells how far the backup leads (find_shortfall).
command_rehearsed() {
  local problem found='' reaches=''
  [[ "$1" =~ ^[0-9]{8}-[0-9]{6}F(_[0-9]{8}-[0-9]{6}[DI])?$ ]] || fail "'$1' is no name of a backup; npm run backups lists them"
  expect_backup_server
  problem="$(cat)"
  [[ ! "$problem" =~ 'the last time that can be reached is '([0-9-]+\ [0-9:.]+\+00) ]] || reaches="${BASH_REMATCH[1]}"
  [[ -z "$problem" ]] || found="$(fault "$1" rehearsal "its rehearsal failed: ${problem:0:1000}" "$reaches")"
  create_records
  record_faults "$1" rehearsal "$found"
  # A success is noted in the store, and the status reads this server's copy of its list.
  [[ -n "$problem" ]] || refresh_archive
}

# needs_full_backup: an incremental one would rely on a backup that cannot be restored.
needs_full_backup() {
  [[ "$(record_query "SELECT EXISTS (SELECT FROM pgraft_archive_faults WHERE archive = :'archive' AND NOT superseded AND $spoils_later_backups)")" == t ]]
}
