import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { expectNoFile, writeNewFile } from '../../../../../scripts/operations/dump/new-file.js';
import { portableScript } from '../../../../../scripts/operations/dump/portable.js';

describe("pg_dump's script", () => {
  const [restrict, timeout, unrestrict] = [
    '\\restrict k3y\n',
    'SET transaction_timeout = 0;\n',
    '\\unrestrict k3y\n\n',
  ];
  const rows = `SET row_security = off;\n${restrict}${timeout}${unrestrict}\xff${'x'.repeat(300)}\n`;
  const trailer = '--\n-- PostgreSQL database dump complete\n--\n\n';

  async function filtered(text: string, size: number): Promise<string> {
    const bytes = Buffer.from(text, 'latin1');
    const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) =>
      bytes.subarray(i * size, (i + 1) * size),
    );
    return (await buffer(portableScript(Readable.from(chunks)))).toString('latin1');
  }

  it.each([1, 7, 4096])(
    'loses the lines of newer versions, but no row like them, in chunks of %i bytes',
    async (size) => {
      const portable = `--\nSET lock_timeout = 0;\n${rows}${trailer}`;
      const script = `--\n${restrict}SET lock_timeout = 0;\n${timeout}${rows}${trailer}${unrestrict}`;
      expect(await filtered(script, size)).toBe(portable);
      expect(await filtered(portable, size)).toBe(portable);
    },
  );

  it.each(['', restrict, rows, `${rows}${trailer}${rows}`])('is refused if it is not whole (%#)', async (script) => {
    await expect(filtered(script, 100)).rejects.toThrow('ended early');
  });
});

describe('a new file', () => {
  let folder: string;
  let path: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'pgraft-dump-'));
    path = join(folder, 'shop.sql');
  });
  afterEach(() => {
    rmSync(folder, { recursive: true });
  });

  async function* chunksAround(between: () => void) {
    yield await Promise.resolve('one ');
    between();
    yield Buffer.from('two');
  }

  it('is private from the start, and gets its name only when it is whole', async () => {
    const look = () => readdirSync(folder).map((name) => [name, statSync(join(folder, name)).mode & 0o777]);
    const chunks = chunksAround(() => {
      expect(look()).toEqual([[expect.stringMatching(/^shop\.sql\.\w+\.partial$/), 0o600]]);
    });
    expect(await writeNewFile(path, chunks)).toBe(7);
    expect(look()).toEqual([['shop.sql', 0o600]]);
    expect(readFileSync(path, 'utf8')).toBe('one two');
  });

  it('is removed after a failure', async () => {
    const chunks = chunksAround(() => {
      throw new Error('lost');
    });
    await expect(writeNewFile(path, chunks)).rejects.toThrow('lost');
    expect(readdirSync(folder)).toEqual([]);
  });

  it('does not replace a file that has appeared meanwhile', async () => {
    const chunks = chunksAround(() => {
      writeFileSync(path, 'theirs');
    });
    await expect(writeNewFile(path, chunks)).rejects.toThrow('already exists');
    expect([readdirSync(folder), readFileSync(path, 'utf8')]).toEqual([['shop.sql'], 'theirs']);
  });

  it('is refused at a link that leads nowhere, and in a folder that is missing', async () => {
    symlinkSync(join(folder, 'nowhere'), path);
    expect(() => {
      expectNoFile(path);
    }).toThrow('already exists');
    const inMissing = writeNewFile(join(folder, 'missing', 'shop.sql'), Readable.from([]));
    await expect(inMissing).rejects.toThrow(/cannot be written: ENOENT.*a folder that exists/);
  });
});
