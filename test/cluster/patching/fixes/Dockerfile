# A base image whose apt also has a local repository, which offers a newer OpenSSL, PgBouncer and ICU than Debian does.
# They are Debian's packages under higher versions. Only the source of PgBouncer differs: its help has other words.
# TOOLS is the stage that compiles the pooler. It has dpkg-dev, and reads source packages.
ARG TOOLS
FROM ${TOOLS} AS build
# Debian may overtake the packages of an earlier day.
ARG DAY
WORKDIR /work
RUN mkdir /fixes && apt-get -o Acquire::Languages=none update \
 && apt-get download libssl3t64 libssl-dev openssl openssl-provider-legacy pgbouncer libicu76 \
 && for package in *.deb; do \
      dpkg-deb --raw-extract "$package" files \
      && sed -i -E -e 's/^Version: .*/&+fix1/' -e 's/((libssl3t64|openssl[a-z-]*) \(= [^)]*)/\1+fix1/g' files/DEBIAN/control \
      && case $package in libicu*) sed -i 's/^Version: .*/Version: 76.99-1/' files/DEBIAN/control ;; esac \
      && dpkg-deb -Zgzip -z1 --build files /fixes && rm -r files || exit; \
    done
RUN apt-get source pgbouncer && cd pgbouncer-*/ \
 && sed -i 's/is a connection pooler/is a fixed connection pooler/' src/main.c && grep -q 'a fixed connection' src/main.c \
 && sed -i '1s/)/+fix1)/' debian/changelog \
 && dpkg-source --auto-commit --build . \
 && cp ../pgbouncer_*.orig.* ../pgbouncer_*+fix1.d* /fixes
RUN cd /fixes && dpkg-scanpackages . > Packages && dpkg-scansources . > Sources \
 && printf 'Date: %s\nSHA256:\n' "$(date -Ru)" > Release \
 && for index in Packages Sources; do echo " $(sha256sum < $index | cut -c -64) $(wc -c < $index) $index" >> Release; done

FROM debian:trixie-slim
COPY --from=build /fixes /srv/fixes
RUN echo 'deb [trusted=yes] copy:/srv/fixes ./' > /etc/apt/sources.list.d/fixes.list
