/** The user's private age keys. They stay in this process: no message quotes them, or anything that may be one. */
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { readTextFile } from '../../base/text-file.mjs';
import { projectEnvironment } from '../../cluster/settings/load.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';

const [keyVariable, fileVariable] = ['PGRAFT_AGE_KEY', 'PGRAFT_AGE_KEY_FILE'];
const privateKey = /AGE-SECRET-KEY-1[0-9A-Z]*/gi;

/** How advice says to give one. */
export const givePrivateKey = `set ${keyVariable} or ${fileVariable} to the private key of a recipient`;

export interface PrivateKey {
  readonly key: string;
  /** Where it was given, in words. */
  readonly origin: string;
}

/** Those of both variables, in the environment or in .env. @throws UserError when one is set and has no key */
export function readPrivateKeys(): PrivateKey[] {
  const { [keyVariable]: text = '', [fileVariable]: path = '' } = projectEnvironment(projectDirectory);
  return [...(text === '' ? [] : keysIn(text, keyVariable)), ...(path === '' ? [] : keysInFile(path))];
}

function keysInFile(path: string): PrivateKey[] {
  if (/AGE-SECRET-KEY-/i.test(path))
    throw new UserError(
      `${fileVariable} has a key instead of the path of a file; unset it, and set ${keyVariable} to the key`,
    );
  const origin = `${fileVariable} = "${path}"`;
  // no shell expands it in .env
  const text = readKeyFile(resolve(projectDirectory, path.replace(/^~(?=\/)/, homedir)), origin);
  if (text === undefined) throw new UserError(`${origin}: there is no such file; name the file that age-keygen made`);
  return keysIn(text, origin);
}

function readKeyFile(path: string, origin: string): string | undefined {
  try {
    return readTextFile(path, (cause) => new UserError(`${origin}: ${cause}; save the file as UTF-8`));
  } catch (error) {
    if (error instanceof UserError) throw error;
    const { code = 'error' } = error as NodeJS.ErrnoException;
    throw new UserError(`${origin}: it cannot be read (${code}); name a file that this user may read`);
  }
}

/** Anywhere in the text, because a CI variable may have joined the lines of age-keygen's file, comments included. */
function keysIn(text: string, origin: string): PrivateKey[] {
  const keys = text.match(privateKey) ?? [];
  if (keys.length > 0) return keys.map((key) => ({ key: key.toUpperCase(), origin }));
  if (/age-encryption\.org\/v1|BEGIN AGE ENCRYPTED FILE/.test(text))
    throw new UserError(`${origin}: the key is encrypted; give ${keyVariable} the output of age --decrypt <file>`);
  const found = /\bage1\w{58}/.test(text) ? 'it has only a public key' : 'it has no private X25519 key of age';
  const orPath = origin === keyVariable ? `, or a path as ${fileVariable}` : '';
  throw new UserError(`${origin}: ${found}; give the line that begins with AGE-SECRET-KEY-1${orPath}`);
}
