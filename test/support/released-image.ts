/** The server's image of a release, from the history of git. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildImageOf } from './image.js';
import { mustRun } from './shell.js';

export async function releasedImage(commit: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-released-'));
  try {
    const archive = join(directory, 'image.tar');
    const cwd = join(import.meta.dirname, '../..');
    await mustRun('git', ['archive', '--output', archive, commit, 'images/server'], { cwd });
    await mustRun('tar', ['--extract', '--file', archive, '--directory', directory]);
    return buildImageOf(directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}
