# shellcheck shell=bash
#
# Reads one file of the archive for a verification (archive-verify.sh), and sets the caller's `state`:
#   sound    it has the content that it was written with
#   damaged  the store gave all of it, and it has not
#   missing  the store says that it has no such file
#   refused  the store gave no answer, so nothing is known
#
# pgBackRest only fetches the bytes, and other programs decrypt and check them. So no error of the store can pass for
# damage, although pgBackRest has the same kinds of error for a bad certificate or a broken answer as for a bad file.
#
# The functions share the caller's directory `work`, its `refusal` (the first one, as a sentence) and `refused_in_row`.

readonly refusal_pauses='1 4' # seconds between the attempts; pgBackRest does not repeat a request after 408 or 429
readonly most_refused_in_row=5
readonly file_missing_status=55

# fetch_stored <path in the archive> <command...>: gives the file to the command, whose output goes to $work/output.
# False unless the file has arrived. A store that refuses one file after the other is left alone.
fetch_stored() {
  local pause
  local -a statuses
  state=refused
  ((refused_in_row < most_refused_in_row)) || return 1
  for pause in $refusal_pauses ''; do
    statuses=(0 0)
    # The second `cat` takes what the command has left, so that the status of pgBackRest is about the store alone.
    pgbackrest "${errors_apart[@]}" --raw repo-get "$1" </dev/null 2>"$work/error" |
      { "${@:2}" >"$work/output" && cat >/dev/null; } || statuses=("${PIPESTATUS[@]}")
    ((statuses[1] == 0)) || fail "$1 could not be checked in $work; see whether the disk is full"
    if ((statuses[0] == 0)); then
      state=sound refused_in_row=0
      return 0
    elif ((statuses[0] == file_missing_status)); then
      state=missing refused_in_row=0
      return 1
    fi
    [[ -z "$pause" ]] || tick "$pause"
  done
  refused_in_row=$((refused_in_row + 1))
  refusal="${refusal:-the store does not give $1: $(store_problem "$(cat "$work/error")")}"
  return 1
}

# decrypt <passphrase>: pgBackRest writes the format of `openssl enc`.
decrypt() {
  passphrase="$1" openssl enc -d -aes-256-cbc -md sha1 -pass env:passphrase 2>/dev/null
}

# stored_sum: prints the SHA-1 of standard input, and its length.
stored_sum() {
  local sum
  sum="$(LC_ALL=C dd bs=64K 2>"$work/length" | sha1sum)" || return
  printf '%s %s' "${sum:0:40}" "$(sed -nE 's/^([0-9]+) byte.*/\1/p' "$work/length")"
}

# content_sum <passphrase>: as stored_sum, for the original of a stored file. Every archive is compressed with lz4.
content_sum() {
  { decrypt "$1" | lz4 -dc 2>/dev/null || printf 'is not decoded to its end'; } | stored_sum
}

# bundle_sums <offset:length,...>: prints the SHA-1 of those parts of standard input, separated by commas.
bundle_sums() {
  rm -rf "$work/parts" && mkdir "$work/parts" || return
  perl "$node_library/backups/split-bundle.pl" "$work/parts" 3<<<"$1" || return
  (cd "$work/parts" && printf '%s\n' * | xargs sha1sum) | cut -c -40 | paste -sd ,
}

# check_stored <path in the archive> <expected output> <command...>
check_stored() {
  fetch_stored "$1" "${@:3}" || return 0
  [[ "$(<"$work/output")" == "$2" ]] || state=damaged
}

# check_info <path in the archive> <passphrase>: a manifest, archive.info or backup.info, each of which has a copy that
# serves as well. Leaves the sound one in $work/output, and sets the caller's `inner_passphrase` to that for the files
# which it describes.
check_info() {
  local path sum worst=missing
  for path in "$1" "$1.copy"; do
    if fetch_stored "$path" cat; then
      sum="$(decrypt "$2" <"$work/output" | perl "$node_library/backups/info-text.pl" | sha1sum)" || sum=''
      if [[ -n "$sum" && "${sum:0:40}" == "$(info_value "$2" backrest-checksum)" ]]; then
        inner_passphrase="$(info_value "$2" cipher-pass)"
        return
      fi
      state=damaged
    fi
    [[ "$worst" == refused || "$state" == missing ]] || worst="$state"
  done
  state="$worst"
}

# info_value <passphrase> <key>: a text in the file that check_info has fetched.
info_value() {
  decrypt "$1" <"$work/output" | LC_ALL=C sed -n "s/^$2=\"\(.*\)\"\$/\1/p"
}
