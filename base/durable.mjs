/** File operations that survive a power cut. Without a sync, a file can come back empty, and a directory not at all. */
import { chmodSync, closeSync, fsyncSync, mkdirSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/**
 * Replace or create a file atomically. A killed writer leaves `<path>.<pid>.new`.
 *
 * @param {string} path
 * @param {string} text
 * @param {number} [mode] the exact permissions; by default those that the umask gives
 */
export function replaceFile(path, text, mode) {
  const temporary = `${path}.${process.pid}.new`;
  try {
    writeFileSync(temporary, text, { mode: mode ?? 0o666, flush: true });
    if (mode !== undefined) chmodSync(temporary, mode);
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  syncPath(dirname(path));
}

/**
 * Rename a file or directory that another program has written. The files in a directory need a sync of their own.
 *
 * @param {string} from @param {string} to
 */
export function renameDurably(from, to) {
  syncPath(from);
  renameSync(from, to);
  syncPath(dirname(to));
}

/**
 * Create a directory and its missing parents.
 *
 * @param {string} path @param {number} [mode]
 */
export function makeDirectory(path, mode = 0o777) {
  const directory = resolve(path);
  const first = mkdirSync(directory, { recursive: true, mode });
  if (first === undefined) return;
  for (let made = directory; made.length >= first.length; made = dirname(made)) syncPath(dirname(made));
}

/** Network and shared file systems, and Windows, cannot sync everything. Refusing to work there would help nobody. */
const unsupported = ['EINVAL', 'EBADF', 'ENOTSUP', 'EPERM'];

/** Flush a file's content, or a directory's names. @param {string} path */
export function syncPath(path) {
  const descriptor = openSync(path, 'r');
  try {
    fsyncSync(descriptor);
  } catch (error) {
    if (!unsupported.includes(/** @type {NodeJS.ErrnoException} */ (error).code ?? '')) throw error;
  } finally {
    closeSync(descriptor);
  }
}
