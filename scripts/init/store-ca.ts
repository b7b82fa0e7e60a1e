/** The CA certificate of a private store. The app gets a copy, so that every checkout and CI have it. */
import { X509Certificate } from 'node:crypto';
import { resolve } from 'node:path';
import { SettingsError } from '../../cluster/settings/checks.js';
import { orUndefined } from '../lib/errors.js';
import { newFile, textOfFile, type Change } from './changes.js';
import { mistake } from './values.js';

export const storeCaFile = 'store-ca.pem';

/** @param path of the user's file, absolute or relative to `directory` */
export function certificateMistakes(directory: string, path: string): string[] {
  const cause = causeIn(textOfFile(resolve(directory, path)));
  return cause === undefined ? [] : [mistake(path, `${cause}; give a PEM file that has only the CA's certificate`)];
}

/** @throws SettingsError */
export function storeCaChange(directory: string, path: string): Change {
  const mistakes = certificateMistakes(directory, path);
  if (mistakes.length > 0) throw new SettingsError(mistakes.map((one) => `--certificate ${one}`));
  return newFile(directory, storeCaFile, textOfFile(resolve(directory, path)) ?? '');
}

function causeIn(text: string | undefined): string | undefined {
  if (text === undefined) return 'there is no such file';
  if (text.includes('PRIVATE KEY-----')) return 'the file has a private key, which would be committed with the app';
  return orUndefined(() => new X509Certificate(text)) === undefined ? 'the file has no certificate' : undefined;
}
