import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';

const root = join(import.meta.dirname, '..', '..');
const folders = 'bench cluster constructs docs examples images monitoring provider scripts setup test'.split(' ');
const installed = ['node_modules', 'cdktf.out', '.pgraft'];

function filesIn(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isFile()) return [path];
    const enter = folder === '' ? folders.includes(entry.name) : !installed.includes(entry.name);
    return entry.isDirectory() && enter ? filesIn(path) : [];
  });
}

const read = (file: string) => readFileSync(join(root, file), 'utf8');
const prose = (file: string) => read(file).replace(/^ *```[^]*?^ *```/gm, '');

/** The anchors that GitHub gives to the headings of a page, and those that keep a former heading's links working. */
function anchorsOf(page: string): string[] {
  const kept = prose(page).match(/(?<=^<a id=")[\w-]+/gm) ?? [];
  const headings = [...prose(page).matchAll(/^#+ (.*)/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
  return [...headings, ...kept];
}

function exists(target: string): boolean {
  const [file = '', anchor] = target.split('#');
  return existsSync(join(root, file)) && (anchor === undefined || anchorsOf(file).includes(anchor));
}

describe('the documentation', () => {
  const files = filesIn('');

  it('has the page and the heading of every relative link', () => {
    // The pages below test/ are fixtures.
    const pages = files.filter((file) => file.endsWith('.md') && !file.startsWith('test/'));
    const links = pages.flatMap((page) =>
      [...prose(page).matchAll(/\]\((?!\w+:)([^)\s]+)\)/g)].map(([, link = '']) => ({
        page,
        target: link.startsWith('#') ? page + link : join(dirname(page), link),
      })),
    );
    expect(links.length).toBeGreaterThan(100);
    expect(links.filter(({ target }) => !exists(target))).toEqual([]);
  });

  it('has every page that a message, an alert or a comment names', () => {
    const mentions = files.flatMap((file) =>
      [...read(file).matchAll(/(?<![\w-])docs\/[\w/-]+\.(?:md|yml)(?:#[\w-]+)?/g)].map(([target]) => ({
        file,
        target,
      })),
    );
    expect(mentions.length).toBeGreaterThan(20);
    expect(mentions.filter(({ target }) => !exists(target))).toEqual([]);
  });
});
