# shellcheck shell=bash
#
# The only file that reads JSON, apart from SQL. Each function takes it on standard input, and fails if that is empty or no
# JSON. It is the output of pgBackRest's `info`, unless the function says otherwise.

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

# entry_times: as file_times, and each directory with the time 0.
entry_times() {
  read_json 'to_entries[] | "\(.key) \(.value.time // 0)"'
}

# record_value: of a record of the cluster (scripts/access/server-records.ts). Prints its value as JSON.
record_value() {
  read_json '.value | tojson'
}

# sealed_digest <archive>: of the value of the record `archives`. Prints nothing if its key is not sealed.
# shellcheck disable=SC2016 # the variables are those of jq
sealed_digest() {
  read_json '.[]? | select(.name == $archive) | .sealed // empty' --arg archive "$1"
}

# files_written_beside <archive>: of the same. Prints the endings of the files that a command has put beside it.
# shellcheck disable=SC2016 # the variables are those of jq
files_written_beside() {
  read_json '.[]? | select(.name == $archive) | (select((.sealed // "") != "") | "age"), (select(.linked) | "json")' --arg archive "$1"
}

# files_to_keep <archive> <its sealed_digest>: of the value of the record `recovery`. Prints the name of each file, and its
# text in base64, the sealed key first. With another digest the key was sealed again since, which this text must not undo.
# shellcheck disable=SC2016 # the variables are those of jq
files_to_keep() {
  read_json 'select(.archive == $archive and (.sealed // "") == $sealed) | .files | to_entries | sort_by(.key)[]
    | "\(.key) \(.value | @base64)"' --arg archive "$1" --arg sealed "$2"
}

# former_passwords: of the value of the record `passwords`.
former_passwords() {
  read_json '.[]?[]'
}

# authority_line: of the lines of print_tls, which are no JSON. Prints the cluster's own CA, if it has one, exactly as
# scripts/operations/backups/stored-authority.ts does, so that the archive keeps it once.
authority_line() {
  jq --null-input --raw-input --raw-output '[inputs | capture("^(?<key>authority(_key)?)=(?<value>.+)$") | .value |= @base64d] | from_entries
    | select(.authority_key) | "tls-authority:\({authority, authorityKey: .authority_key} | tojson | @base64)"'
}

# newest_backup_end: prints when it was complete, or 0 without a backup, and whether it has found damaged pages.
newest_backup_end() {
  read_json '.[0].backup[-1] | "\(.timestamp.stop // 0) \(.error == true)"'
}

# url_to_call: of the whole record `heartbeat`. Prints its revision and its URL, or nothing if the heartbeat is off.
url_to_call() {
  read_json 'select(.value.url) | "\(.revision) \(.value.url)"'
}

# declared_servers: of the record `declaration`. Prints the numbers of voters and of poolers, and the backups' schedule or
# `off`. A line for each server follows: its name, its container, where the others reach its health port, and whether it votes.
declared_servers() {
  read_json '.cluster | "\(.nodes | map(select(.reportReplica | not)) | length) \(.poolers | length) \(.backup.schedule // "off")",
    (.nodes[] | "\(.name) \(.container) \(if .address then "\(.address):\(.healthPort)" else "\(.hostname):8008" end) \(.reportReplica | not)")'
}
