/** Reads text files. They must be in UTF-8, and may have a byte order mark or Windows line endings. */
import { existsSync, readFileSync } from 'node:fs';
import { TextDecoder } from 'node:util';

/** @typedef {(cause: string) => Error} Refusal makes the error for a file that is not in UTF-8 */

/**
 * @param {string} path
 * @param {Refusal} [refusal]
 * @returns {string | undefined} undefined where there is no file
 * @throws if the file is unreadable, which must not be mistaken for missing
 */
export function readTextFile(path, refusal = notUtf8(path)) {
  try {
    return decodeText(readFileSync(path), refusal);
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : undefined;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw error;
  }
}

/**
 * For a file that is made from other data. It is not decoded, so that a damaged one is made again and stops nothing.
 *
 * @param {string} path @param {string} text
 */
export function hasText(path, text) {
  return existsSync(path) && readFileSync(path).equals(Buffer.from(text));
}

/**
 * Drops the byte order mark and converts CRLF to LF. The cause of a refusal quotes nothing, because the file may have
 * passwords.
 *
 * @param {Buffer} bytes @param {Refusal} refusal
 */
export function decodeText(bytes, refusal) {
  // English text in UTF-16 is also valid UTF-8, with a zero after each letter
  if (bytes.includes(0)) throw refusal(`line ${lineWith('\0', bytes)} has a zero byte, as text in UTF-16 does`);
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes).replaceAll('\r\n', '\n');
  } catch {
    throw refusal(`line ${lineWith('\uFFFD', bytes)} has a character in another encoding`);
  }
}

/** The usual refusal, which fileProblem() recognizes. @param {string} path @returns {Refusal} */
export function notUtf8(path) {
  return (cause) =>
    Object.assign(new Error(`${path} is not in UTF-8: ${cause}; save it as UTF-8`), { code: 'EILSEQ', path });
}

/** @param {string} character @param {Buffer} bytes */
function lineWith(character, bytes) {
  const lines = bytes.toString().split('\n');
  return lines.findIndex((line) => line.includes(character)) + 1;
}
