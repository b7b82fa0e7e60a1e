# shellcheck shell=bash
#
# Finds WAL that has turned bad on the primary's disk. pgBackRest stores such a segment with a valid checksum, so only
# its records tell. A segment in pgraft_damaged_wal is a fault of the backups that need it (archive-check.sh), and that
# makes a backup due.
#
# A part of pgraft-archive, whose variables it uses. Positions are numbers.

read_wal_file=/var/spool/pgbackrest/read-wal # `<position> <promotion>`: the end of the last record that was read

# find_damage <first segment> <last segment>: reads the records of this timeline up to the end of the last segment. It
# goes on where it stopped before, if that WAL is still here, because a record may span two calls.
find_damage() {
  local position='' known='' fork end damaged
  [[ ! -e "$read_wal_file" ]] || read -r position known <"$read_wal_file"
  if [[ "$known" != "$promotion" || ! -e "pg_wal/$(segment_at "$timeline" "$position" "$segment_bytes")" ]]; then
    position="$(segment_start "$1" "$segment_bytes")"
    fork="$(awk 'NF { fork = $2 } END { print fork }' "pg_wal/$timeline.history")"
    fork="$(lsn_number "$fork")"
    ((position >= fork)) || position="$fork"
  fi
  end=$(($(segment_start "$2" "$segment_bytes") + segment_bytes))
  while ((position < end)); do
    damaged=''
    read_records "$end"
    [[ -n "$damaged" ]] || break
    record_damage "$damaged"
    position=$(($(segment_start "$damaged" "$segment_bytes") + segment_bytes))
  done
  printf '%s %s\n' "$position" "$promotion" >"$read_wal_file"
}

# read_records <end>: advances the caller's `position`, and sets its `damaged` to the segment in which the first bad
# record begins. False if pg_waldump fails for another reason.
read_records() {
  local output status=0 flushed
  output="$(dump_wal "$1" --stats)" || status=$?
  ((status <= 1)) || return 1
  if [[ "$output" =~ 'WAL statistics between '[0-9A-F/]+' and '([0-9A-F/]+) ]]; then
    position="$(lsn_number "${BASH_REMATCH[1]}")"
  fi
  ((status == 1)) || return 0
  if [[ "$output" == *'could not find a valid record'* ]]; then
    # The first record may only reach beyond the end. It is complete once a later one is flushed.
    flushed="$(ask "SELECT pg_logical_emit_message(false, 'pgraft', '', true)")"
    output="$(dump_wal "$(lsn_number "$flushed")" --quiet --limit 1)" && return 0
  fi
  if [[ "$output" =~ 'could not read '(from )?'file '\"?([0-9A-F]{24}).*' of '[0-9]+ ]]; then
    damaged="${BASH_REMATCH[2]}" # it is too short
  elif [[ "$output" =~ 'error in WAL record'|'could not find a valid record'|'invalid WAL segment size' ]]; then
    damaged="$(segment_at "$timeline" "$position" "$segment_bytes")"
  else
    printf 'pgraft-archive: the archived WAL was not checked: %s\n' "$output" >&2
    rm -f "$read_wal_file"
    return 1
  fi
}

# dump_wal <end> <options>: without the names, pg_waldump takes the size of a segment from any file, even an unused one.
dump_wal() {
  LC_ALL=C pg_waldump --path pg_wal --start "$(lsn_text "$position")" --end "$(lsn_text "$1")" "${@:2}" \
    "$(segment_at "$timeline" "$position" "$segment_bytes")" "$(segment_at "$timeline" $(($1 - 1)) "$segment_bytes")" 2>&1
}

lsn_text() {
  printf '%X/%X' $(($1 >> 32)) $(($1 & 0xFFFFFFFF))
}

# record_damage <segment>: does not wait for the standbys, which may be stuck at the same damage.
record_damage() {
  local archive
  archive="$(sed -n 's|^repo1-path=.*/||p' "$cluster_dir/backup.d/store.conf")"
  printf 'pgraft-archive: WAL segment %s is damaged on this server; no restore can reach a time between the damaged record and the end of the next backup\n' "$1" >&2
  ask "SET synchronous_commit = local; INSERT INTO pgraft_damaged_wal VALUES ('${archive//\'/\'\'}', '$1') ON CONFLICT DO NOTHING"
}
