# shellcheck shell=bash
#
# As a restore does (restore-drop.sh), a promotion to a time must end before a DROP DATABASE that commits after it. The data
# cannot go back, so the WAL is searched before it is replayed.

readonly store_clock_margin=300 # seconds by which the store's clock may be behind that of the source

# promotion_find_drop <seconds since 1970>: prints the LSN at which a database is marked after the last commit up to then, if one is.
promotion_find_drop() {
  local bytes obstacle='' start time name first='' last=-1 moment catalog result='' segments="$version_dir/main.search"
  begin_fetching
  list_source stay || fail "$obstacle"
  moment="$(date --utc --date "@$1" '+%F %T.%6N')"
  catalog="$(local_query "SELECT pg_relation_filenode('pg_database')")" || fail "PostgreSQL does not answer"
  rm -rf "$segments"
  mkdir "$segments"
  while read -r start time name; do
    ((start > last && time >= ${1%.*} - store_clock_margin)) || continue
    ((last < 0 || start == last + bytes)) || break
    last="$start" first="${first:-00000001${name:8}}"
    search_segment "$name" "$segments/00000001${name:8}"
    result="$(last_mark "$segments/00000001${name:8}")"
    [[ "$result" != later* ]] || break
  done <"$restore_dir/listed"
  [[ -z "$first" ]] || result="$(last_mark "$segments/$first" "$(segment_at 00000001 "$last" "$bytes")")"
  rm -rf "$segments"
  printf '%s\n' "${result#* }"
}

# search_segment <name> <path>: pg_waldump reads one timeline.
search_segment() {
  local output problem=''
  get_segment "$1" "$2" || fail "WAL segment $1 $problem"
}

# last_mark <first file> [last segment]: prints `later` if a commit follows the caller's `moment`, or else `end`, and then the LSN.
last_mark() {
  { TZ=UTC pg_waldump --rmgr Transaction --rmgr Heap "$@" 2>/dev/null || true; } |
    awk -v catalog="rel 1664/0/$catalog " -v moment="$moment" '
      ending != "" { next }
      /desc: (COMMIT|ABORT)/ && match($0, /[0-9]+-[0-9]+-[0-9]+ [0-9:]+\.[0-9]+/) {
        if (substr($0, RSTART, RLENGTH) > moment) ending = "later"; else found = ""
      }
      /desc: INPLACE/ && index($0, catalog) && found == "" { found = $0; sub(/.* lsn: /, "", found); sub(/,.*/, "", found) }
      END { print (ending == "" ? "end" : ending), found }'
}
