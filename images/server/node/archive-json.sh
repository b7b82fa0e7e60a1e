# shellcheck shell=bash
#
# The only file that reads pgBackRest's JSON, apart from SQL. Each function takes it on standard input, and fails if that
# is empty or no JSON. All but the last two read the output of `info`.

# read_json <filter> [options of jq]: without `input`, jq would succeed on empty input.
read_json() {
  jq --null-input --raw-output "${@:2}" "input | $1"
}

# json_says <condition>
json_says() {
  read_json "$1" --exit-status >/dev/null
}

# is_archive_open: code 2 is an archive without a backup.
is_archive_open() {
  json_says '.[0].status.code | . == 0 or . == 2'
}

is_backup_running() {
  json_says '.[0].status.lock.backup.held'
}

has_no_backup() {
  json_says '.[0].backup == []'
}

# archive_error: prints why the archive cannot be read, if so. The repository's status has the cause.
archive_error() {
  read_json 'first(.[0] | .repo[]?.status, .status | select(.code == 99) | .message)'
}

# archive_id: prints the name of the WAL's directory, such as 17-1, if there is one.
archive_id() {
  read_json '.[0].archive[0].id // empty'
}

# newest_archived: prints the last segment, if there is one.
newest_archived() {
  read_json '.[0].archive[0].max // empty'
}

# archived_range: prints the id, the first segment that a restore may need, the last one, and the number of backups.
# Prints nothing if there is no WAL.
archived_range() {
  read_json '.[0] | select(.archive[0].max)
    | "\(.archive[0].id) \(.backup[0].archive.start // .archive[0].min) \(.archive[0].max) \(.backup | length)"'
}

# list_backups: prints the name, first and last segment, and the position and time of the end of each, newest first.
list_backups() {
  read_json '.[0].backup // [] | reverse[] | select(.archive.start and .archive.stop and .lsn.stop)
    | "\(.label) \(.archive.start) \(.archive.stop) \(.lsn.stop) \(.timestamp.stop)"'
}

# segment_times: of the output of `repo-ls`. Prints each whole segment, and when it was stored, in seconds since the epoch.
segment_times() {
  read_json 'to_entries[] | select(.key | test("^[0-9A-F]{24}-[0-9a-f]{40}(\\.[a-z0-9]+)?$")) | "\(.key[:24]) \(.value.time)"'
}

# file_times: of the output of `repo-ls`. Prints each file, and when it was stored.
file_times() {
  read_json 'to_entries[] | select(.value.type == "file") | "\(.key) \(.value.time)"'
}
