# PgBouncer, and the program that has it follow the cluster. An image of its own: those of the servers change more often, and clients lose their
# connections when this one does.
ARG BASE=debian:trixie-slim

FROM ${BASE} AS build
RUN apt-get update \
 && apt-get install -y --no-install-recommends gcc libc6-dev libpq-dev libssl-dev libuv1-dev \
 && rm -rf /var/lib/apt/lists/*
COPY relay /src
RUN gcc -std=gnu11 -Wall -Wextra -Werror -O2 -o /src/pgraft-relay /src/*.c -luv -lssl -lcrypto
COPY lookup /src/lookup
RUN gcc -std=gnu11 -Wall -Wextra -Werror -O2 -I/usr/include/postgresql -o /src/pgraft-lookup /src/lookup/*.c -lpq
LABEL pgraft.stage="pooler"

FROM ${BASE}
# postgresql-common comes with PgBouncer, and nothing here uses what it brings.
RUN printf 'path-exclude=%s\n' '/usr/share/locale/*' '/usr/share/man/*' '/usr/share/doc/*' > /etc/dpkg/dpkg.cfg.d/pgraft \
 && printf 'path-include=/usr/share/doc/*/copyright\n' >> /etc/dpkg/dpkg.cfg.d/pgraft \
 && apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends curl libpq5 libssl3t64 libuv1t64 pgbouncer tini \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin /var/cache/debconf/*-old /var/log/* /etc/pgbouncer \
      /usr/share/perl/5* /usr/lib/*/perl/5* /usr/lib/*/libperl.so* /usr/share/i18n /usr/share/postgresql* /usr/lib/postgresql \
 && install -d -o postgres -g postgres -m 0700 /var/lib/pgraft-pooler
COPY --from=build /src/pgraft-relay /src/pgraft-lookup /usr/local/bin/
COPY pgraft-pooler access.sh lag.sh tls.sh /usr/local/bin/
# COPY keeps the modes that the umask gave the sources, and the image's tag does not cover them.
RUN chmod -R u=rwX,go=rX /usr/local/bin

LABEL org.opencontainers.image.title="postgres-pgraft-pooler" \
      org.opencontainers.image.description="PgBouncer that follows a pgraft cluster" \
      org.opencontainers.image.licenses="Apache-2.0"

USER postgres
EXPOSE 5432
STOPSIGNAL SIGTERM
ENTRYPOINT ["tini", "--", "pgraft-pooler"]
CMD ["run"]
