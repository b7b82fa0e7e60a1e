# Debian's Prometheus exporters behind HAProxy, which restricts them to this cluster's servers. The image is separate so
# that turning monitoring on or off changes no server.
ARG BASE=debian:trixie-slim

FROM ${BASE}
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
# COPY keeps the modes that the umask gave the sources, and the image's tag does not cover them.
RUN chmod -R u=rwX,go=rX /etc/pgraft-exporter /usr/local/bin

LABEL org.opencontainers.image.title="postgres-pgraft-exporter" \
      org.opencontainers.image.description="Prometheus exporters for a pgraft cluster" \
      org.opencontainers.image.licenses="Apache-2.0"

USER prometheus
EXPOSE 9187
STOPSIGNAL SIGTERM
ENTRYPOINT ["tini", "--", "pgraft-exporter"]
CMD ["run"]
