import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { withExportsList } from '../../../../scripts/lib/exports-list.js';

const read = (file: string) => readFileSync(join(import.meta.dirname, '../../../..', file), 'utf8');
const pageWith = (list: string) => `Before.\n\n<!-- generated from index.ts -->\n\n${list}\n\nAfter.\n`;

describe('the list of exports', () => {
  it('is what npm run docs has put into construct.md', () => {
    const page = read('docs/reference/construct.md');
    expect(page).toBe(withExportsList(page, read('index.ts')));
  });

  it('has values and types under their public names, in place of the former list', () => {
    const index = "export {\n  D,\n  type B,\n} from './a.js';\nexport type { C, Inner as A } from './b.js';\n";
    expect(withExportsList(pageWith('`Gone`.'), index)).toBe(pageWith('`A`, `B`, `C`, `D`.'));
  });

  it('refuses an export whose names it cannot read', () => {
    expect(() => withExportsList(pageWith('`A`.'), "export * from './a.js';\n")).toThrow('export * from');
  });
});
