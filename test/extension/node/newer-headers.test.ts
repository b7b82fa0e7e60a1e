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
let context: string;

beforeAll(() => {
  // all that is compiled for it is in Docker's cache then, but for the one file that knows the release
  ensureImage();
  context = mkdtempSync(join(tmpdir(), 'pgraft-context-'));
  cpSync(imageContext(join(import.meta.dirname, '../../..')), context, { recursive: true });
  const path = join(context, 'Dockerfile');
  const headers = '/usr/include/postgresql/17/server/pg_config.h';
  const raise = `sed -i 's/define PG_VERSION_NUM .*/define PG_VERSION_NUM 170099/' ${headers}`;
  const make = 'make -C /src/pgraft with_llvm=no DESTDIR=/out install';
  const whole = readFileSync(path, 'utf8');
  // the end of the stage that compiles
  const again = `RUN ${raise} && touch /src/pgraft/server/module.c && ${make}`;
  const changed = whole.replace(/^FROM base$/m, `${again}\n\n$&`);
  expect(changed).not.toBe(whole);
  writeFileSync(path, changed);
  buildImage(image, () => [context]);
}, buildDeadline);
afterAll(() => {
  rmSync(context, { recursive: true, force: true });
  spawnSync('docker', ['image', 'rm', '--force', image]);
});

it('a server that is older than the headers of the extension does not start with it', () => {
  const script =
    'initdb --no-sync --pgdata=/tmp/data >/dev/null && exec postgres -D /tmp/data -c shared_preload_libraries=pgraft';
  const run = ['run', '--rm', '--network', 'none', '--entrypoint', 'bash', image, '-c', script];
  const { status, stderr } = spawnSync('docker', run, { encoding: 'utf8', timeout: 60_000 });
  expect(status, stderr).toBe(1);
  expect(stderr).toContain('pgraft was built for PostgreSQL 17.');
  expect(stderr).toContain('Rebuild the image');
});
