/** The git-ignored .env, where setup records facts about this machine for the constructs and the scripts. */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from './durable.mjs';
import { parseEnvText } from './env-syntax.mjs';
import { SetupError } from './setup-error.mjs';
import { readTextFile } from './text-file.mjs';

/** @param {string} root @returns {Record<string, string | undefined>} */
export function readEnvFile(root) {
  const { values, mistakes } = parseEnvText(readText(root));
  if (mistakes.length > 0) throw new SetupError(`.env, ${mistakes.join('; ')}`, 'then run this again');
  return values;
}

/**
 * Set variables, and leave every other line as it is.
 *
 * @param {string} root
 * @param {Record<string, string>} values
 */
export function updateEnvFile(root, values) {
  const text = readText(root);
  const merged = mergeEnv(text, values);
  if (merged === text) return;
  const path = join(root, '.env');
  // Keep a symlink and the mode: the file may hold other programs' passwords.
  const file = existsSync(path) ? realpathSync(path) : path;
  replaceFile(file, merged, existsSync(file) ? statSync(file).mode & 0o777 : undefined);
}

/** @param {string} root */
function readText(root) {
  return readTextFile(join(root, '.env')) ?? '';
}

/**
 * The text of an .env file with these variables set. Existing ones are changed in place, and new ones appended.
 *
 * @param {string} text
 * @param {Record<string, string>} values
 */
export function mergeEnv(text, values) {
  const lines =
    text === ''
      ? ['# Found out by setup.mjs about this machine. Remove a line to have it found out again.']
      : text.trimEnd().split('\n');
  for (const [name, value] of Object.entries(values)) {
    const assignment = `${name}=${value}`;
    const at = lines.findIndex((line) => new RegExp(`^\\s*(export\\s+)?${name}\\s*[=:]`).test(line));
    if (at === -1) lines.push(assignment);
    else lines[at] = assignment;
  }
  return `${lines.join('\n')}\n`;
}
