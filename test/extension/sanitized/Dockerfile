# A node image with sanitizers, for the server tests. OBJECTS has the compiled extension. The file is separate
# because the legacy builder builds every stage before the target, and real clusters must not include any of this.
ARG OBJECTS
ARG NODE
FROM ${OBJECTS} AS build
RUN install -D -t /out/usr/local/lib/sanitized "$(gcc -print-file-name=libasan.so.8)" "$(gcc -print-file-name=libubsan.so.1)"
# A wrapper preloads the sanitizers into the server only. Shells and clients would map shadow memory for nothing.
RUN mkdir -p /out/usr/lib/postgresql/$PG_MAJOR/plain \
 && for program in pgraft-voter pgraft-data; do \
      mv /out/usr/lib/postgresql/$PG_MAJOR/bin/$program /out/usr/lib/postgresql/$PG_MAJOR/plain/ \
      && printf '%s\n' '#!/bin/sh' \
           'export LD_LIBRARY_PATH=/usr/local/lib/sanitized' \
           "exec /usr/lib/postgresql/$PG_MAJOR/plain/$program \"\$@\"" \
           > /out/usr/lib/postgresql/$PG_MAJOR/bin/$program \
      && chmod 755 /out/usr/lib/postgresql/$PG_MAJOR/bin/$program \
      || exit 1; \
    done \
 && printf '%s\n' '#!/bin/sh' \
      'export LD_PRELOAD="/usr/local/lib/sanitized/libasan.so.8 /usr/local/lib/sanitized/libubsan.so.1"' \
      "exec /usr/lib/postgresql/$PG_MAJOR/plain/postgres \"\$@\"" \
      > /out/usr/lib/postgresql/$PG_MAJOR/bin/postgres \
 && chmod 755 /out/usr/lib/postgresql/$PG_MAJOR/bin/postgres

FROM ${NODE}
USER root
RUN mkdir /usr/lib/postgresql/$PG_MAJOR/plain \
 && mv /usr/lib/postgresql/$PG_MAJOR/bin/postgres /usr/lib/postgresql/$PG_MAJOR/plain/
COPY --from=build /out/ /
USER postgres
# Leak detection is off because PostgreSQL does not free its memory before it exits.
ENV ASAN_OPTIONS=detect_leaks=0:abort_on_error=1 \
    UBSAN_OPTIONS=print_stacktrace=1:abort_on_error=1
