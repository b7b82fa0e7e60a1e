import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

const root = join(import.meta.dirname, '..', '..');
const page = readFileSync(join(root, 'docs', 'internals', 'safety.md'), 'utf8');
const rules = [...page.matchAll(/^### (R\d+): /gm)].flatMap(([, rule]) => rule ?? []);
const promises = [...page.matchAll(/^\| (S\d+) /gm)].flatMap(([, promise]) => promise ?? []);

/** The contents of the files below a directory, without the binary ones. */
function textsIn(directory: string): string[] {
  return readdirSync(join(root, directory), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'))
    .filter((text) => !text.includes('\0'));
}

describe('docs/internals/safety.md', () => {
  it('has every promise and rule that the sources cite', () => {
    const texts = ['images/server', 'scripts', 'cluster', 'constructs', 'docs', 'test/extension'].flatMap(textsIn);
    const cited = new Set(texts.flatMap((text) => text.match(/\b[RS]\d+\b/g) ?? []));
    expect(cited.size).toBeGreaterThan(20);
    expect([...cited].filter((name) => ![...rules, ...promises].includes(name))).toEqual([]);
  });

  it('names for each rule code and a test that are there', () => {
    const sections = page.split(/^### /m).slice(1);
    expect(sections).toHaveLength(rules.length);
    for (const section of sections) {
      const files = [...section.matchAll(/`((?:images|scripts|test)\/[^`]+)`/g)].flatMap(([, file]) => file ?? []);
      expect(section).toMatch(/^Kept by `/m);
      expect(section).toMatch(/^Tested by `test\//m);
      expect(files.filter((file) => !existsSync(join(root, file)))).toEqual([]);
    }
  });
});
