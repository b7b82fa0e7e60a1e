/** Writes a private file, which gets its name only when it is whole. */
import { randomBytes } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { open, rename, rm, type FileHandle } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { codeOf, messageOf, orUndefined, UserError } from '../../lib/errors.js';

const taken = (path: string) =>
  new UserError(`--file ${JSON.stringify(path)} already exists, and is never overwritten; give another name`);

/** @throws UserError if anything has that name, also a link that leads nowhere */
export function expectNoFile(path: string): void {
  if (orUndefined(() => lstatSync(path)) !== undefined) throw taken(path);
}

/** @returns the file's bytes @throws UserError, or what `chunks` throws; no file is left then */
export async function writeNewFile(path: string, chunks: AsyncIterable<Buffer | string>): Promise<number> {
  const partial = join(dirname(path), `${basename(path).slice(0, 60)}.${randomBytes(4).toString('hex')}.partial`);
  const unwritable = (error: unknown) => {
    if (codeOf(error) === 'EEXIST') throw taken(path);
    const fix = 'give a path in a folder that exists, that you may write, and that has room';
    throw new UserError(`--file ${JSON.stringify(path)} cannot be written: ${messageOf(error)}; ${fix}`);
  };
  const file: FileHandle = await open(partial, 'wx', 0o600).catch(unwritable);
  try {
    // write() may take only a part of a chunk
    for await (const chunk of chunks) await file.appendFile(chunk).catch(unwritable);
    await file.sync().catch(unwritable);
    const { size } = await file.stat();
    // a rename would replace a file that has appeared meanwhile, and not every file system has hard links
    await (await open(path, 'wx', 0o600).catch(unwritable)).close();
    await rename(partial, path);
    return size;
  } finally {
    await file.close();
    await rm(partial, { force: true });
  }
}
