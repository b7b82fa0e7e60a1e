import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { suiteFiles } from '../tiers/suites/table.js';
import { gateFiles } from '../tiers/tiers.js';
import { importedBy } from './support/imported.js';

const root = join(import.meta.dirname, '..', '..');
const page = readFileSync(join(root, 'docs', 'internals', 'safety.md'), 'utf8');
const rules = [...page.matchAll(/^### (R\d+): /gm)].flatMap(([, rule]) => rule ?? []);
const sections = page.split(/^### /m).slice(1);
const promises = [...page.matchAll(/^\| (S\d+) /gm)].flatMap(([, promise]) => promise ?? []);

/** The contents of the files below a directory, without the binary ones. */
function textsIn(directory: string): string[] {
  return readdirSync(join(root, directory), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'))
    .filter((text) => !text.includes('\0'));
}

/** These run PostgreSQL, or members of Raft, as processes. The rest of test/extension has fakes and models. */
const withProcesses = /^(cluster|faults|hosts|extension\/(net|node|restore|server))\//;

describe('docs/internals/safety.md', () => {
  it('has every promise and rule that the sources cite', () => {
    const texts = ['images/server', 'scripts', 'cluster', 'constructs', 'docs', 'test/extension'].flatMap(textsIn);
    const cited = new Set(texts.flatMap((text) => text.match(/\b[RS]\d+\b/g) ?? []));
    expect(cited.size).toBeGreaterThan(20);
    expect([...cited].filter((name) => ![...rules, ...promises].includes(name))).toEqual([]);
  });

  it('gives each rule a number of its own', () => {
    expect(rules.filter((rule, index) => rules.indexOf(rule) !== index)).toEqual([]);
  });

  it('names for each rule code and a test that are there', () => {
    expect(sections).toHaveLength(rules.length);
    for (const section of sections) {
      const files = [...section.matchAll(/`((?:images|scripts|test)\/[^`]+)`/g)].flatMap(([, file]) => file ?? []);
      expect(section).toMatch(/^Kept by `/m);
      expect(section).toMatch(/^Tested by `test\//m);
      expect(files.filter((file) => !existsSync(join(root, file)))).toEqual([]);
    }
  });

  it('names for each rule a test on real processes that .ci/run or a release suite runs', () => {
    const files = [...gateFiles(), ...suiteFiles()].filter((file) => withProcesses.test(file));
    // a module of cases runs with the test file that imports it
    const run = new Set(files.flatMap((file) => [...importedBy(file)]).filter((file) => withProcesses.test(file)));
    const isTested = (section: string) => {
      const named = /^Tested by .*/m.exec(section)?.[0].match(/(?<=`test\/)[^`]+/g) ?? [];
      return named.some((file) => run.has(file));
    };
    expect(sections.filter((section) => !isTested(section)).map((section) => section.split('\n')[0])).toEqual([]);
  });
});
