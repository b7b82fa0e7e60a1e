# shellcheck shell=bash
#
# The passwords of app and postgres in the archive, and in restored data. The data has only their verifiers, so the
# archive keeps the passwords, each in an encrypted file of its own. None is ever dropped: a restore to an earlier
# moment needs the password of that moment.

# Holds a keyed hash of the password, and a random part, so that two writers never share a file.
readonly password_file_name='^password-[0-9a-f]{32}-[0-9a-f]{32}$'

# command_store_passwords: adds this server's passwords to the archive, and those on the lines of standard input.
command_store_passwords() {
  local files
  local -a passwords
  mapfile -t passwords
  has_store || fail_as no-backups "this server has no backup settings; set backup, then deploy"
  mapfile -t -O "${#passwords[@]}" passwords < <(own_passwords)
  files="$(pgbackrest repo-ls 2>&1 </dev/null)" ||
    fail "the passwords of app and postgres were not stored: $(store_problem "$files")"
  # otherwise they would go to the mount point of a disk that is missing
  grep -qx archive <<<"$files" ||
    fail "the passwords of app and postgres were not stored: the backup store does not have the archive"
  add_passwords "$files" "${passwords[@]}"
}

own_passwords() {
  printf '%s\n' "$(read_line "${secret_files[application_password]}")" "$(read_line "${secret_files[superuser_password]}")"
}

# add_passwords <the names in the archive> <passwords...>
add_passwords() {
  local files="$1" key password name output
  key="$(store_option "$store_dir" cipher-pass)"
  for password in "${@:2}"; do
    name="$(password_name "$key" "$password")"
    if [[ -z "$password" ]] || grep -qxE "$name-[0-9a-f]{32}" <<<"$files"; then
      continue
    fi
    name+="-$(new_incarnation)"
    output="$(put_password "$name" "$key" "$password")" ||
      fail "a password of app or postgres, or the cluster's CA, was not stored: $(store_problem "$output")"
    files+=$'\n'"$name"
  done
}

# password_name <key> <password>: that of its file, without the random part.
password_name() {
  printf 'password-%s' "$(printf '%s\n' "$1" "$2" | sha512sum | cut -c 1-32)"
}

# put_password <name of the file> <key> <password>: prints the output of pgBackRest.
put_password() {
  local text
  # first in memory, because a failure inside the pipe would leave an empty file in the place of a sound one
  text="$(printf '%s\n' "$3" | cipher -e "$2" | base64)" && base64 -d <<<"$text" | pgbackrest repo-put --raw "$1" 2>&1
}

# command_list_passwords: prints the passwords in the archive that standard input names, one a line. A damaged file is
# skipped or gives other text: the caller believes only what fits a verifier.
command_list_passwords() {
  local files name key output
  open_given_store
  files="$(given_store_command repo-ls 2>&1)" || fail "the stored passwords cannot be listed: $(store_problem "$files")"
  key="$(store_option "$restore_dir/store" cipher-pass)"
  while IFS= read -r name; do
    [[ "$name" =~ $password_file_name ]] || continue
    output="$(given_store_command repo-get --raw "$name" 2>&1 >"$restore_dir/password")" ||
      fail "$name cannot be read from the archive: $(store_problem "$output")"
    cipher -d "$key" <"$restore_dir/password" 2>/dev/null || true
    printf '\n'
  done <<<"$files"
}

# command_list_store: prints the names beside the archive that standard input names, one a line.
command_list_store() {
  local path names
  open_given_store
  path="$(store_option "$restore_dir/store" path)"
  names="$(given_store_command --repo1-path="$(dirname "$path")" repo-ls 2>&1)" || fail "the backup store cannot be listed: $(store_problem "$names")"
  printf '%s\n' "$names"
}

open_given_store() {
  local store certificate
  local -a others
  read_store
  expect_known
  make_private_directory "$restore_dir/store"
  write_store "$restore_dir/store/store.conf" "$restore_dir/certificate"
}

given_store_command() {
  pgbackrest --config-include-path="$restore_dir/store" "$@" </dev/null
}

# cipher <-e|-d> <key>: a filter. pgBackRest's repo-get decrypts only its own files.
cipher() {
  openssl enc "$1" -aes-256-cbc -pbkdf2 -pass fd:3 3< <(printf '%s\n' "$2")
}

# command_keep_passwords: app and postgres keep the passwords that they have in the restored data. Prints each role and
# its verifier, separated by a tab.
command_keep_passwords() {
  local roles="SELECT rolname, rolpassword FROM pg_authid WHERE rolname IN ('app', 'postgres')"
  [[ -d "$restored_dir" ]] || fail "there is no restored data in $version_dir; restore it first"
  make_private_directory "$cluster_dir" "$restore_dir"
  new_data_dir="$restored_dir" single_user postgres -c fsync=on <<<"COPY ($roles) TO $(sql_literal "$restore_dir/verifiers");" ||
    fail "the roles of the restored data cannot be read"
  durable_write "$keep_passwords_file" $'yes\n'
  cat "$restore_dir/verifiers"
  rm "$restore_dir/verifiers"
}

# set_new_passwords: gives the restored data the passwords of the new cluster. A retry after a power cut uses the same
# files, so they are changed with fsync.
set_new_passwords() {
  single_user postgres -c fsync=on < <(new_passwords) || fail "the new passwords could not be set in the restored data; see the log"
}

# The replication password is always new, so that no server of the former cluster can stream from this one.
new_replication_password() {
  printf '%s;\n' \
    'SET scram_iterations = 1' \
    "ALTER ROLE pgraft_replication PASSWORD $(sql_literal "$(read_line "${secret_files[replication_password]}")")" \
    'RESET scram_iterations'
}

new_passwords() {
  new_replication_password
  [[ ! -e "$keep_passwords_file" ]] || return 0
  printf '%s;\n' \
    "ALTER ROLE postgres PASSWORD $(sql_literal "$(read_line "${secret_files[superuser_password]}")")" \
    "DO \$\$ BEGIN IF to_regrole('app') IS NOT NULL THEN ALTER ROLE app PASSWORD $(sql_literal "$(read_line "${secret_files[application_password]}")"); END IF; END \$\$"
}
