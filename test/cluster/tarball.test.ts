/** The tarball, as the linters of npm packages and the readers of its pages see it. It needs the registry, and no Docker. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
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
let files: string[];

const read = (file: string) => readFileSync(join(cwd, 'package', file), 'utf8');
const isMissing = ({ target }: { target: string }) => !existsSync(join(cwd, 'package', target));

beforeAll(async () => {
  cwd = mkdtempSync(join(tmpdir(), 'pgraft-tarball-'));
  const { stdout } = await mustRun('npm', ['pack', '--silent', repository], { cwd, env });
  tarball = stdout.trim();
  await mustRun('tar', ['-xzf', tarball], { cwd });
  const listed = await mustRun('tar', ['-tzf', tarball], { cwd });
  files = listed.stdout
    .trim()
    .split('\n')
    .map((path) => path.replace('package/', ''));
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

it('can be published', () => {
  expect(JSON.parse(read('package.json'))).not.toHaveProperty('private');
});

it('has every page that its code, images and alerts name', () => {
  // the notice of a bundled package names its own LICENSE.md
  const page = /(?<![\w/-])(?:docs\/[\w/-]+\.(?:md|yml)|(?!LICENSE)[A-Z]+\.md)/g;
  const mentions = files
    .filter((file) => !file.endsWith('.md'))
    .flatMap((file) => [...read(file).matchAll(page)].map(([target]) => ({ file, target })));
  expect(mentions.length).toBeGreaterThan(20);
  expect(mentions.filter(isMissing)).toEqual([]);
});

it('has the manual and the changelog, with all that they link to', () => {
  expect(files).toEqual(expect.arrayContaining(['CHANGELOG.md', 'docs/guide/start.md', 'docs/reference/construct.md']));
  // the other pages are for contributors, who have a checkout
  const forUsers = /^(README|CHANGELOG|SECURITY|docs\/README|(docs\/guide|docs\/reference|examples)\/.*)\.md$/;
  const links = files
    .filter((file) => forUsers.test(file))
    .flatMap((file) =>
      [...read(file).matchAll(/\]\((?!\w+:)([^)#\s]+)/g)].map(([, link = '']) => ({
        file,
        target: join(dirname(file), link),
      })),
    );
  expect(links.length).toBeGreaterThan(100);
  expect(links.filter(isMissing)).toEqual([]);
});
