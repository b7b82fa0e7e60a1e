# shellcheck shell=bash
#
# Finds the faults of the archive's WAL (archive-record.sh), by comparing what the store lists with this primary's
# history. archive-verify.sh also reads the files.
#
# The functions share the caller's `archive`, `backups` (their names), `oldest_segment`, `next_segment` and the
# directory `work`:
#   info     pgBackRest's list of backups
#   listed   the WAL files that are in the archive, under their names in the store
#   stored   the WAL files that are in the archive, or wait for it
#   damaged  those that have wrong content

# pgBackRest would print an error amid its output.
readonly -a errors_apart=(--log-level-console=off --log-level-stderr=warn)

# find_holes: only lists the WAL, and only that of the two newest backups, so it can run often. Call it after
# refresh_archive.
find_holes() (
  local archive backups oldest_segment next_segment wal_path work faults
  begin_check 2
  [[ -n "$backups" ]] || exit 0
  faults="$(wal_faults)" || exit
  [[ -z "$faults" ]] || refresh_archive || exit
  record_faults "$backups" 'missing-wal abandoned-wal' "$faults"
)

# is_archiving: until then, the former primary may still be archiving its last WAL.
is_archiving() {
  [[ -s "$archiving_file" ]]
}

# begin_check <the backups, as tail counts lines>: the order matters. A complete segment that no longer waits is in the
# listing that follows.
begin_check() {
  local listed id
  archive="$(archive_name)"
  work="$(mktemp -d)"
  # shellcheck disable=SC2064 # the variable is gone by then
  trap "rm -rf '$work'" EXIT
  cp "$backups_file" "$work/info" || fail "the backup settings have just changed; try again"
  : >"$work/damaged"
  listed="$(list_backups <"$work/info" | tac | tail -n "$1")" || fail "$unreadable_store: their list is no JSON"
  backups="$(cut -d ' ' -f 1 <<<"$listed")"
  [[ -n "$backups" ]] || return 0
  read -r _ oldest_segment _ <<<"$listed"
  id="$(archive_id <"$work/info")" || fail "$unreadable_store: their list is no JSON"
  wal_path="${id:+archive/pgraft/$id}"
  next_segment="$(local_query 'SELECT pg_walfile_name(pg_current_wal_lsn())')" || fail "this server is no longer the primary"
  (cd "$data_dir/pg_wal/archive_status" && printf '%s\n' *.ready) | sed 's/\.ready$//' >"$work/stored"
  list_stored_wal "$oldest_segment" >"$work/listed" 2>"$work/error" || fail "$unreadable_store: $(store_problem "$(cat "$work/error")")"
  cut -d - -f 1 "$work/listed" >>"$work/stored" || fail "$work cannot be written; see whether the disk is full"
}

# list_stored_wal <first segment>: prints the history files, and the segments from its directory on.
list_stored_wal() {
  local entries entry
  [[ -n "$wal_path" ]] || return 0
  entries="$(nice -n 19 pgbackrest "${errors_apart[@]}" repo-ls "$wal_path" </dev/null)" || return
  for entry in $entries; do
    if [[ "$entry" == *.history ]]; then
      printf '%s\n' "$entry"
    elif [[ "$entry" =~ ^[0-9A-F]{16}$ && ! "$entry" < "${1:0:16}" ]]; then
      nice -n 19 pgbackrest "${errors_apart[@]}" repo-ls --filter='^[0-9A-F]{24}-[0-9a-f]{40}(\.[a-z0-9]+)?$' "$wal_path/$entry" </dev/null || return
    fi
  done
}

# wal_faults: prints, for each backup, the first WAL file that is missing, the first that is damaged, and whether a
# failover has abandoned its end.
wal_faults() {
  local found backup kind problem is_needed stopped reaches earlier
  found="$(record_query "$wal_faults_query" --set "work=$work" --set "file=$work/info" --set "backups=$backups" --set "next=$next_segment")" ||
    fail "the archived WAL could not be compared with this server's history; see the log"
  while IFS='|' read -r backup kind problem is_needed stopped reaches earlier; do
    if [[ "$is_needed" == t ]]; then
      fault "$backup" "$kind" "$problem"
    elif [[ -n "$backup" ]]; then
      fault "$backup" "$kind" "$problem" "${reaches:-$(last_commit_in "$earlier" || date -ud "@$stopped" '+%F %T UTC')}"
    fi
  done <<<"$found"
}

# last_commit_in <segments, newest first>: the time of a file in the store would be too late if it had to wait.
last_commit_in() {
  local segment time
  for segment in $1; do
    store_command archive-get "$segment" "$work/$segment" >/dev/null 2>&1 || continue
    time="$(TZ=UTC pg_waldump --rmgr=Transaction "$work/$segment" 2>/dev/null | sed -nE 's/.*desc: COMMIT ([0-9: .-]+ UTC).*/\1/p' | tail -n 1)" || true
    rm -f "$work/$segment"
    if [[ -n "$time" ]]; then
      printf '%s' "$time"
      return
    fi
  done
  return 1
}

# A restore reads the segment in which a timeline ends as part of the next one. In the order of bytes, the names are in
# the order of replay. A backup serves all times up to the end of the next one.
readonly wal_faults_query="
  SET statement_timeout = 0;
  WITH size AS (
    SELECT bytes, 4294967296 / bytes AS per_directory FROM pg_size_bytes(current_setting('wal_segment_size')) bytes
  ), made AS (
    SELECT *, lead(last_segment, 1, :'next') OVER (ORDER BY started) AS serves_until
      FROM ($listed_backups) listed WHERE label = ANY (regexp_split_to_array(:'backups', '\s+'))
  ), bounds AS (
    SELECT min(number) AS low, max(number) FILTER (WHERE name = :'next') AS high
      FROM size, (SELECT first_segment FROM made UNION SELECT :'next') names (name),
           LATERAL (SELECT ('x' || substr(name, 9, 8))::bit(32)::bigint * per_directory + ('x' || right(name, 8))::bit(32)::bigint) numbered (number)
  ), history AS (
    SELECT upper(lpad(to_hex(entry[1]::bigint), 8, '0')) AS timeline, entry[2]::pg_lsn AS fork, div(entry[2]::pg_lsn - '0/0', bytes)::bigint AS ends
      FROM size, regexp_matches(pg_read_file('pg_wal/' || left(:'next', 8) || '.history', true), '^(\d+)\t(\S+)', 'gn') entry
    UNION ALL SELECT left(:'next', 8), NULL, high FROM bounds
  ), needed AS (
    SELECT (timeline || upper(lpad(to_hex(number / per_directory), 8, '0') || lpad(to_hex(number % per_directory), 8, '0'))) COLLATE \"C\" AS name
      FROM size, bounds, (SELECT *, lag(ends) OVER (ORDER BY timeline COLLATE \"C\") AS begins FROM history) spans,
           generate_series(greatest(begins, low), ends - 1) number
    UNION ALL SELECT timeline || '.history' FROM history
  ), unusable AS (
    SELECT name, 'missing' AS state FROM (SELECT name FROM needed EXCEPT SELECT string_to_table(pg_read_file(:'work' || '/stored'), chr(10)) COLLATE \"C\") missing
    UNION ALL SELECT name, 'damaged' FROM needed WHERE name IN (SELECT string_to_table(pg_read_file(:'work' || '/damaged'), chr(10)) COLLATE \"C\")
    UNION ALL SELECT name, 'damaged' FROM needed WHERE name IN (SELECT segment FROM pgraft_damaged_wal WHERE archive = :'archive')
  ), faults AS (
    SELECT label, name, state, format('WAL file %s is %s', name, state) AS problem
      FROM made JOIN unusable ON name BETWEEN first_segment AND serves_until
    UNION ALL SELECT label, last_segment, 'abandoned', 'it ends in WAL that a failover has abandoned' FROM made
     WHERE left(last_segment, 8) < left(:'next', 8) COLLATE \"C\"
       AND NOT EXISTS (SELECT FROM history WHERE timeline = left(last_segment, 8) AND fork >= stop_lsn)
  ), first AS (
    SELECT DISTINCT ON (label, state) made.*, name, state || '-wal' AS kind, problem
      FROM made JOIN faults USING (label) ORDER BY label, state, name
  )
  SELECT label, first.kind, first.problem, name <= last_segment, stopped, to_char(known.reaches AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US+00'),
         array_to_string(ARRAY(
           SELECT needed.name FROM needed WHERE length(needed.name) = 24 AND needed.name >= last_segment AND needed.name < first.name ORDER BY 1 DESC LIMIT 8), ' ')
    FROM first LEFT JOIN pgraft_archive_faults known ON (known.archive, known.backup, known.problem) = (:'archive', label, first.problem)"
