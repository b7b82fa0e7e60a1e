# The drivers that come from Debian's packages, each with its program for ../client.ts.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update \
 && mkdir -p /usr/share/man/man1 \
 && DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Options::=--force-unsafe-io install -y --no-install-recommends \
      php8.4-cli php8.4-pgsql ruby-activerecord ruby-pg default-jdk-headless libpostgresql-jdbc-java \
 && rm -rf /var/lib/apt/lists/*
# PHP 8.2 frees a statement with the SQL command DEALLOCATE, while PHP 8.4 uses the protocol. It comes from Debian 12,
# and is only unpacked, because apt refuses to install it beside PHP 8.4.
RUN apt-get update \
 && mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Codename: trixie' | head -n 1) \
 && echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bookworm main" \
      > /etc/apt/sources.list.d/bookworm.list \
 && apt-get update --error-on=any \
 && cd /tmp && apt-get download php8.2-cli php8.2-common php8.2-pgsql \
 && for package in php8.2-*.deb; do dpkg-deb --extract "$package" / || exit 1; done \
 && printf 'extension=%s\n' pdo pdo_pgsql > /etc/php/8.2/cli/php.ini \
 && rm -rf /var/lib/apt/lists/* php8.2-*.deb
WORKDIR /programs
COPY Statements.java statements.php statements.rb migrate.rb ./
COPY migrations migrations
ENV CLASSPATH=/programs:/usr/share/java/postgresql.jar
RUN javac Statements.java
