# A base image for tests whose apt offers PostgreSQL 18, built from the source package of Debian forky. It stands in for
# the PostgreSQL project's repository where that cannot be reached, and may lack the newest security fixes.
ARG BASE=debian:trixie-slim

FROM ${BASE} AS build
ENV DEB_BUILD_PROFILES="nocheck pkg.postgresql.nollvm" DEB_CFLAGS_APPEND=-g0 DEBIAN_FRONTEND=noninteractive
# The index of a testing release expires within a week, and a package cache may hold an older one. It is still signed.
RUN apt-get update \
 && mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Codename: trixie' | head -n 1) \
 && echo "deb-src [check-valid-until=no signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror forky main" \
      > /etc/apt/sources.list.d/forky.list \
 && apt-get update --error-on=any \
 && apt-get -o DPkg::Options::=--force-unsafe-io install -y --no-install-recommends libipc-run-perl \
 && apt-get -o DPkg::Options::=--force-unsafe-io build-dep -y --no-install-recommends postgresql-18 \
 && mkdir /src && cd /src && apt-get source postgresql-18 && mv postgresql-18-* postgresql
WORKDIR /src/postgresql
RUN MAKEFLAGS=-j$(nproc) DEB_BUILD_OPTIONS="nocheck parallel=$(nproc)" debian/rules build-arch
# With the origin of the real repository, which the servers' Dockerfile names.
RUN DEB_BUILD_OPTIONS="nocheck noautodbgsym" DPKG_DEB_COMPRESSOR_TYPE=gzip debian/rules binary-arch \
 && mkdir -p /out/packages && cd /out/packages \
 && mv /src/libpq5_*.deb /src/libpq-dev_*.deb /src/postgresql-18_*.deb /src/postgresql-client-18_*.deb /src/postgresql-server-dev-18_*.deb . \
 && dpkg-scanpackages . > Packages \
 && printf 'Origin: apt.postgresql.org\nDate: %s\nSHA256:\n %s %s Packages\n' \
      "$(date -Ru)" "$(sha256sum < Packages | cut -c -64)" "$(wc -c < Packages)" > Release \
 && cp -r /src/postgresql/src/test/regress /out/regress \
 && cp /src/postgresql/build/src/test/regress/*.so /out/regress

FROM ${BASE}
COPY --from=build /out /srv/postgresql-18
RUN echo 'deb [trusted=yes] copy:/srv/postgresql-18/packages ./' > /etc/apt/sources.list.d/postgresql.list
