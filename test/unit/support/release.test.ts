import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { mustRun, run } from '../../support/shell.js';

const root = join(import.meta.dirname, '..', '..', '..');

/** Runs it on a commit of version 1.2.3 that has these files too. */
async function release(tag: string, files: Readonly<Record<string, string>>) {
  const cwd = mkdtempSync(join(tmpdir(), 'pgraft-release-'));
  onTestFinished(() => {
    rmSync(cwd, { recursive: true });
  });
  const all = {
    '.ci/release': readFileSync(join(root, '.ci/release'), 'utf8'),
    '.ci/checks.sh': readFileSync(join(root, '.ci/checks.sh'), 'utf8'),
    '.gitignore': 'node_modules\n.pgraft\n',
    'package.json': '{ "name": "tried", "version": "1.2.3" }',
    'CHANGELOG.md': '## 1.2.3\n',
    'setup.mjs': '',
    'test/tiers/release-notes.ts': '',
    ...files,
  };
  for (const [name, text] of Object.entries(all)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text, { mode: 0o755 });
  }
  symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'));
  const commit = 'git init -q && git add . && git -c user.name=test -c user.email=test@example.com commit -qm all';
  await mustRun('sh', ['-c', commit], { cwd });
  const ended = await run('bash', [join(cwd, '.ci/release'), tag]);
  return { ...ended, hasTarball: existsSync(join(cwd, '.pgraft/release/tried-1.2.3.tgz')) };
}

describe('.ci/release', () => {
  it.each([
    ['v1.2.4', 'the tag is "v1.2.4", but package.json has version 1.2.3'],
    ['v1.2.3', 'the topmost section of CHANGELOG.md is "## 1.2.30"'],
  ])('refuses %s before it runs anything', async (tag, message) => {
    const { status, output } = await release(tag, { 'CHANGELOG.md': '## 1.2.30\n\n## 1.2.3\n' });
    expect(output).toContain(message);
    expect(status).toBe(2);
  });

  it.each([0, 1])('packs only if .ci/run passes: status %i', async (status) => {
    const ended = await release('v1.2.3', { '.ci/run': `#!/bin/sh\necho checked\nexit ${status}\n` });
    expect(ended.output).toContain('checked');
    expect(ended).toMatchObject({ status, hasTarball: status === 0 });
  });
});
