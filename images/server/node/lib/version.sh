# shellcheck shell=bash
#
# Which major version of PostgreSQL a server runs. The image of 18 also has 17, which it runs until an upgrade has put
# 18/main in place (upgrade.sh). cluster/postgres-version.ts has the same rule.

readonly former_major=17 newer_major=18

# set_major <volume>: sets `major`.
set_major() {
  major="$PG_MAJOR"
  if [[ -d "$1/$former_major" && ! -e "$1/$newer_major/main" ]]; then
    major="$former_major"
  fi
}

# has_version_changed: since this process has taken its paths.
has_version_changed() {
  local before="$major" major
  set_major "${volume_dir:?}"
  ((major != before))
}

# other_version <volume>: prints a refusal if the data there is of a newer PostgreSQL than the image has. The Raft state
# beside it would otherwise pass for that of a server that has lost its data.
other_version() {
  ((PG_MAJOR < newer_major)) && compgen -G "$1/$newer_major/main*" >/dev/null || return 0
  printf 'the volume has data of PostgreSQL %s, which PostgreSQL %s cannot read; it was not touched: set postgresVersion to %s' \
    "$newer_major" "$PG_MAJOR" "$newer_major"
}
