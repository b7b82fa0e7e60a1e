/** Each folder of net/ includes only public headers of earlier folders, as docs/internals/architecture.md describes. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';

const source = fileURLToPath(new URL('../../../images/server/pgraft', import.meta.url));
const order = [
  'core',
  'net',
  'net/health',
  'net/transport',
  'net/raft',
  'net/peers',
  'net/membership',
  'net/consensus',
];

function filesOf(folder: string): string[] {
  return readdirSync(join(source, folder))
    .filter((name) => /\.[ch]$/.test(name))
    .map((name) => `${folder}/${name}`);
}

function includesOf(file: string): string[] {
  return [...readFileSync(join(source, file), 'utf8').matchAll(/^#include "([^"]+)"/gm)].flatMap(
    ([, name]) => name ?? [],
  );
}

describe('the modules of the Raft member', () => {
  test('are all in the order', () => {
    const folders = readdirSync(join(source, 'net'), { withFileTypes: true }).filter((entry) => entry.isDirectory());
    expect(folders.map(({ name }) => `net/${name}`).sort()).toEqual(order.slice(2).sort());
  });

  for (const [place, folder] of order.entries()) {
    test(`${folder} asks only those before it`, () => {
      const includes = filesOf(folder).flatMap((file) => includesOf(file).map((name) => ({ file, name })));
      expect(includes.length).toBeGreaterThan(0);
      const wrong = includes.filter(({ name }) => {
        const from = dirname(name);
        return !order.slice(0, place + 1).includes(from) || (from !== folder && basename(name).includes('_private'));
      });
      expect(wrong).toEqual([]);
    });
  }
});
