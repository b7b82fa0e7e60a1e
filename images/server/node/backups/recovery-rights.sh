# shellcheck shell=bash
#
# Whether an S3 store allows what a recovery from nothing asks of it. Backups stay inside their archive, while a recovery
# first lists and reads the files beside the archives (scripts/access/image/store-scripts.ts). So a policy can allow every
# backup, and still refuse the recovery.

readonly refused_recovery='a recovery of this cluster from its backup store would fail'
readonly recovery_request_seconds=30

# recovery_requests <directory of store.conf>: fails with the output of pgBackRest.
recovery_requests() {
  local name files file status
  name="$(store_option "$1" path)" name="${name##*/}"
  files="$(beside_archive "$1" "$recovery_request_seconds" repo-ls --filter="^${name}[.](json|trial|[0-9a-f]+[.]age)\$" 2>&1 </dev/null)" || {
    printf '%s\n' "$files"
    return 1
  }
  # A store may refuse a file that it lacks, instead of saying that it is missing.
  for file in $(grep "^${name}[.]" <<<"$files") "$name.missing"; do
    status=0
    { beside_archive "$1" "$recovery_request_seconds" repo-get --ignore-missing "$file" </dev/null >/dev/null; } 2>&1 || status=$?
    ((status <= 1)) || return 1
  done
}

# command_try_recovery: for the S3 store on standard input. A new archive has no file beside it yet, so this writes one.
command_try_recovery() {
  local probe output status=0
  open_given_store
  probe="$(store_option "$restore_dir/store" path)" probe="${probe##*/}.trial"
  output="$(
    beside_archive "$restore_dir/store" "$recovery_request_seconds" repo-put "$probe" <<<'' 2>&1 && recovery_requests "$restore_dir/store"
  )" || status=$?
  beside_archive "$restore_dir/store" "$recovery_request_seconds" repo-rm "$probe" </dev/null &>/dev/null || true
  ((status == 0)) || fail "$refused_recovery: $(store_problem "${output:-the store has not answered within $recovery_request_seconds s}")"
}

# check_recovery_rights: for the primary's poll. Another error than a refusal says nothing of rights, so the last finding stays.
check_recovery_rights() {
  local output
  if ! has_s3_store || output="$(recovery_requests "$store_dir")"; then
    rm -f "$recovery_refusal_file"
  elif [[ "$output" == *'request failed with 40'[13]* ]]; then
    atomic_write "$recovery_refusal_file" "$refused_recovery: $(store_problem "$output")"
  fi
}
