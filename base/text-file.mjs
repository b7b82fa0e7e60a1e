/** Reads text files that may have a byte order mark, UTF-16 encoding or Windows line endings. */
import { readFileSync } from 'node:fs';
import { TextDecoder } from 'node:util';

/**
 * @param {string} path
 * @returns {string | undefined} undefined where there is no file
 * @throws if the file is unreadable, which must not be mistaken for missing
 */
export function readTextFile(path) {
  try {
    return decodeText(readFileSync(path));
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : undefined;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw error;
  }
}

/** Drops the byte order mark and converts CRLF to LF. @param {Buffer} bytes */
export function decodeText(bytes) {
  const encoding = encodingOf(bytes);
  return new TextDecoder(encoding).decode(bytes).replaceAll('\r\n', '\n');
}

/**
 * Detect the encoding by the byte order mark. Without one, a zero byte beside the first letter means UTF-16.
 *
 * @param {Buffer} bytes
 */
export function encodingOf(bytes) {
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== undefined && second !== 0)) return 'utf-16be';
  return 'utf-8';
}
