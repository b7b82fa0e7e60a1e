/** A real Vitest on a few files in a directory of their own. */
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { run } from '../../support/shell.js';

const root = join(import.meta.dirname, '..', '..', '..');

/** A path below test/, as a string of JavaScript. */
export const ours = (path: string) => JSON.stringify(join(root, 'test', path));

/** @param files by name, with vitest.config.mjs. The directory is removed after the test. */
export async function runVitest(files: Readonly<Record<string, string>>, env: Readonly<Record<string, string>> = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-vitest-'));
  onTestFinished(() => {
    rmSync(directory, { recursive: true });
  });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'));
  const options = { cwd: directory, env: { PATH: process.env['PATH'], ...env } };
  const ended = await run('node_modules/.bin/vitest', ['run'], options);
  return { ...ended, read: (name: string) => readFileSync(join(directory, name), 'utf8') };
}
