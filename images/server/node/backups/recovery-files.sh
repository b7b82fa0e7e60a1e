# shellcheck shell=bash
#
# Keeps in the store the files that a recovery needs and that nothing else writes twice: the sealed key, the description,
# the passwords and the history files of the archive in use. A bucket's rule for old objects would delete them first. So
# the primary writes each one that is missing, or older than the newest backup.
#
# The functions share the caller's `archive`, `newest_stop` (the end of that backup, in seconds since the epoch) and `work`.

readonly beside_seconds=60

command_keep_recovery_files() {
  expect_backup_server
  refresh_archive
  keep_recovery_files
  expect_recovery_files
}

expect_recovery_files() {
  [[ ! -s "$recovery_problem_file" ]] || fail "the backup store might lack files that are needed to recover a lost cluster: $(read_line "$recovery_problem_file")"
}

# keep_recovery_files: on the primary, after refresh_archive has found the archive. It never fails, and leaves what is
# wrong in a file, for the status and the exporter.
keep_recovery_files() {
  (keep_each_kind) || true
}

keep_each_kind() {
  local archive newest_stop work part problems=''
  exec 9>"$recovery_problem_file.lock"
  flock 9
  archive="$(archive_name)"
  work="$(mktemp -d)"
  # shellcheck disable=SC2064 # the variable is gone by then
  trap "rm -rf '$work'" EXIT
  # the settings may just have changed, and the next poll has the new archive
  list_backups <"$backups_file" >"$work/backups" || exit 0
  read -r _ _ _ _ newest_stop <"$work/backups" || newest_stop=0
  for part in keep_files_beside keep_stored_passwords keep_histories; do
    : >"$work/problem"
    (step_failure_file="$work/problem" "$part") 2>"$work/log" ||
      problems+="${problems:+; }$(grep -m 1 . "$work/problem" || printf 'the check of these files has failed; see the log')"
    # its failure is logged below, and only once
    grep -vxF "pgraft-node: $(read_line "$work/problem")" "$work/log" >&2 || true
  done
  if [[ -z "$problems" || "$archive" != "$(archive_name)" ]]; then
    rm -f "$recovery_problem_file"
  elif [[ "$problems" != "$(read_line "$recovery_problem_file")" ]]; then
    note "the backup store might lack files that are needed to recover a lost cluster: $problems"
    atomic_write "$recovery_problem_file" "$problems"
  fi
}

# stored_time <name> <output of entry_times>: prints nothing if the store lacks it.
stored_time() {
  awk -v name="$1" '$1 "" == name { print $2 }' <<<"$2"
}

# keep_files_beside: the sealed key and the description. Only a command can make their texts, and leaves them in a record.
keep_files_beside() {
  local files written listing name text time output
  files="$(record_of recovery | files_to_keep "$archive" "$(record_of archives | sealed_digest "$archive")")"
  written="$(record_of archives | files_written_beside "$archive")"
  [[ -n "$files$written" ]] || return 0
  listing="$(beside_archive "$store_dir" "$beside_seconds" --log-level-stderr=warn repo-ls --output=json --filter="^$archive([.]|\$)" \
    2>"$work/error" </dev/null | entry_times 2>/dev/null)" ||
    fail "the files beside the archive cannot be listed: $(beside_problem "$(cat "$work/error")")"
  [[ -n "$(stored_time "$archive" "$listing")" ]] || return 0
  while read -r name text; do
    time="$(stored_time "$name" "$listing")"
    [[ -n "$name" && "${time:--1}" -lt "$newest_stop" ]] || continue
    if ! output="$(base64 -d <<<"$text" | beside_archive "$store_dir" "$beside_seconds" repo-put "$name" 2>&1)"; then
      fail "$(unwritten "$name" "$time"): $(beside_problem "$output")"
    fi
    [[ -n "$time" ]] || note "the backup store had lost $name, which is put back"
    listing+=$'\n'"$name $newest_stop"
  done <<<"$files"
  for name in $written; do
    ! grep -qE "^${archive}[.]([0-9a-f]+[.])?$name " <<<"$listing" || continue
    [[ "$name" == age ]] && text='the sealed key' || text='the description (the .json file)'
    fail "the backup store has lost $text of archive $archive, and this server has no copy; npm start, or a deploy, puts it back"
  done
}

# record_of <name>: prints this server's copy of that record of the cluster. A damaged one counts as missing.
record_of() {
  { record_value <"$cluster_dir/records/$1.json"; } 2>/dev/null || printf 'null\n'
}

# unwritten <name> <its time in the store, if it is there>
unwritten() {
  if [[ -n "$2" ]]; then
    printf '%s is in the backup store, but could not be rewritten to protect it from a rule that deletes old files' "$1"
  else
    printf '%s is missing from the backup store, and cannot be put back' "$1"
  fi
}

# beside_problem <output of pgBackRest>: there is none if its time ran out.
beside_problem() {
  store_problem "${1:-the store has not answered within $beside_seconds s}"
}

# keep_stored_passwords: the former passwords and the CA too. A password that this server does not know is read from its file.
keep_stored_passwords() {
  local listing key password name time output
  local -a known
  local -A by_name=()
  listing="$(pgbackrest --log-level-stderr=warn repo-ls --output=json 2>"$work/error" </dev/null | entry_times 2>/dev/null)" ||
    fail "the stored passwords cannot be listed: $(store_problem "$(cat "$work/error")")"
  [[ -n "$(stored_time archive "$listing")" ]] || return 0
  mapfile -t known < <(
    own_passwords
    record_of passwords | former_passwords
    (print_tls) 2>/dev/null | authority_line
  )
  add_passwords "$(cut -d ' ' -f 1 <<<"$listing")" "${known[@]}"
  key="$(store_option "$store_dir" cipher-pass)"
  for password in "${known[@]}"; do
    by_name["$(password_name "$key" "$password")"]="$password"
  done
  while read -r name time; do
    [[ "$name" =~ $password_file_name && "$time" -lt "$newest_stop" ]] || continue
    password="${by_name[${name%-*}]:-}"
    if [[ -z "$password" ]]; then
      output="$(pgbackrest --log-level-stderr=warn repo-get --raw "$name" 2>&1 >"$work/password" </dev/null)" ||
        fail "$(unwritten "$name" "$time"): $(store_problem "$output")"
      password="$(cipher -d "$key" <"$work/password" 2>/dev/null | tr -d '\0')" || continue
      [[ "$(password_name "$key" "$password")" == "${name%-*}" ]] || continue # it is damaged
    fi
    output="$(put_password "$name" "$key" "$password")" || fail "$(unwritten "$name" "$time"): $(store_problem "$output")"
  done <<<"$listing"
}

# keep_histories: those of this primary's line of timelines, from the oldest backup on; pgBackRest expires the earlier ones.
# Every later primary descends from a timeline that may be archived (pgraft-archive), so these texts are final.
keep_histories() {
  local own oldest path listing timeline name time output
  own="$(read_line "$archiving_file")"
  read -r _ oldest _ < <(tail -n 1 "$work/backups") || return 0
  [[ -n "$own" && "$own" != 00000001 ]] || return 0
  [[ -s "$data_dir/pg_wal/$own.history" ]] ||
    fail "the primary has lost its own file pg_wal/$own.history, so it cannot put history files back into the store; make another server the primary with npm run switchover"
  path="archive/pgraft/$(archive_id <"$backups_file")"
  listing="$(pgbackrest --log-level-stderr=warn repo-ls --output=json --filter='[.]history$' "$path" 2>"$work/error" </dev/null | entry_times 2>/dev/null)" ||
    fail "the history files cannot be listed: $(store_problem "$(cat "$work/error")")"
  while read -r timeline; do
    printf -v name '%08X.history' "$timeline"
    # the archiver is about to write one that waits
    [[ ! "$name" < "${oldest:0:8}" && ! -e "$data_dir/pg_wal/archive_status/$name.ready" ]] || continue
    time="$(stored_time "$name" "$listing")"
    ((${time:--1} < newest_stop)) || continue
    printf '%s\n' "$(history_before "$timeline" "$data_dir/pg_wal/$own.history")" >"$work/$name"
    [[ -z "$time" ]] || holds_same_history "$path" "$name" || continue
    output="$(store_command --no-archive-async archive-push "$work/$name" 2>&1)" ||
      fail "$(unwritten "$name" "$time"): $(store_problem "$output")"
    [[ -n "$time" ]] || note "the backup store had lost $name, which is put back"
  done < <(awk '$1 + 0 > 1 { print $1 }' "$data_dir/pg_wal/$own.history" && printf '%s\n' $((16#$own)))
}

# holds_same_history <path in the store> <name>: pgBackRest would replace any file of that name. One with other content may
# be all that tells of another cluster that writes here, or of a store that garbles files, and the verification reports it.
holds_same_history() {
  local output
  if ! output="$(store_command --log-level-stderr=warn repo-get "$1/$2" 2>&1 >"$work/stored")"; then
    [[ "$output" == *'ERROR: [095]'* ]] || fail "$(unwritten "$2" there): $(store_problem "$output")" # 95: it cannot be decrypted
    return 1
  fi
  cmp -s "$work/stored" "$work/$2"
}
