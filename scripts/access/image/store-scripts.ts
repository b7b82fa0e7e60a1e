/** Commands for the files in a backup store. They use the functions of pgraft-node, and get its keys by standard input. */

/** An idle cluster's last segments may have only the checkpoints of its backups. */
const searchedSegments = 100;

const opening = String.raw`
  source /usr/local/bin/pgraft-node
  work="$(mktemp -d)"
  trap 'rm -r "$work"' EXIT
  read_store
  mkdir "$work/store"
  write_store "$work/store/store.conf" "$work/certificate"
  in_store() {
    pgbackrest --config-include-path="$work/store" --log-level-stderr=warn "$@" 2>"$work/error" ||
      fail "the backup store cannot be used: $(store_problem "$(cat "$work/error")")"
  }
  # segments <path of an archive's WAL> <number>: the newest first
  segments() {
    local id directory files found=''
    id="$(in_store repo-ls --filter='^[0-9]+-[0-9]+$' "$1" | sort -V | tail -n 1)" || exit
    [[ -n "$id" ]] || return 0
    files="$(in_store repo-ls --sort=desc --filter='^[0-9A-F]{16}$' "$1/$id")" || exit
    for directory in $files; do
      found+="$(in_store repo-ls --sort=desc --filter='^[0-9A-F]{24}-[0-9a-f]{40}\.lz4$' "$1/$id/$directory" | sed "s|^|$1/$id/$directory/|") " || exit
      (($(wc -w <<<"$found") < $2)) || break
    done
    printf '%s\n' $found | sed -n "1,$2p"
  }`;

// A store that lacks the archive in use may be the mount point of a disk that is missing. This looks inside the archive,
// because a policy that allows backups may still refuse the listing beside it.
const putting = `
  if grep -qs "^repo1-path=.*/$1$" "$store_file"; then
    names="$(in_store repo-ls "$1")"
    [[ -n "$names" ]] || fail "the backup store does not have archive $1"
  fi
  for line in "\${others[@]}"; do
    file="\${line#file }"
    base64 -d <<<"\${file#*=}" | in_store repo-put "\${file%%=*}"
  done`;

const listing = String.raw`
  names="$(in_store repo-ls --filter="^$1-[0-9]{8}-[0-9]{6}(\.json|\.demoted|\.upgraded|\.[0-9a-f]+\.age)?$")"
  for name in $names; do
    if [[ "$name" == *.* ]]; then
      value="$(in_store repo-get "$name" | base64 -w 0)"
    else
      value="$(segments "$name/archive/pgraft" 1)"
    fi
    echo "$name $value"
  done`;

// archive-get needs a data directory, and apt's helper is the image's only other program that unpacks lz4
const findingCommit = String.raw`
  files="$(segments archive/pgraft ${searchedSegments})"
  for file in $files; do
    segment="$work/$(basename "$file" | cut -c 1-24)"
    in_store repo-get "$file" >"$work/packed.lz4"
    /usr/lib/apt/apt-helper cat-file "$work/packed.lz4" >"$segment"
    time="$(TZ=UTC pg_waldump --rmgr=Transaction "$segment" 2>/dev/null | sed -nE 's/.*desc: COMMIT ([0-9: .-]+ UTC).*/\1/p' | tail -n 1)" || true
    rm "$segment"
    [[ -z "$time" ]] || break
  done
  [[ -z "$files" ]] || echo "$time"`;

const reading = `\n  [[ -z "$(in_store repo-ls --filter="^$1[.]demoted$" || echo unknown)" ]] || in_store repo-get "$1.demoted"`;

// It runs in the image of the deployed servers, and that of release 1c339b6 lacks the quick check of a store.
const marking = `
  ! declare -F expect_store >/dev/null || expect_store "$work/store"
  names="$(in_store repo-ls "$1")"
  [[ -n "$names" ]] || fail "the backup store does not have archive $1"
  in_store repo-put "$1.ended" <<<destroyed`;

// Prints "<name> <time>" for each note, and then "<name> <time of its newest WAL> <its ending>" for the newest archive.
// A trial of the store may leave an empty directory, which is no archive.
const findingNewest = String.raw`
  expect_store "$work/store"
  entries="$(in_store repo-ls --output=json --filter="^$1(-[0-9]{8}-[0-9]{6}(\.alive|\.ended)?|\.[0-9a-f]+\.begin-empty)$" | entry_times)"
  sed -n '/^[^.]\+[.]/p' <<<"$entries"
  for name in $(sed -n 's/^\([^. ]\+\) .*/\1/p' <<<"$entries" | sort -r); do
    parts="$(in_store repo-ls --filter='^(archive|backup)$' "$name")"
    [[ -n "$parts" ]] || continue
    time=0 ending=''
    segment="$(segments "$name/archive/pgraft" 1)"
    [[ -z "$segment" ]] || time="$(in_store repo-ls --output=json "$segment" | entry_times | cut -d ' ' -f 2)"
    [[ "$entries" != *"$name.ended "* ]] || ending="$(in_store repo-get "$name.ended" | tr -cd 'a-z')"
    echo "$name $time $ending"
    break
  done`;

const shell = (script: string, ...args: string[]) => ['bash', '-c', `${opening}${script}`, 'store', ...args];

export const storeScripts = {
  put: (archive: string) => ({ words: shell(putting, archive) }),
  demotion: (archive: string) => ({ words: shell(reading, archive) }),
  list: (prefix: string) => shell(`\n  expect_store "$work/store"${listing}`, prefix),
  // a server's store has passed that check, which the image of release 1c339b6 lacks
  listInServer: (prefix: string) => ({ words: shell(listing, prefix) }),
  newest: (prefix: string) => shell(findingNewest, prefix),
  markDestroyed: (archive: string) => shell(marking, archive),
  lastCommit: shell(findingCommit),
};
