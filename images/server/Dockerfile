# The node image: PostgreSQL with the pgraft extension and the entry point `pgraft-node`. It must also build without
# BuildKit. Layers that change least come first, so a change to the entry point compiles nothing.
#
# Debian's packages are not pinned: a stable release updates them only for security and serious bugs, and drops the
# previous version. POSTGRES_RELEASE is the minimum PostgreSQL release. Changing it rebuilds both package layers. Edit
# both or neither: the build fails if the server from the cache is older than the headers.
#
# The options of apt spare it the translations, and a sync for each file. Only Docker Hub's base image has them.
ARG BASE=debian:trixie-slim
ARG PATCH_DATE=
ARG PATCHED=${PATCH_DATE:+patched}

# With the setting patchDate, all stages begin with this one, so a new date installs every package again. Without the
# setting they begin with BASE itself, and keep their cache. The three images have the same stage, and share its layer.
# By default apt only warns of a repository that it cannot read, and the image would then lack that repository's fixes.
FROM ${BASE} AS patched
ARG PATCH_DATE
RUN [ -n "$PATCH_DATE" ] || exit 0; \
    echo 'APT::Update::Error-Mode "any";' > /etc/apt/apt.conf.d/pgraft \
 && apt-get -o Acquire::Languages=none update \
 && DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Options::=--force-unsafe-io -o DPkg::Options::=--force-confold \
      dist-upgrade -y --no-install-recommends \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin

FROM ${PATCHED:-$BASE} AS base
ARG PG_MAJOR=17
ENV PG_MAJOR=${PG_MAJOR}
# Debian 13 has only PostgreSQL 17. Another version comes from the PostgreSQL project's repository, unless the base image
# names one. That is built for the same Debian, so collations stay. pgBackRest stays Debian's, which the tests use.
# So does 17, which a newer image also has: it serves until the upgrade.
RUN [ "$PG_MAJOR" != 17 ] || exit 0; \
    sources=/etc/apt/sources.list.d/postgresql.list \
 && apt-get -o Acquire::Languages=none update \
 && cd /tmp && apt-get download postgresql-client-common \
 && dpkg-deb --fsys-tarfile *.deb | tar -xO ./usr/share/postgresql-common/pgdg/apt.postgresql.org.asc > /usr/share/keyrings/postgresql.asc \
 && { [ -e $sources ] || echo 'deb [signed-by=/usr/share/keyrings/postgresql.asc] http://apt.postgresql.org/pub/repos/apt trixie-pgdg main' > $sources; } \
 && printf 'Package: pgbackrest /postgresql.*-17(-|$)/\nPin: release o=apt.postgresql.org\nPin-Priority: 100\n' > /etc/apt/preferences.d/postgresql \
 && { apt-get -o Acquire::Languages=none update --error-on=any \
      || { echo "PostgreSQL $PG_MAJOR comes from apt.postgresql.org, which cannot be read. Let the build reach it, or set postgresVersion to 17."; exit 1; } >&2; } \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin *.deb

FROM base AS compilers
ARG POSTGRES_RELEASE=
# PostgreSQL's headers, pg_config and PGXS are only unpacked. Installed, they would bring 850 MB of Clang and LLVM, for
# bitcode that is never made.
RUN apt-get -o Acquire::Languages=none update \
 && apt-get -o DPkg::Options::=--force-unsafe-io install -y --no-install-recommends \
      gcc libc6-dev libkrb5-dev libpq-dev libraft-dev libssl-dev libuv1-dev locales make pkg-config \
 && cd /tmp \
 && apt-get download $(seq -f postgresql-client-%g 17 $PG_MAJOR) $(seq -f postgresql-server-dev-%g 17 $PG_MAJOR) \
 && for package in *.deb; do dpkg-deb --extract "$package" / || exit; done \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb *.deb
ENV PATH=/usr/lib/postgresql/$PG_MAJOR/bin:$PATH
# One archive holding both locales is 20 times smaller than the package that makes them.
RUN localedef -i en_US -f UTF-8 en_US.UTF-8

FROM compilers AS build
COPY pgraft /src/pgraft
# At most eight compilers, because a build beside a server has 2 GB of memory.
RUN find /src/pgraft -type f -exec sed -i 's/\r$//' {} + \
 && for version in $(seq 17 $PG_MAJOR); do \
      options="-C /src/pgraft PG_CONFIG=/usr/lib/postgresql/$version/bin/pg_config" \
      && make --silent $options clean \
      && make $options -j"$(($(nproc) < 8 ? $(nproc) : 8))" \
      && make $options DESTDIR=/out install \
      && /usr/lib/postgresql/$version/bin/pg_config --version | cut -d ' ' -f 2 > /out/usr/lib/postgresql/$version/pgraft-headers \
      || exit; \
    done
# The classic builder leaves this stage behind as an image (scripts/operations/machines/old-images.ts).
LABEL pgraft.stage="server"

FROM base
# Files that the server never uses are left out: LLVM (jit is off), Perl beyond perl-base (only Debian's cluster
# wrappers need it), translations and manuals. tzdata-legacy is for clients that send an old time zone name
# (US/Eastern). Debian must not create its default cluster. The uid is fixed because it owns files in volumes that
# outlive the image.
ARG POSTGRES_RELEASE=
RUN printf 'path-exclude=%s\n' \
      '/usr/lib/*/libLLVM*' '/usr/lib/llvm-*' '/usr/lib/*/libz3.so*' \
      '/usr/lib/postgresql/*/lib/bitcode/*' '/usr/lib/postgresql/*/lib/llvmjit*' \
      '/usr/share/locale/*' '/usr/share/man/*' '/usr/share/doc/*' \
      > /etc/dpkg/dpkg.cfg.d/pgraft \
 && printf 'path-include=/usr/share/doc/*/copyright\n' >> /etc/dpkg/dpkg.cfg.d/pgraft \
 && groupadd --system --gid 999 postgres \
 && useradd --system --uid 999 --gid postgres --home-dir /var/lib/postgresql --shell /bin/bash postgres \
 && mkdir -p /etc/postgresql-common \
 && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf \
 && apt-get -o Acquire::Languages=none update \
 && DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Options::=--force-unsafe-io install -y --no-install-recommends \
      ca-certificates jq libraft0 libuv1t64 lz4 pgbackrest $(seq -f postgresql-%g 17 $PG_MAJOR) tini tzdata-legacy \
 && package=postgresql-$(echo "${POSTGRES_RELEASE:-$PG_MAJOR}" | cut -d . -f 1) \
 && installed=$(dpkg-query --show --showformat='${Version}' $package) \
 && { dpkg --compare-versions "$installed" ge "${POSTGRES_RELEASE:-0}" \
      || { echo "Debian has $package $installed, older than $POSTGRES_RELEASE. Correct the setting postgresRelease (PGRAFT_POSTGRES_RELEASE)."; exit 1; } >&2; } \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin /var/cache/debconf/*-old /var/log/* \
      /usr/share/perl/5* /usr/lib/*/perl/5* /usr/lib/*/libperl.so* \
      /usr/share/i18n /usr/share/postgresql/*/man \
      /etc/ssl/private/ssl-cert-snakeoil.key /etc/ssl/certs/ssl-cert-snakeoil.pem \
 && rm -rf /var/lib/postgresql /var/run/postgresql /etc/postgresql \
 && install -d -o postgres -g postgres -m 0700 /var/lib/postgresql $(seq -f /etc/postgresql/%g/main 17 $PG_MAJOR) \
 && install -d -o postgres -g postgres -m 0755 /var/log/postgresql /var/run/postgresql \
 && install -d -o postgres -g postgres -m 0750 /var/lib/pgbackrest /var/spool/pgbackrest \
 && rm -rf /etc/pgbackrest.conf /var/log/pgbackrest

# For the setting heartbeat. In a layer of its own, so that a machine which has the layer above keeps its release of PostgreSQL.
RUN apt-get -o Acquire::Languages=none update \
 && DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Options::=--force-unsafe-io install -y --no-install-recommends curl \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin /var/cache/debconf/*-old /var/log/apt /var/log/*.log

# The packages of the cluster setting "packages". Debian's install scripts need Perl, so it is reinstalled first.
# A package that is named for one version of PostgreSQL must exist for the newest, and is also installed for 17 if it exists.
# A word <name>=<version>@sha256:<checksum> stands for the file <name>.deb, which the deploy adds to a copy of this context.
# Such a file takes the place of a package of the same name.
ARG PACKAGES=
COPY earlier-libraries.sh *.deb /tmp/
RUN if [ -n "$PACKAGES" ]; then \
      apt-get update \
      && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends --reinstall \
           $(dpkg-query --show --showformat='${db:Status-Status} ${Package}\n' perl 'perl-modules-*' 'libperl5*' | sed -n 's/^installed //p') \
      && files() { printf '%s\n' $PACKAGES | sed -nE "s|^(.*)=.*@sha256:(.*)|$1|p"; } \
      && files '\2  /tmp/\1.deb' | while read -r line; do echo "$line" | sha256sum --check || exit; done \
      && named() { printf '%s\n' $PACKAGES | sed -E "/=/d; /postgresql/s/-(17|$PG_MAJOR)(-|\$)/-$1\2/" | grep -vxF "$(files '\1')"; } \
      && former=$(for package in $(named 17); do ! apt-cache show $package >/dev/null 2>&1 || echo $package; done) \
      && { DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $(named $PG_MAJOR) $former $(files '/tmp/\1.deb') \
           || { echo "The packages cannot be installed: $(echo $(named $PG_MAJOR) $(files '\1.deb')). Correct the setting packages (PGRAFT_PACKAGES)."; exit 1; } >&2; } \
      && apt-get clean \
      && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin /var/cache/debconf/*-old /var/log/apt /var/log/*.log /tmp/*.deb; \
    fi
RUN sed -i 's/\r$//' /tmp/earlier-libraries.sh && bash /tmp/earlier-libraries.sh && rm /tmp/earlier-libraries.sh
ENV LANG=C.UTF-8 PATH=/usr/lib/postgresql/$PG_MAJOR/bin:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin
COPY --from=build /usr/lib/locale/locale-archive /usr/lib/locale/locale-archive
COPY --from=build /out/ /
COPY node /usr/local/lib/pgraft-node
# A prune removes the compilers and keeps the server's packages, so the headers can be of a later minor release. The
# extension would refuse that server, and no deploy builds a tag again. A newer server is fine. The stages meet only
# here, so that BuildKit can build them side by side.
# COPY keeps the modes and the line ends of the checkout, and the image's tag covers neither.
RUN for version in $(seq 17 $PG_MAJOR); do \
      headers=$(cat /usr/lib/postgresql/$version/pgraft-headers) \
      && server=$(/usr/lib/postgresql/$version/bin/postgres --version | cut -d ' ' -f 3) \
      && dpkg --compare-versions "$server" ge "$headers" \
      || { echo "The extension was compiled for PostgreSQL $headers, but Docker's cache has the server $server. Set a new patchDate (PGRAFT_PATCH_DATE) or postgresRelease (PGRAFT_POSTGRES_RELEASE), so that the build installs both again."; exit 1; } >&2; \
    done \
 && find /usr/local/lib/pgraft-node -type f -exec sed -i 's/\r$//' {} + \
 && chmod -R a=,u=rwX,go=rX /usr/local/lib/pgraft-node \
 && chmod 755 /usr/local/lib/pgraft-node/pgraft-* \
 && ln -s ../lib/pgraft-node/pgraft-node /usr/local/bin/pgraft-node \
 && ln -s ../lib/pgraft-node/pgraft-archive /usr/local/bin/pgraft-archive \
 && ln -s ../lib/pgraft-node/pgraft-pgbackrest /usr/local/bin/pgbackrest \
 && mkdir -p /etc/pgbackrest \
 && sed "s/@PG_MAJOR@/$PG_MAJOR/" /usr/local/lib/pgraft-node/pgbackrest.conf > /etc/pgbackrest/pgbackrest.conf \
 && ln -s /var/lib/postgresql/cluster/backup.d /etc/pgbackrest/conf.d

# pgraft.rewind: an image without it, or with "recovers-first", could leave one server with other data than the rest.
# A deploy compares the servers before it replaces such containers (scripts/migrations/older-images.ts).
LABEL org.opencontainers.image.title="postgres-pgraft" \
      org.opencontainers.image.description="PostgreSQL $PG_MAJOR with the pgraft extension: Raft inside the server" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$PG_MAJOR" \
      pgraft.rewind="keeps-no-hints"

USER postgres
WORKDIR /var/lib/postgresql
EXPOSE 5432
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=8s --start-period=30s --retries=3 CMD ["pgraft-node", "health"]
ENTRYPOINT ["tini", "--", "pgraft-node"]
CMD ["run"]
