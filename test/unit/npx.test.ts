/**
 * The package is not on npm, so anybody can take its name there. Where it is not installed, plain npx would run that
 * package instead, and give it the secrets of the environment.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { withProgram } from '../support/page-blocks.js';

const root = join(import.meta.dirname, '..', '..');
const secretVariable = /\b(?:PGRAFT|TF|AWS)_\w*(?:KEY|SECRET|PASSWORD|TOKEN)\w*/;
const urlWithPassword = /:\/\/\w+:\w+@/;
const mayInstall = /\bnpx (?!--no-install )(?:-\S+ )*pgraft[-_]cluster\b/;

function read(folders: readonly string[], ending: RegExp): { file: string; text: string }[] {
  return folders
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: folder !== '.', encoding: 'utf8' }).map((file) =>
        join(folder, file),
      ),
    )
    .filter((file) => ending.test(file) && !file.includes('node_modules'))
    .map((file) => ({ file, text: readFileSync(join(root, file), 'utf8') }));
}

function linesThatMayInstall({ file, text }: { file: string; text: string }): string[] {
  return text.split('\n').flatMap((line) => (mayInstall.test(line) ? `${file}: ${line.trim()}` : []));
}

describe('npx --no-install', () => {
  it('is in every workflow for users', () => {
    const workflows = read(['docs', 'examples'], /\.ya?ml$/);
    expect(workflows.length).toBeGreaterThanOrEqual(3);
    expect(workflows.flatMap(linesThatMayInstall)).toEqual([]);
  });

  it('is in every block of YAML, and in all blocks of a page that has a secret in a variable or a URL', () => {
    const blocks = read(['.', 'docs', 'examples'], /\.md$/).flatMap(({ file, text: page }) =>
      [...page.matchAll(/^ *```(\w*)\n([^]*?)^ *```/gm)]
        .filter(
          ([, language = '']) => /^ya?ml$/.test(language) || secretVariable.test(page) || urlWithPassword.test(page),
        )
        .map(([, , text = '']) => ({ file, text })),
    );
    expect(blocks.map(({ file }) => file)).toContain('docs/guide/disaster-recovery.md');
    expect(blocks.flatMap(linesThatMayInstall)).toEqual([]);
  });

  // The program that prints a message is installed, so its advice has the short form.
  it('is not needed in messages, because none puts a secret before a command', () => {
    const secretAndCommand = new RegExp(`${secretVariable.source}=\\S* +(?:npx|\\$\\{(?:commandName|stackDeploy))`);
    const sources = read(['base', 'cluster', 'constructs', 'scripts', 'setup'], /\.(ts|mjs)$/);
    expect(sources.length).toBeGreaterThan(100);
    const withSecret = sources.flatMap(({ file, text }) =>
      text.split('\n').flatMap((line) => (secretAndCommand.test(line) && !line.includes('--no-install') ? file : [])),
    );
    expect(withSecret).toEqual([]);
  });

  it('makes no difference to the tests that type a page', () => {
    const typed = withProgram('npx --no-install pgraft-cluster deploy; npx --no-install pgraft-cluster url', root);
    expect(typed).toBe('node scripts/run.mjs deploy; node pgraft_cluster.mjs url');
  });
});
