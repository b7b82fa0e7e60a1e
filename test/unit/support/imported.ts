/** Which modules of test/ a test file loads. It reads the lines that Prettier writes, since a parser takes seconds. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

const tests = join(import.meta.dirname, '..', '..');
const direct = new Map<string, string[]>();

/** The file and all that it imports, directly or through others, relative to test/. Types do not count. */
export function importedBy(file: string): Set<string> {
  const found = new Set([file]);
  // the loop also visits what it adds
  for (const module of found) for (const next of importsOf(module)) found.add(next);
  return found;
}

function importsOf(module: string): string[] {
  const known = direct.get(module);
  if (known !== undefined) return known;
  const lines = readFileSync(join(tests, module), 'utf8').matchAll(/^import (?!type )[^;]+ from '(\.[^']+)\.js';$/gm);
  const imports = [...lines]
    .map(([, name = '']) => posix.join(posix.dirname(module), `${name}.ts`))
    .filter((path) => !path.startsWith('../'));
  direct.set(module, imports);
  return imports;
}
