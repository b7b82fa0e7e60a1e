import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildImageOf } from './image.js';
import { mustRun } from './shell.js';

const repository = join(import.meta.dirname, '..', '..');

/** Runs `work` while the app in `directory` has the package of a released commit in place of this checkout's. */
export async function withRelease(directory: string, revision: string, work: () => Promise<void>): Promise<void> {
  const installed = join(directory, 'node_modules', 'pgraft-cluster');
  const [aside, archive] = [join(directory, 'current'), join(directory, 'release.tar')];
  await mustRun('git', ['archive', '--output', archive, revision, ':!test', ':!docs'], { cwd: repository });
  renameSync(installed, aside);
  try {
    mkdirSync(installed);
    await mustRun('tar', ['--extract', '--file', archive, '--directory', installed]);
    // from 0.2.0 on, a package brings its compiled code
    const prepare = join(installed, 'setup', 'prepare.mjs');
    if (existsSync(prepare)) await mustRun('node', [prepare], { cwd: installed });
    // a build takes longer than a deploy may
    buildImageOf(installed);
    await work();
  } finally {
    rmSync(installed, { recursive: true, force: true });
    renameSync(aside, installed);
  }
}
