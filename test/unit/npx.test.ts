/**
 * The package is not on npm, so anybody can take its name there. Where it is not installed, plain npx would run that
 * package instead, and give it the secrets of the environment.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { withProgram } from '../support/page-blocks.js';

const root = join(import.meta.dirname, '..', '..');
const mayInstall = /\b(?:npx|npm exec|dlx)\s+(?!--no-install\s)(?:-\S+\s+)*(?:pgraft[-_]cluster|cdkt[fn]|vitest)\b.*/g;
const comment = /^\s*(?:\/\*\*|\*|\/\/).*/gm;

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

function commandsThatMayInstall({ file, text }: { file: string; text: string }): string[] {
  return [...text.matchAll(mayInstall)].map(([command]) => `${file}: ${command}`);
}

describe('npx --no-install', () => {
  it('is the only form in the pages, the examples and the alerts', () => {
    const pages = [...read(['.'], /\.md$/), ...read(['docs', 'examples', 'monitoring'], /\.(md|ya?ml|json|svg|ts)$/)];
    expect(pages.map(({ file }) => file)).toEqual(expect.arrayContaining(['README.md', 'monitoring/alerts.yml']));
    expect(pages.flatMap(commandsThatMayInstall)).toEqual([]);
  });

  it('is the only form in the messages', () => {
    const sources = read(['.', 'base', 'cluster', 'constructs', 'scripts', 'setup'], /\.(ts|mjs)$/);
    expect(sources.length).toBeGreaterThan(100);
    const messages = sources.map(({ file, text }) => ({ file, text: text.replaceAll(comment, '') }));
    expect(messages.flatMap(commandsThatMayInstall)).toEqual([]);
  });

  it('makes no difference to the tests that type a page', () => {
    const typed = withProgram('npx --no-install pgraft-cluster deploy; npx --no-install pgraft-cluster url', root);
    expect(typed).toBe('node scripts/run.mjs deploy; node pgraft_cluster.mjs url');
  });
});
