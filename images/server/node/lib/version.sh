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
