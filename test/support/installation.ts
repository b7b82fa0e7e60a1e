/** Programs that tests install from a directory of sources, once for each content. */
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { withLock } from '../../base/lock.mjs';
import { mustRun } from './shell.js';

export class Installation {
  readonly directory: string;

  constructor(
    name: string,
    private readonly sources: string,
  ) {
    this.directory = join(homedir(), '.cache', 'pgraft-tests', `${name}-${hashOf(sources)}`);
  }

  /** @param steps lines of a shell, run in a copy of the sources */
  async ensure(steps: readonly string[], env = process.env): Promise<void> {
    const { directory, sources } = this;
    const complete = join(directory, 'complete');
    const install = async () => {
      if (existsSync(complete)) return;
      rmSync(directory, { recursive: true, force: true });
      cpSync(sources, directory, { recursive: true });
      await mustRun('sh', ['-ec', steps.join('\n')], { cwd: directory, env });
      writeFileSync(complete, '');
    };
    mkdirSync(dirname(directory), { recursive: true });
    await withLock(`${directory}.lock`, install, () => undefined);
  }
}

function hashOf(directory: string): string {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name)).sort();
  const hash = createHash('sha256');
  for (const path of paths) hash.update(readFileSync(path));
  return hash.digest('hex').slice(0, 12);
}
