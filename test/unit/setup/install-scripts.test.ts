import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const read = (file: string) => JSON.parse(readFileSync(join(import.meta.dirname, '../../..', file), 'utf8')) as unknown;

/** Install scripts compile code when no binary fits this Node.js, and npm 12 does not run them at all. */
it('no package needs its install script', () => {
  const { packages } = read('package-lock.json') as { packages: Record<string, { hasInstallScript?: boolean }> };
  const scripted = Object.keys(packages).filter((path) => packages[path]?.hasInstallScript === true);
  const { allowScripts } = read('package.json') as { allowScripts: Record<string, boolean> };
  expect(scripted.map((path) => path.replace(/^.*node_modules\//, '')).sort()).toEqual(Object.keys(allowScripts));
  expect(Object.values(allowScripts)).not.toContain(true);
});

it('brings tsx, which apps made from the released examples run without listing it', () => {
  expect(read('package.json')).toHaveProperty('dependencies.tsx');
});

/** Yarn and --legacy-peer-deps install no peers. */
it("lists the peers of its dependencies, so that a user's app needs only ours", () => {
  const { packages } = read('package-lock.json') as { packages: Record<string, { peer?: boolean; dev?: boolean }> };
  expect(Object.keys(packages).filter((path) => packages[path]?.peer === true && !packages[path].dev)).toEqual([]);
});
