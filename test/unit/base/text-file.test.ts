import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { updateEnvFile } from '../../../base/env-file.mjs';
import { fileProblem } from '../../../base/file-problem.mjs';
import { readTextFile } from '../../../base/text-file.mjs';

const directory = mkdtempSync(join(tmpdir(), 'pgraft-text-'));
const path = join(directory, '.env');
const text = 'PGRAFT_PREFIX=exc\nPASSWORD=größe\n';

afterAll(() => {
  rmSync(directory, { recursive: true });
});

/** What a command would print. */
function problemOf(work: () => unknown): string | undefined {
  try {
    work();
    return undefined;
  } catch (error) {
    return fileProblem(error);
  }
}

describe('a text file', () => {
  it.each([
    ['plain', text],
    ['with a byte order mark', `\uFEFF${text}`],
    ['with the line ends of Windows', text.replaceAll('\n', '\r\n')],
  ])('is read %s', (_, content) => {
    writeFileSync(path, content);
    expect(readTextFile(path)).toBe(text);
  });

  const zero = 'line 1 has a zero byte, as text in UTF-16 does';

  it.each([
    ['Latin-1', Buffer.from(text, 'latin1'), 'line 2 has a character in another encoding'],
    ['UTF-16 with a byte order mark', Buffer.from(`\uFEFF${text}`, 'utf16le'), zero],
    ['UTF-16 of the other order', Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(), zero],
    ['UTF-16 that is also valid UTF-8', Buffer.from('PGRAFT_NODES=5\n', 'utf16le'), zero],
  ])('in %s is refused with its name, the cause and the fix', (_, bytes, cause) => {
    writeFileSync(path, bytes);
    expect(problemOf(() => readTextFile(path))).toBe(`${path} is not in UTF-8: ${cause}; save it as UTF-8`);
  });

  it('that cannot be decoded is not written back with other passwords', () => {
    const bytes = Buffer.from(text, 'latin1');
    writeFileSync(path, bytes);
    const problem = problemOf(() => {
      updateEnvFile(directory, { TERRAFORM_BINARY_NAME: 'tofu' });
    });
    expect(readFileSync(path)).toEqual(bytes);
    expect(problem).toContain('is not in UTF-8');
  });
});
