/** The tarball, as the linters of npm packages see it. It needs the registry, and no Docker. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { mustRun, run } from '../support/shell.js';

const repository = join(import.meta.dirname, '..', '..');
/** Not in package.json, because every first `npm start` would wait for their second TypeScript. */
const linters = ['publint@0.3.25', '@arethetypeswrong/cli@0.18.5'];
// npm's variables would point it to the repository
const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'));
const env = { ...Object.fromEntries(inherited), NO_COLOR: '1' };

let cwd: string;
let tarball: string;

beforeAll(async () => {
  cwd = mkdtempSync(join(tmpdir(), 'pgraft-tarball-'));
  const { stdout } = await mustRun('npm', ['pack', '--silent', repository], { cwd, env });
  tarball = stdout.trim();
  await mustRun('npm', ['install', '--prefix', cwd, '--prefer-offline', '--no-audit', '--no-fund', ...linters], {
    cwd,
    env,
  });
});
afterAll(() => {
  rmSync(cwd, { recursive: true, force: true });
});

it.each([
  ['publint', 'All good!'],
  ['attw', 'No problems found'],
])('%s finds nothing', async (linter, verdict) => {
  const { status, output } = await run(join(cwd, 'node_modules', '.bin', linter), [tarball], { cwd, env });
  expect(output).toContain(verdict);
  expect(status, output).toBe(0);
});
