/** The image of a node as a revision of git has it. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UserError } from '../../scripts/lib/errors.js';
import { projectDirectory } from '../../scripts/lib/paths.js';
import { buildImageOf } from '../../test/support/image.js';
import { mustRun, run } from '../../test/support/shell.js';

export interface RevisionImage {
  /** Abbreviated hash of the commit. */
  readonly commit: string;
  readonly tag: string;
}

/** Built unless it is there. @throws UserError when there is no such revision */
export async function imageOfRevision(revision: string): Promise<RevisionImage> {
  const found = await run('git', ['rev-parse', '--verify', '--short', '--end-of-options', `${revision}^{commit}`], {
    cwd: projectDirectory,
  });
  if (found.status !== 0) {
    throw new UserError(
      `--beside ${revision}: git knows no such revision (${found.stderr.trim()}); name a commit, branch or tag`,
    );
  }
  const commit = found.stdout.trim();
  const root = mkdtempSync(join(tmpdir(), 'pgraft-revision-'));
  try {
    const archive = join(root, 'image.tar');
    const files = join(root, 'files');
    mkdirSync(files);
    await mustRun('git', ['archive', '--output', archive, commit, 'image*'], { cwd: projectDirectory });
    await mustRun('tar', ['--extract', '--file', archive, '--directory', files]);
    return { commit, tag: buildImageOf(files) };
  } finally {
    rmSync(root, { recursive: true });
  }
}
