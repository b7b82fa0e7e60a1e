/** An image whose extension was compiled for a newer minor release than its server is: their layers are cached apart. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { imageContext } from '../../../cluster/image-tag.js';
import { buildImage, ensureImage } from '../../support/image.js';

const image = `pgraft-newer-headers:${process.pid}`;
/** Milliseconds, with nothing of it in Docker's cache. */
const buildDeadline = 10 * 60_000;
const recorded = '/usr/lib/postgresql/17/pgraft-headers';
let context: string;
let whole: string;

/** Builds the image with one more command at the end of the stage that compiles. */
function buildWith(command: string): void {
  const changed = whole.replace(/^FROM base$/m, `RUN ${command}\n\n$&`);
  expect(changed).not.toBe(whole);
  writeFileSync(join(context, 'Dockerfile'), changed);
  buildImage(image, () => [context]);
}

function runIn(tag: string, script: string) {
  const run = ['run', '--rm', '--network', 'none', '--entrypoint', 'bash', tag, '-c', script];
  return spawnSync('docker', run, { encoding: 'utf8', timeout: 60_000 });
}

beforeAll(() => {
  // all that is compiled for it is in Docker's cache then, but for the one file that knows the release
  ensureImage();
  context = mkdtempSync(join(tmpdir(), 'pgraft-context-'));
  cpSync(imageContext(join(import.meta.dirname, '../../..')), context, { recursive: true });
  whole = readFileSync(join(context, 'Dockerfile'), 'utf8');
}, buildDeadline);
afterAll(() => {
  rmSync(context, { recursive: true, force: true });
  spawnSync('docker', ['image', 'rm', '--force', image]);
});

it(
  'the build fails if the server is older than the headers, and names the settings',
  { timeout: buildDeadline },
  () => {
    expect(runIn(ensureImage(), `cat ${recorded}`).stdout).toMatch(/^17\.\d+\n$/);
    expect(() => {
      buildWith(`echo 17.100 > /out${recorded}`);
    }).toThrow(/for PostgreSQL 17\.100, but Docker's cache has the server 17\.\d+\. .*patchDate.*postgresRelease/);
  },
);

it(
  'a server that is older than the headers of the extension does not start with it',
  { timeout: buildDeadline },
  () => {
    const headers = '/usr/include/postgresql/17/server/pg_config.h';
    const raise = `sed -i 's/define PG_VERSION_NUM .*/define PG_VERSION_NUM 170099/' ${headers}`;
    const make = 'make -C /src/pgraft with_llvm=no DESTDIR=/out install';
    // the build gets the version of older headers, which it must accept
    buildWith(`${raise} && touch /src/pgraft/server/module.c && ${make} && echo 17.2 > /out${recorded}`);
    const { status, stderr } = runIn(
      image,
      'initdb --no-sync --pgdata=/tmp/data >/dev/null && exec postgres -D /tmp/data -c shared_preload_libraries=pgraft',
    );
    expect(status, stderr).toBe(1);
    expect(stderr).toContain('pgraft was built for PostgreSQL 17.');
    expect(stderr).toContain('Rebuild the image');
  },
);
