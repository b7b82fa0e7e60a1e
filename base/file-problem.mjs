/** Explains file errors that come from the machine rather than from a bug: permissions, a read-only or full disk, an encoding. */
import { statSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * The cause and the fix in one sentence. Undefined for any other error.
 *
 * @param {unknown} error
 * @returns {string | undefined}
 */
export function fileProblem(error) {
  if (!(error instanceof Error)) return undefined;
  const { code, path } = /** @type {NodeJS.ErrnoException} */ (error);
  if (path === undefined) return undefined;
  switch (code) {
    case 'EACCES':
    case 'EPERM':
      return `${path}: permission denied; run this as the user who owns it${ownerOf(path)}, or make it yours with chown -R`;
    case 'EROFS':
      return `${path}: the file system is read-only; make it writable, or work in a copy elsewhere`;
    case 'ENOSPC':
    case 'EDQUOT':
      return `${path}: no room is left there; make some, then run this again`;
    // of text-file.mjs
    case 'EILSEQ':
      return error.message;
    default:
      return undefined;
  }
}

/**
 * The file's owner. If stat fails, the owner of its directory is the best guess.
 *
 * @param {string} path @returns {string}
 */
function ownerOf(path) {
  try {
    return ` (uid ${statSync(path).uid})`;
  } catch {
    return dirname(path) === path ? '' : ownerOf(dirname(path));
  }
}
