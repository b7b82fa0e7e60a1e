# shellcheck shell=bash
#
# The verification of the archive. pgraft_verified_files (archive-record.sh) names what was read and found sound, and a
# pass reads whatever it does not name. So WAL that arrives late is not skipped, a pass that was refused or interrupted
# goes on where it was, and what is damaged is read again by every pass. A pass that is to read everything first
# forgets what was read before it became due.
#
# `pgbackrest verify` cannot do this: it reads either the whole archive, or all that one backup needs. It also calls an
# incremental backup valid that needs a damaged bundle.
#
# The functions share the variables of archive-check.sh and archive-read.sh, and these of verify_archive:
#   states  the state of each file that is known by now, and `sound` for a backup that has all that it needs
#   $work/sound   the names that are not recorded yet
#   $work/faults  the lines of `fault`

readonly unverified_archive='the archive could not be verified'
readonly whole_pass_every="interval '30 days'"
readonly record_every=60 # seconds

# command_verify_archive: fails if any backup has a fault.
command_verify_archive() {
  local faults problem
  expect_backup_server
  problem="$(refresh_archive 2>&1)" || fail "$(unverified_sentence "$problem")"
  keep_recovery_files
  problem="$(verify_archive all 2>&1)" || fail "$(unverified_sentence "$problem")"
  faults="$(record_query "SELECT string_agg(format('backup %s: %s', backup, problem), '; ' ORDER BY backup DESC, kind)
    FROM pgraft_archive_faults WHERE archive = :'archive' AND kind <> 'rehearsal'")"
  [[ -z "$faults" ]] || fail "the archive is damaged: $faults"
  expect_recovery_files
}

# unverified_sentence <output of verify_archive>
unverified_sentence() {
  printf '%s: %s' "$unverified_archive" "$(one_line "${1##*pgraft-node: }")"
}

# verify_archive <all|due>: reads the whole archive, or what the schedule asks for. Fails if some of that could not be
# read. The lock keeps one pass from clearing what another has found meanwhile. Call it in a subshell.
verify_archive() {
  local archive backups oldest_segment next_segment wal_path work started is_whole name
  local refusal='' refused_in_row=0 is_incomplete=false recorded_at="$SECONDS"
  local -A states=()
  exec 8>"$backups_file.verifying"
  flock 8
  renice -n 19 -p "$BASHPID" >/dev/null
  started="$(date +%s.%N)"
  refresh_archive || exit
  is_archiving || fail "this primary has not begun to archive; try again in a minute"
  begin_check +1
  [[ -n "$backups" ]] || fail "there is no backup yet; npm run backup makes one"
  pass_query "$begin_pass" --set "scope=$1" --set "backups=$backups" --set "oldest=$oldest_segment" >"$work/known"
  {
    read -r is_whole
    while IFS= read -r name; do states["$name"]=sound; done
  } <"$work/known"
  touch "$work/sound" "$work/faults"
  verify_backups
  verify_wal
  wal_faults >>"$work/faults"
  record_pass
}

# pass_query <statement> [options of psql]
pass_query() {
  record_query "SET statement_timeout = 0; $1" --set "started=$started" --set "work=$work" "${@:2}" ||
    fail "what was read could not be recorded; is this server still the primary?"
}

# Prints whether the pass is to read everything, and then the names that it need not read. A failed rehearsal does not
# tell which other backups share its fault. A primary of 0.3.0 or earlier only sets `verified`, and may have found damage
# in what was read before that.
readonly begin_pass="
  WITH pass AS (
    SELECT verified, CASE WHEN :'scope' = 'all' THEN 'infinity' ELSE greatest(
             CASE WHEN verified IS NULL THEN '-infinity'::timestamptz END,
             CASE WHEN verified + $whole_pass_every <= to_timestamp(:started) THEN verified + $whole_pass_every END,
             (SELECT max(found) FROM pgraft_archive_faults
               WHERE archive = name AND kind = 'rehearsal' AND found > coalesce(verified, '-infinity'))) END AS whole_since
      FROM pgraft_archives WHERE name = :'archive'
  ), forgotten AS (
    DELETE FROM pgraft_verified_files
     WHERE archive <> :'archive' OR read < (SELECT coalesce(whole_since, verified) FROM pass)
        OR CASE WHEN name ~ '^[0-9A-F]{24}' THEN name < :'oldest' COLLATE \"C\"
                ELSE split_part(name, '/', 1) <> ALL (regexp_split_to_array(:'backups', '\s+')) END
  )
  SELECT EXISTS (SELECT FROM pass WHERE whole_since IS NOT NULL);
  SELECT name FROM pgraft_verified_files WHERE archive = :'archive'"

readonly end_pass="
  UPDATE pgraft_archives SET new_verified = to_timestamp(:started), verified = CASE WHEN :'is_whole'
           THEN least(to_timestamp(:started), (SELECT min(read) FROM pgraft_verified_files WHERE archive = :'archive')) ELSE verified END
   WHERE name = :'archive'"

# record_pass: a pass that was refused a file adds what it has found, and clears only what the listing disproves.
record_pass() {
  local faults kinds='missing-wal abandoned-wal'
  [[ "$archive" == "$(archive_name)" ]] || fail "the backup settings have just changed; try again"
  record_sound
  # The files of a store that went away meanwhile are not missing, nor are those of a backup that has expired.
  refresh_archive || exit
  faults="$(list_backups <"$backups_file" | awk 'FILENAME == "-" { listed[$1]; next } $1 in listed' - "$work/faults")" ||
    fail "$unreadable_store: their list is no JSON"
  "$is_incomplete" || kinds+=' files damaged-wal'
  record_faults "$backups" "$kinds" "$faults"
  ! "$is_incomplete" || fail "$refusal"
  pass_query "$end_pass" --set "is_whole=$is_whole"
  forget_unverified
}

# forget_unverified: any other failure stays.
forget_unverified() {
  ! grep -qs "^$unverified_archive" "$backup_failure_file" || rm -f "$backup_failure_file"
}

# note_state <name>: keeps the caller's `state` for the rest of the pass, and that of a sound file for later passes.
note_state() {
  states["$1"]="$state"
  [[ "$state" != refused ]] || is_incomplete=true
  [[ "$state" == sound ]] || return 0
  printf '%s\n' "$1" >>"$work/sound" || fail "$work cannot be written; see whether the disk is full"
  ((SECONDS < recorded_at + record_every)) || record_sound
}

record_sound() {
  pass_query "INSERT INTO pgraft_verified_files SELECT :'archive', name, to_timestamp(:started)
    FROM string_to_table(pg_read_file(:'work' || '/sound'), chr(10)) name WHERE name <> '' ON CONFLICT DO NOTHING"
  : >"$work/sound"
  recorded_at="$SECONDS"
}

# open_part <archive|backup>: sets the caller's `inner_passphrase` to that for the WAL or for the manifests. False if the
# store refuses it.
open_part() {
  check_info "$1/pgraft/$1.info" "$(store_option "$store_dir" cipher-pass)"
  [[ "$state" == sound || "$state" == refused ]] || fail "$1.info and its copy are $state"
  [[ "$state" == sound ]] || is_incomplete=true
  [[ "$state" == sound ]]
}

# verify_backups: the oldest first, so that a file is checked against the manifest that has all of its parts. A backup
# that was sound is looked at again if an earlier one with the same full backup is not.
verify_backups() {
  local backup state inner_passphrase manifest_passphrase doubted=''
  open_part backup || return 0
  manifest_passphrase="$inner_passphrase"
  for backup in $backups; do
    [[ -z "${states[$backup]:-}" || "$doubted" == "${backup:0:16}" ]] || continue
    check_info "backup/pgraft/$backup/backup.manifest" "$manifest_passphrase"
    [[ "$state" != sound || "$(info_value "$manifest_passphrase" backup-label)" == "$backup" ]] || state=damaged
    if [[ "$state" == sound ]]; then
      decrypt "$manifest_passphrase" <"$work/output" | perl "$node_library/backups/manifest-files.pl" "$backup" >"$work/files" ||
        fail "the files of backup $backup could not be listed in $work; see whether the disk is full"
      grep -q "^bundle.*"$'\t'"$backup/" "$work/files" || verify_small_files "$backup"
      verify_files "$backup"
    elif [[ "$state" != refused ]]; then
      fault "$backup" files "its manifest is $state" >>"$work/faults"
    fi
    [[ "$state" == sound ]] || doubted="${backup:0:16}"
    note_state "$backup"
  done
}

# verify_files <backup>: reads those of $work/files whose state is unknown. Sets the caller's `state` to `sound` if all are.
verify_files() {
  local form sums lengths path problem='' result=sound
  while IFS=$'\t' read -r form _ sums lengths path; do
    state="${states[$path]:-}"
    if [[ -z "$state" ]]; then
      case "$form" in
        file) check_stored "backup/pgraft/$path" "$sums $lengths" stored_sum ;;
        bundle) check_stored "backup/pgraft/$path" "$sums" bundle_sums "$lengths" ;;
      esac
      note_file "$1" "$path"
    fi
    [[ "$state" == sound ]] || result="$state"
    [[ "$state" == sound || "$state" == refused ]] || problem="${problem:-file $path is $state}"
  done <"$work/files"
  [[ -z "$problem" ]] || fault "$1" files "$problem" >>"$work/faults"
  state="$result"
}

# note_file <backup> <path>: a backup knows only those parts of an earlier one's bundle that it needs itself.
note_file() {
  if [[ "$state" == sound && "$2" != "$1"/* ]]; then states["$2"]=sound; else note_state "$2"; fi
}

# verify_small_files <backup>: a backup without bundles has thousands of files, which `pgbackrest verify` reads over one
# connection. It also reads those that are known, so it is used only if they are the smaller part. Whatever it complains
# of, or does not get to, is left to verify_files.
verify_small_files() {
  local bytes path state=sound known=0 unknown=0 count=0
  local -A complaints=()
  while IFS=$'\t' read -r _ bytes _ _ path; do
    if [[ -n "${states[$path]:-}" ]]; then known=$((known + bytes)); else unknown=$((unknown + bytes)) count=$((count + 1)); fi
  done <"$work/files"
  ((count > 100 && unknown >= known && refused_in_row < most_refused_in_row)) || return 0
  # Each file that the store refuses takes 15 s or more, so the end of the pipe stops it after a few.
  pgbackrest --stanza=pgraft --log-level-console=info --output=text --verbose --set="$1" verify </dev/null 2>&1 | {
    local line refused=0
    while ((refused < most_refused_in_row)) && IFS= read -r line; do
      printf '%s\n' "$line"
      [[ "$line" != *' INFO: invalid result '* ]] || refused=$((refused + 1))
    done
  } >"$work/verify" || return 0
  [[ "$(<"$work/verify")" =~ "backup: $1, status: "(in)?'valid, total files checked: '([1-9][0-9]*)', total valid files: '([0-9]+) ]] || return 0
  count=$((BASH_REMATCH[2] - BASH_REMATCH[3]))
  while IFS= read -r path; do
    complaints["$path"]=1 count=$((count - 1))
  done < <(sed -nE "s/.* INFO: (file missing|invalid [a-z]+) '?(${1:0:16}[^':]*(\.lz4|\/bundle\/[0-9]+))('\$|: ).*/\2/p" "$work/verify")
  ((count == 0)) || return 0
  while IFS=$'\t' read -r _ _ _ _ path; do
    [[ -n "${states[$path]:-}${complaints[$path]:-}" ]] || note_file "$1" "$path"
  done <"$work/files"
}

# verify_wal: fills $work/damaged, and takes out of $work/stored what has gone since the listing. The name of a stored
# segment has the SHA-1 of its content. A restore refuses a segment that is stored with two different ones.
verify_wal() {
  local file state inner_passphrase bytes
  open_part archive || return 0
  bytes="$(segment_size_of "$data_dir")" || fail "this server's pg_control cannot be read; see the log"
  cut -c -65 "$work/listed" | sort -u | cut -c -24 | uniq -d >>"$work/damaged"
  while read -r file; do
    if [[ "$file" == *.history ]]; then
      [[ "${file:0:8}" > "${oldest_segment:0:8}" ]] || continue
      check_history "$file"
      [[ "$state" != refused ]] || is_incomplete=true
    else
      [[ -z "${states[$file]:-}" && ! "$file" < "$oldest_segment" ]] || continue
      check_stored "$wal_path/${file:0:16}/$file" "${file:25:40} $bytes" content_sum "$inner_passphrase"
      note_state "$file"
    fi
    case "$state" in
      damaged) printf '%s\n' "${file%-*}" >>"$work/damaged" ;;
      missing) sed -i "/^${file%-*}\$/d" "$work/stored" ;;
    esac || fail "$work cannot be written; see whether the disk is full"
  done <"$work/listed"
}

# check_history <name>: it has no checksum, and must have this primary's history up to its own timeline. It is small,
# and may be written again under the same name, so every pass reads it.
check_history() {
  local stored own="$data_dir/pg_wal/${next_segment:0:8}.history"
  fetch_stored "$wal_path/$1" cat || return 0
  stored="$(decrypt "$inner_passphrase" <"$work/output" | tr '\0' '?')" &&
    [[ "$stored" == "$(history_before $((16#${1:0:8})) "$own")" ]] || state=damaged
}
