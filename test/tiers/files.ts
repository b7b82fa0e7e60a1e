/** The test files, and the patterns that name them. A pattern is relative to test/: a file without its ending, or a directory. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

const ending = /(\.test\.ts|_test\.c)$/;

/** Every test file, relative to test/. A test program of the core is a file of its own. */
export const testFiles = readdirSync(join(import.meta.dirname, '..'), { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.test.ts') || /^extension\/core\/[^/]+_test\.c$/.test(file))
  .sort();

/** @throws Error when a pattern matches nothing: its tests were moved, and would silently change their tier */
export function matching(patterns: readonly string[]): string[] {
  return patterns.flatMap((pattern) => {
    const files = testFiles.filter((file) => file.replace(ending, '') === pattern || file.startsWith(`${pattern}/`));
    if (files.length === 0) throw new Error(`no test file matches test/${pattern}; correct it in test/tiers/`);
    return files;
  });
}

/** @param names separated by spaces */
export function inside(directory: string, names: string): string[] {
  return names.split(' ').map((name) => `${directory}/${name}`);
}
