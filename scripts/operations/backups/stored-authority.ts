/** The cluster's CA as a line among the passwords of an archive, so that clients trust a restored cluster. Pure. */
import { createPrivateKey } from 'node:crypto';
import * as z from 'zod';
import { firstIn } from '../../../cluster/certificates.js';
import { signerOf, type Authority, type Identity } from '../../state/tls-state.js';

const mark = 'tls-authority:';
const stored = z.object({ authority: z.string(), authorityKey: z.string() });

/** The same for the same CA, so that the archive keeps it once. None for a certificate of the user's. */
export function authorityLines(identity: Identity | undefined): string[] {
  const signer = signerOf(identity);
  return signer === undefined ? [] : [`${mark}${Buffer.from(JSON.stringify(signer)).toString('base64')}`];
}

export function isAuthorityLine(line: string): boolean {
  return line.startsWith(mark);
}

/** Skips what is damaged: the archive's encryption does not detect that. */
export function authoritiesIn(lines: readonly string[]): Authority[] {
  return lines.filter(isAuthorityLine).flatMap((line) => {
    try {
      const signer = stored.parse(JSON.parse(Buffer.from(line.slice(mark.length), 'base64').toString()));
      const certificate = firstIn(signer.authority);
      const key = createPrivateKey(signer.authorityKey);
      return certificate.checkPrivateKey(key) && certificate.verify(certificate.publicKey) ? [signer] : [];
    } catch {
      return [];
    }
  });
}
