/** What the test of patchDate does to the images' sources in its copy of the project. */
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { contentHash, contextFiles } from '../../../cluster/content-hash.js';
import { companionContext } from '../../../cluster/image-tag.js';
import { buildImage } from '../../support/image.js';

const images = ['server', 'pooler', 'exporter'];

/**
 * Lets the images of the project in `directory` see the repository of fixes/Dockerfile, as if Debian had published its
 * packages after they were built. So an image without patchDate keeps its layers, and gets the repository at its end.
 */
export function publishFixes(directory: string): void {
  const day = new Date().toISOString().slice(0, 10);
  const context = join(import.meta.dirname, 'fixes');
  const pooler = companionContext('pooler', directory);
  const tools = buildImage(`pgraft-fixes:tools-${contentHash(pooler)}`, () => ['--target', 'build', pooler]);
  const fixes = buildImage(`pgraft-fixes:${day}-${contentHash(context)}`, () => [
    ...['--build-arg', `TOOLS=${tools}`, '--build-arg', `DAY=${day}`, context],
  ]);
  for (const name of images) {
    const path = join(directory, 'images', name, 'Dockerfile');
    const copies = ['/srv/fixes', '/etc/apt/sources.list.d/fixes.list'].map(
      (one) => `COPY --from=${fixes} ${one} ${one}`,
    );
    const text = readFileSync(path, 'utf8').replace('FROM ${BASE} AS patched', `FROM ${fixes} AS patched`);
    writeFileSync(path, [text, ...copies, ''].join('\n'));
  }
}

/** Gives the images' sources the modes and line ends of a Windows drive, and the files that desktops leave behind. */
export function moveToWindows(directory: string): void {
  const root = join(directory, 'images');
  for (const file of contextFiles(root).filter((one) => !one.includes('/fuzz/'))) {
    const path = join(root, file);
    writeFileSync(path, readFileSync(path, 'latin1').replaceAll('\n', '\r\n'), 'latin1');
    chmodSync(path, 0o777);
  }
  for (const folder of ['server/node', 'pooler', 'pooler/pgbouncer', 'pooler/relay', 'exporter'])
    for (const name of ['.DS_Store', '._main.c', 'Thumbs.db', 'desktop.ini', 'Dockerfile:Zone.Identifier', 'main.c~'])
      writeFileSync(join(root, folder, name), '\0');
}
