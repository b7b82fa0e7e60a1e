/** Which directory a checkout serves, when it is run from the directory of an app that links to it. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, sep } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { programDirectory } from '../../../base/directories.mjs';

const app = realpathSync(mkdtempSync(join(tmpdir(), 'pgraft-linked-')));
const link = join(app, 'node_modules', 'pgraft-cluster');

beforeAll(() => {
  for (const name of ['node_modules', 'workspace']) mkdirSync(join(app, name));
  symlinkSync(programDirectory, link);
  writeFileSync(join(app, 'cdktf.json'), '{ "app": "false" }');
});
afterAll(() => {
  rmSync(app, { recursive: true });
});

function projectOf(cwd: string): string {
  const program = `process.stdout.write((await import('${link}/base/directories.mjs')).projectDirectory)`;
  return spawnSync(process.execPath, ['--input-type=module', '--eval', program], { cwd, encoding: 'utf8' }).stdout;
}

it.each(['', 'workspace'])('a linked checkout serves the working directory "%s" of the app', (name) => {
  expect(projectOf(join(app, name))).toBe(join(app, name, sep));
});

it('a checkout serves itself in any other directory', () => {
  for (const cwd of [programDirectory, sep]) expect(projectOf(cwd)).toBe(programDirectory);
});
