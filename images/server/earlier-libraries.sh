#!/bin/bash
#
# A step of the image's build. Some extensions have their release in the library's name, such as timescaledb-2.31.0.so, and
# a database needs that file until ALTER EXTENSION UPDATE. The PostgreSQL project's repository moves on, unlike Debian 13.
# So the image also gets such libraries of the earlier releases, from that repository's archive.
#
# A build that cannot reach the archive goes on: a deploy refuses the image if the data needs what it lacks.
set -Eeuo pipefail
shopt -s nullglob

readonly directory="/usr/lib/postgresql/$PG_MAJOR/lib" versioned='*-[0-9]*.[0-9]*.so'
readonly sources=/etc/apt/sources.list.d/postgresql.list archive=/etc/apt/sources.list.d/postgresql-archive.list

# add_libraries <package>=<version>: replaces no file.
add_libraries() {
  local library
  if ! apt-get -o APT::Sandbox::User=root download "$1"; then
    echo "warning: the libraries of $1 are left out" >&2
    rm -f ./*.deb # a part of it
    return
  fi
  dpkg-deb --extract ./*.deb files
  for library in "files$directory"/$versioned; do
    cp --archive --update=none "$library" "$directory"
  done
  rm -r ./*.deb files
}

main() {
  local package version work
  # shellcheck disable=SC2206 # a pattern
  local -a libraries=("$directory"/$versioned)
  [[ -e "$sources" && "${#libraries[@]}" -gt 0 ]] || return 0
  # a base image that names its own repository is left with that
  sed -n 's|http://apt\(\.postgresql\.org/.*-pgdg\) |https://apt-archive\1-archive |p' "$sources" >"$archive"
  apt-get -o Acquire::Languages=none update || echo "warning: not every repository can be read" >&2
  work="$(mktemp -d)"
  cd "$work"
  for package in $(dpkg-query --search "${libraries[@]}" | cut -d : -f 1 | sort -u); do
    # the latest build of each release comes first
    for version in $(apt-cache madison "$package" | cut -d '|' -f 2 | sort --version-sort --reverse --unique); do
      add_libraries "$package=$version"
    done
  done
  rm -rf "$work" "$archive" /var/lib/apt/lists/* /var/cache/apt/*.bin
}

main
