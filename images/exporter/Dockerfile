# Debian's Prometheus exporters behind HAProxy, which restricts them to this cluster's servers. The image is separate so
# that turning monitoring on or off changes no server.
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

FROM ${PATCHED:-$BASE}
RUN printf 'path-exclude=%s\n' '/usr/share/locale/*' '/usr/share/man/*' '/usr/share/doc/*' > /etc/dpkg/dpkg.cfg.d/pgraft \
 && printf 'path-include=/usr/share/doc/*/copyright\n' >> /etc/dpkg/dpkg.cfg.d/pgraft \
 && apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      haproxy prometheus-node-exporter prometheus-postgres-exporter tini \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin /var/cache/debconf/*-old /var/log/* /usr/share/perl/5* /usr/lib/*/perl/5* \
 && install -d -o prometheus -g prometheus -m 0700 /var/lib/pgraft-exporter
COPY queries.yml /etc/pgraft-exporter/queries.yml
COPY pgraft-exporter /usr/local/bin/pgraft-exporter
# COPY keeps the modes and the line ends of the checkout, and the image's tag covers neither.
RUN sed -i 's/\r$//' /etc/pgraft-exporter/queries.yml /usr/local/bin/pgraft-exporter \
 && chmod 644 /etc/pgraft-exporter/queries.yml \
 && chmod 755 /etc/pgraft-exporter /usr/local/bin/pgraft-exporter

LABEL org.opencontainers.image.title="postgres-pgraft-exporter" \
      org.opencontainers.image.description="Prometheus exporters for a pgraft cluster" \
      org.opencontainers.image.licenses="Apache-2.0"

USER prometheus
EXPOSE 9187
STOPSIGNAL SIGTERM
ENTRYPOINT ["tini", "--", "pgraft-exporter"]
CMD ["run"]
