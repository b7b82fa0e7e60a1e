/** The build step that keeps the earlier releases of a library, with the real apt, and a repository of made-up packages. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ensureImage } from '../../support/image.js';
import { docker } from '../../support/node-container.js';

const step = readFileSync(join(import.meta.dirname, '../../../images/server/earlier-libraries.sh'), 'utf8');

/** Each file holds the version of its package. The download of 0.9-1 fails. The container has no network. */
const script = String.raw`
  cat >/tmp/step.sh
  lib=/usr/lib/postgresql/$PG_MAJOR/lib
  mkdir /repository && cd /repository
  for version in 0.9-1 1.0-1 1.0-2 2.0-1; do
    mkdir -p $version/DEBIAN $version$lib
    echo $version | tee $version$lib/beats.so >$version$lib/beats-$(echo $version | cut -d - -f 1).so
    printf 'Package: beats\nVersion: %s\nArchitecture: all\nMaintainer: tests\nDescription: a library\n' $version >$version/DEBIAN/control
    dpkg-deb --build $version >/dev/null
    cat $version/DEBIAN/control >>Packages
    printf 'Filename: %s.deb\nSize: %s\nSHA256: %s\n\n' $version $(wc -c <$version.deb) $(sha256sum <$version.deb | cut -c -64) >>Packages
  done
  dpkg --install 2.0-1.deb >/dev/null
  rm -f 0.9-1.deb /etc/apt/sources.list /etc/apt/sources.list.d/*
  echo 'Acquire::Retries "0";' >/etc/apt/apt.conf.d/99-tests
  printf '%s\n' 'deb [trusted=yes] copy:/repository ./' 'deb http://apt.postgresql.org/pub/repos/apt trixie-pgdg main' \
    >/etc/apt/sources.list.d/postgresql.list
  bash /tmp/step.sh 2>&1
  echo ---
  cd $lib && grep . beats*
  ls /etc/apt/sources.list.d`;

it('adds the last build of each earlier release, replaces no file, and goes on without what it cannot get', () => {
  const container = ['--rm', '--interactive', '--network', 'none', '--user', 'root', '--entrypoint', 'bash'];
  const [output, files] = docker(['run', ...container, ensureImage(), '-ec', script], step).split('---\n');
  expect(files?.trim().split('\n')).toEqual([
    'beats-1.0.so:1.0-2',
    'beats-2.0.so:2.0-1',
    'beats.so:2.0-1',
    'postgresql.list',
  ]);
  expect(output).toContain('warning: the libraries of beats=0.9-1 are left out');
  expect(output).toContain('https://apt-archive.postgresql.org/pub/repos/apt trixie-pgdg-archive');
});
