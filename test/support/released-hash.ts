/** The hash in the tags of the releases up to 0.3.0. It covers the executable bit, and takes line ends as they are. */
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { contextFiles } from '../../cluster/content-hash.js';

export function releasedHash(directory: string): string {
  const hash = createHash('sha256');
  for (const file of contextFiles(directory)) {
    const [content, { mode }] = [readFileSync(join(directory, file)), statSync(join(directory, file))];
    hash.update(
      `${(mode & 0o100) === 0 ? 'file' : 'executable'} ${Buffer.byteLength(file)} ${content.length}\n${file}\n`,
    );
    hash.update(content);
  }
  return hash.digest('hex').slice(0, 12);
}
