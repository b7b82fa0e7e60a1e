#!/bin/bash
# Applies our repairs of PgBouncer's vulnerabilities (SECURITY.md) to a source package, except those that it has fixed.
#
#   apply.sh <directory of the extracted source package>
#
# A repair is a file CVE-<number>.patch in this folder, whose line "Fixed-Upstream:" has the first version with a fix.
# In doubt a repair is applied. So it should only add lines, and away from those of upstream's fix: it then fits a
# source whose fix we do not recognize.
set -Eeuo pipefail
shopt -s nullglob

fail() {
  printf '%s\n' "$1" >&2
  exit 1
}

# in_series <advisory>: whether Debian applies a patch that is named after it, or whose description says that it fixes it.
in_series() {
  local name description
  [[ -f debian/patches/series ]] || return 1
  while read -r name _ || [[ -n "$name" ]]; do
    [[ "$name" != \#* && -f "debian/patches/$name" ]] || continue
    description="$(sed -E '/^(---|diff |Index: )/,$d' "debian/patches/$name" | tr -s ' \t\n' ' ')"
    # Such a patch takes a fix back, or only prepares or tests it. Debian's -d1 is the first dependency.
    [[ "${name,,} ${description,,}" != *revert* && ! "$name" =~ $1[-_](d[0-9]|dep|pre|test) ]] || continue
    [[ ! "${name##*/}" =~ ^([0-9]+-)?$1([-_.]|$) && "$description" != *"(fixes $1)"* ]] || return 0
  done <debian/patches/series
  return 1
}

# in_changelog <advisory>: whether the newest item that names it announces a fix. An older item may have been taken back.
in_changelog() {
  local item
  local doubts='\b(not?\b|never|un(fixed|affected)|revert|drop|remove|postpone|defer|ignore|pending|partial|incomplete|prepar(e|ation)\b|test)'
  item="$(awk '{ printf "%s%s", (/^ +[-*+] / || !/^  / ? "\n" : " "), $0 }' debian/changelog |
    sed -En "/\b$1\b/ { s/^ *[-*+] +//; p; q }")"
  [[ ! "$item" =~ ^Fix(es|ed)?\ $1(:|\.?$|\.?\ +\(Closes) ]] || return 0
  [[ "$item" == "$1: "* ]] && ! grep -Eiq "$doubts" <<<"$item"
}

# find_fix <advisory> <first fixed version>: prints what shows that the source has a fix, if anything does.
find_fix() {
  if printf '%s\n' "$2" "$version" | sort --version-sort --check=quiet; then
    echo "version $version"
  elif in_series "$1"; then
    echo "a patch of Debian"
  elif in_changelog "$1"; then
    echo "Debian's changelog"
  fi
}

repairs="$(realpath "$(dirname "$0")")"
cd "${1:?use: apply.sh <directory of the extracted source package>}"
# Not the package's version, which can be 1.26.2+really1.24.1. The tilde sorts 1.26.2rc1 before 1.26.2.
version="$(sed -n "s/^PACKAGE_VERSION='\([0-9][0-9.]*\)\(.*\)'$/\1~\2/p" configure)"
version="${version%\~}"
[[ -n "$version" ]] || fail "The source of PgBouncer does not state its version in the file configure. Update pgraft-cluster."

for repair in "$repairs"/CVE-*.patch; do
  advisory="$(basename "$repair" .patch)"
  fixed_upstream="$(sed -n 's/^Fixed-Upstream: //p' "$repair")"
  [[ -n "$fixed_upstream" ]] || fail "$advisory.patch lacks the line Fixed-Upstream."
  fix="$(find_fix "$advisory" "$fixed_upstream")"
  if [[ -n "$fix" ]]; then
    echo "$advisory: our repair is left out, because $fix shows a fix"
  elif patch --strip=1 --fuzz=0 --batch --forward --silent --input="$repair"; then
    echo "$advisory: our repair is applied"
  else
    fail "Our repair of $advisory does not fit Debian's PgBouncer $version, which shows no fix of its own. Update pgraft-cluster."
  fi
done
