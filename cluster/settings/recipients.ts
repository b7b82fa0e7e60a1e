/** The setting `backup.recipients`: the public age keys for which the keys of the archives are sealed. Pure. */
import * as z from 'zod';

const alphabet = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';
const publicKey = new RegExp(`^age1[${alphabet}]{58}$`);
const printKey = 'write the public key that age-keygen -y <key file> prints';

/** Sorted, so that their order changes no plan. */
export const recipientList = z
  .array(
    z
      .string({ error: `not text; ${printKey}` })
      .trim()
      .superRefine((key, context) => {
        const message = recipientMistake(key);
        if (message !== undefined) context.addIssue({ code: 'custom', message });
      }),
    { error: 'not a list; write public keys as ["age1…", "age1…"]' },
  )
  .min(1, { error: 'empty; write at least one public key, or leave recipients out' })
  .transform((keys): readonly string[] => [...new Set(keys)].sort());

function recipientMistake(key: string): string | undefined {
  if (/AGE-SECRET-KEY-/i.test(key))
    return `a private key, which must stay out of the code; ${printKey}. If others can have seen this one, make a new key`;
  if (!publicKey.test(key))
    return `not an X25519 key of age, which is age1 and 58 small letters and digits; ${printKey}`;
  return hasChecksum(key) ? undefined : `has a wrong checksum, so a character is mistyped; ${printKey}`;
}

/** Bech32 (BIP 173). Every command and hook reads the settings, and loading age's library would slow them all. */
function hasChecksum(key: string): boolean {
  const generator = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];
  const expandedPrefix = [3, 3, 3, 0, 1, 7, 5];
  const data = Array.from(key.slice('age1'.length), (character) => alphabet.indexOf(character));
  const step = (sum: number, value: number) =>
    generator.reduce(
      (next, term, bit) => ((sum >> (25 + bit)) & 1 ? next ^ term : next),
      ((sum & 0x1ffffff) << 5) ^ value,
    );
  return [...expandedPrefix, ...data].reduce(step, 1) === 1;
}

/** Those of `these` that `others` lacks. */
export function recipientsBeyond(these: readonly string[] = [], others: readonly string[] = []): string[] {
  return these.filter((recipient) => !others.includes(recipient));
}
