# PgBouncer, and the program that has it follow the cluster. An image of its own: those of the servers change more often, and clients lose their
# connections when this one does.
ARG BASE=debian:trixie-slim
ARG PATCH_DATE=
ARG PATCHED=${PATCH_DATE:+patched}

# images/server/Dockerfile explains this stage. Keep it the same there and here.
FROM ${BASE} AS patched
ARG PATCH_DATE
RUN [ -n "$PATCH_DATE" ] || exit 0; \
    echo 'APT::Update::Error-Mode "any";' > /etc/apt/apt.conf.d/pgraft \
 && apt-get -o Acquire::Languages=none update \
 && DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Options::=--force-unsafe-io -o DPkg::Options::=--force-confold \
      dist-upgrade -y --no-install-recommends \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin

FROM ${PATCHED:-$BASE} AS packages
# postgresql-common comes with PgBouncer, and nothing here uses what it brings.
RUN printf 'path-exclude=%s\n' '/usr/share/locale/*' '/usr/share/man/*' '/usr/share/doc/*' > /etc/dpkg/dpkg.cfg.d/pgraft \
 && printf 'path-include=/usr/share/doc/*/copyright\n' >> /etc/dpkg/dpkg.cfg.d/pgraft \
 && apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends curl libpq5 libssl3t64 libuv1t64 pgbouncer tini \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin /var/cache/debconf/*-old /var/log/* /etc/pgbouncer \
      /usr/share/perl/5* /usr/lib/*/perl/5* /usr/lib/*/libperl.so* /usr/share/i18n /usr/share/postgresql* /usr/lib/postgresql \
 && install -d -o postgres -g postgres -m 0700 /var/lib/pgraft-pooler

# One stage compiles everything, because a deploy keeps only the newest stage of each image as its cache.
FROM ${PATCHED:-$BASE} AS build
RUN apt-get update \
 && apt-get install -y --no-install-recommends \
      dpkg-dev gcc libc-ares-dev libc6-dev libevent-dev libpq-dev libssl-dev libuv1-dev make patch pkgconf \
 && rm -rf /var/lib/apt/lists/*
# Newer packages make the next step run again, so a source from the cache is never older than the installed PgBouncer.
COPY --from=packages /var/lib/dpkg/status /tmp/packages
# Docker Hub's base image lists its repositories in a .sources file, and that of setup.mjs in sources.list.
RUN find /etc/apt -name '*.sources' -exec sed -i 's/^Types: deb$/& deb-src/' {} + \
 && find /etc/apt -name '*.list' -exec sed -i '/^deb /{p;s/^deb/deb-src/}' {} + \
 && cd /tmp \
 && { apt-get update && apt-get source --download-only pgbouncer \
      || { echo "Debian's source package pgbouncer cannot be read. Let the build reach a Debian mirror that has source packages."; exit 1; } >&2; } \
 && dpkg-source --extract pgbouncer_*.dsc /pgbouncer \
 && rm -rf /var/lib/apt/lists/* pgbouncer_* \
 && cd /pgbouncer \
 && eval "$(DEB_BUILD_MAINT_OPTIONS=hardening=+all dpkg-buildflags --export=sh)" \
 && ./configure --with-cares --with-openssl --disable-debug
COPY repairs /tmp/repairs
COPY pgbouncer /tmp/pgbouncer
RUN cd /pgbouncer \
 && sed -i 's/\r$//' /tmp/repairs/* /tmp/pgbouncer/* \
 && bash /tmp/repairs/apply.sh /pgbouncer \
 && cp /tmp/pgbouncer/*.c src && cp /tmp/pgbouncer/*.h include \
 && { patch --strip=1 --fuzz=1 --batch --forward --input=/tmp/pgbouncer/hooks.patch \
      || { echo "The pooler's patch does not fit Debian's PgBouncer $(dpkg-parsechangelog --show-field Version). Update pgraft-cluster."; exit 1; } >&2; } \
 && make --jobs=4 pgbouncer \
 && strip pgbouncer
COPY relay /src
RUN gcc -std=gnu11 -Wall -Wextra -Werror -O2 -o /src/pgraft-relay /src/*.c -luv -lssl -lcrypto
COPY lookup /src/lookup
RUN gcc -std=gnu11 -Wall -Wextra -Werror -O2 -I/usr/include/postgresql -o /src/pgraft-lookup /src/lookup/*.c -lpq
# update-postgres and scanners read the version of the installed package, so the program must not be older than that.
RUN source=$(dpkg-parsechangelog --file /pgbouncer/debian/changelog --show-field Version) \
 && installed=$(sed -n '/^Package: pgbouncer$/,/^$/s/^Version: //p' /tmp/packages | sed 's/+b[0-9]*$//') \
 && { dpkg --compare-versions "$source" ge "$installed" \
      || { echo "The mirror has PgBouncer $installed, but only the source of $source. Let the build reach the source packages of Debian's security updates."; exit 1; } >&2; }
LABEL pgraft.stage="pooler"

FROM packages
# Debian's package stays for its libraries, its user and its copyright file, and tells scanners the version.
COPY --from=build /pgbouncer/pgbouncer /usr/sbin/pgbouncer
COPY --from=build /src/pgraft-relay /src/pgraft-lookup /usr/local/bin/
COPY pgraft-pooler access.sh lag.sh peers.sh tls.sh /usr/local/bin/
# COPY keeps the modes and the line ends of the checkout, and the image's tag covers neither.
RUN cd /usr/local/bin \
 && sed -i 's/\r$//' pgraft-pooler *.sh \
 && chmod 644 *.sh \
 && chmod 755 pgraft-*

LABEL org.opencontainers.image.title="postgres-pgraft-pooler" \
      org.opencontainers.image.description="PgBouncer that follows a pgraft cluster" \
      org.opencontainers.image.licenses="Apache-2.0"

USER postgres
EXPOSE 5432
STOPSIGNAL SIGTERM
ENTRYPOINT ["tini", "--", "pgraft-pooler"]
CMD ["run"]
