# shellcheck shell=bash
#
# pg_basebackup reports a wrong checksum only at its end, after a checkpoint and a read of all data. So the next copy from
# that source waits (R31). The first pause is short, because a page that is read while it is written can look damaged.

readonly longest_copy_pause=60 # minutes

# pause_copies_from <host> <port>: after such a copy. Each pause is four times as long as the one before.
pause_copies_from() {
  local source minutes file='a file'
  read -r source minutes _ <<<"$(read_line "$damaged_source_file")"
  if [[ "$source" == "$(copy_source_name "$1" "$2")" ]]; then
    minutes="$(clamp $((minutes * 4)) 1 "$longest_copy_pause")"
  else
    minutes=1
  fi
  [[ ! "$(<"$copy_output_file")" =~ \./((base|global)/[0-9a-z_./]+) ]] || file="${BASH_REMATCH[1]}"
  clock
  atomic_write "$damaged_source_file" "$(copy_source_name "$1" "$2") $minutes $((now + minutes * 60000)) $file"
}

# expect_no_copy_pause <host> <port>: fails the step instead of sleeping, so that the main loop finds a new primary at once.
expect_no_copy_pause() {
  local source minutes until file
  read -r source minutes until file <<<"$(read_line "$damaged_source_file")"
  clock
  [[ "$source" == "$(copy_source_name "$1" "$2")" ]] && ((now < until)) || return 0
  fail "the data of $1:$2 cannot be copied (a page of $file has a wrong checksum): run npm run switchover, or repair that page; \
the next copy from there begins after a pause of $minutes min, or when this container is restarted"
}

# copy_source_name <host> <port>: in another term, the same server may have other data.
copy_source_name() {
  printf '%s:%s/%s' "$1" "$2" "${primary_term:-0}"
}
