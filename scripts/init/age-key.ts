/** The key pair that protects the backups of a new app. */
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { recipientList } from '../../cluster/settings/recipients.js';
import { UserError } from '../lib/errors.js';
import { newFile, textOfFile, type Change } from './changes.js';

export const keyFile = 'age-key.txt';

export interface Recipients {
  readonly recipients: readonly string[];
  /** Undefined if no file of the directory is known to have their private keys. */
  readonly change?: Change;
}

/** It makes a key pair only if the directory has none, so that a second run has the same result as the first. */
export async function recipientsFor(directory: string): Promise<Recipients> {
  // the user may have taken the private key to a safe place
  const declared = declaredRecipients(directory);
  if (declared !== undefined) return { recipients: declared };
  const found = textOfFile(join(directory, keyFile));
  if (found !== undefined) return { recipients: await publicKeysOf(found), change: { path: keyFile, action: 'keep' } };
  const key = await generateX25519Identity();
  const recipient = await identityToRecipient(key);
  const change = newFile(directory, keyFile, `# public key: ${recipient}\n${key}\n`);
  return { recipients: [recipient], change: change.action === 'create' ? { ...change, isSecret: true } : change };
}

/** For a user who is told to move main.ts away, which may be the only file that has the public keys. */
export function keepKeysAdvice(directory: string): string[] {
  const declared = declaredRecipients(directory);
  if (declared === undefined) return [];
  return [
    `main.ts has the public keys of your backups. To keep them, give the next run --recipients ${declared.join(',')} ` +
      'with --bucket; otherwise init may make a new key pair, which cannot restore the backups that you have',
  ];
}

function declaredRecipients(directory: string): readonly string[] | undefined {
  return recipientList.safeParse(textOfFile(join(directory, 'main.ts'))?.match(/\bage1\w{58}\b/g)).data;
}

async function publicKeysOf(text: string): Promise<readonly string[]> {
  const keys = text.match(/^AGE-SECRET-KEY-1\w+/gm) ?? [];
  // the library's error may quote the key
  const found = await Promise.all(keys.map(async (key) => identityToRecipient(key))).catch(() => []);
  if (found.length > 0) return recipientList.parse(found);
  throw new UserError(
    `${keyFile} has no private X25519 key of age that can be read; run init again with --recipients <your public age key>, or move the file away so that init makes a new key pair`,
  );
}
