/**
 * The client certificate of a role, and the CA that signs only that one. Both keys are derived from the secret that the
 * role has in place of a password, so nothing is stored, and a new secret withdraws the CA (decision 0041). Pure.
 */
import { createECDH, createHash, createHmac, webcrypto } from 'node:crypto';
import { certificatesIn } from '../../cluster/certificates.js';
import { algorithm, loadX509, nameOf, privateKeyOf, signCertificate, type Party, type X509 } from '../lib/x509.js';

/** PEM. */
export interface ClientIdentity {
  readonly certificate: string;
  readonly key: string;
}

/** The CA's certificate, in PEM. @param holder names the role and the verifier of `secret` */
export async function clientAuthority(secret: string, holder: string): Promise<string> {
  const x509 = await loadX509();
  const authority = await authorityOf(x509, secret);
  return signCertificate(x509, authority, authority, {
    ...validity,
    serialNumber: serialOf(holder),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
    ],
  });
}

/** The CA among `authorities` that belongs to `holder`. Finding it takes no secret. */
export function findAuthority(authorities: string | undefined, holder: string): string | undefined {
  const serial = serialOf(holder);
  return certificatesIn(authorities ?? '')
    .find(({ serialNumber }) => serialNumber === serial)
    ?.toString();
}

/** PostgreSQL compares the common name with the role's. */
export async function clientIdentity(role: string, secret: string): Promise<ClientIdentity> {
  const x509 = await loadX509();
  const client = { ...(await keysOf(secret, 'client')), name: nameOf(x509, { CN: role }) };
  const certificate = await signCertificate(x509, client, await authorityOf(x509, secret), {
    ...validity,
    serialNumber: '01',
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.clientAuth]),
    ],
  });
  return { certificate, key: privateKeyOf(client) };
}

/** The end is RFC 5280's word for none. Nothing would renew a certificate in time, and a password has no end either. */
const validity = { notBefore: new Date('2000-01-01T00:00:00Z'), notAfter: new Date('9999-12-31T23:59:59Z') };

/** A server sends the names of its CAs to every client, so this one does not have the role's. */
async function authorityOf(x509: X509, secret: string): Promise<Party> {
  const keys = await keysOf(secret, 'authority');
  return { ...keys, name: nameOf(x509, { CN: `pgraft client CA ${keys.keyId}` }) };
}

/** Every issued certificate depends on this exact formula. */
async function keysOf(secret: string, use: 'authority' | 'client'): Promise<Omit<Party, 'name'>> {
  const scalar = createHmac('sha256', secret).update(`pgraft-cluster ${use} key`).digest();
  // below the order of the curve
  scalar.writeUInt8(scalar.readUInt8(0) & 0x7f, 0);
  const curve = createECDH('prime256v1');
  curve.setPrivateKey(scalar);
  const point = curve.getPublicKey();
  const [x, y] = [point.subarray(1, 33).toString('base64url'), point.subarray(33).toString('base64url')];
  const open = { kty: 'EC', crv: 'P-256', x, y };
  return {
    key: await webcrypto.subtle.importKey('jwk', { ...open, d: scalar.toString('base64url') }, algorithm, true, [
      'sign',
    ]),
    publicKey: await webcrypto.subtle.importKey('jwk', open, algorithm, true, ['verify']),
    keyId: createHash('sha256').update(point).digest('hex').slice(0, 32),
  };
}

/** Hexadecimal, as Node.js prints it. The first byte keeps it positive. */
function serialOf(holder: string): string {
  return `01${createHash('sha256').update(holder).digest('hex').slice(0, 32).toUpperCase()}`;
}
