/**
 * The client certificate of a role, and the CA that signs only that one. Both keys are derived from the secret that the
 * role has in place of a password, so nothing is stored, and a new secret withdraws the CA (decision 0041). Pure.
 */
import {
  createECDH,
  createHash,
  createHmac,
  createPrivateKey,
  createPublicKey,
  sign,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import { certificatesIn } from '../../cluster/certificates.js';
import { der, objectIdentifier, sequence, tags } from '../lib/der.js';

/** PEM. */
export interface ClientIdentity {
  readonly certificate: string;
  readonly key: string;
}

/** The CA's certificate, in PEM. @param verifier that of `secret` */
export function clientAuthority(secret: string, verifier: string): string {
  const authority = authorityOf(secret);
  return issue({ ...authority, serial: serialOf(verifier) }, authority, [
    extension(ids.basicConstraints, sequence(yes, der(tags.integer, [0])), { isCritical: true }),
    extension(ids.keyUsage, usages.keyCertSign, { isCritical: true }),
  ]);
}

/** The CA among `authorities` that belongs to `verifier`. Finding it takes no secret. */
export function findAuthority(authorities: string | undefined, verifier: string): string | undefined {
  const serial = serialOf(verifier).toString('hex').toUpperCase();
  return certificatesIn(authorities ?? '')
    .find(({ serialNumber }) => serialNumber === serial)
    ?.toString();
}

/** PostgreSQL compares the common name with the role's. */
export function clientIdentity(role: string, secret: string): ClientIdentity {
  const client = { ...keysOf(secret, 'client'), name: nameOf(role), serial: Buffer.from([1]) };
  const certificate = issue(client, authorityOf(secret), [
    extension(ids.basicConstraints, sequence(), { isCritical: true }),
    extension(ids.keyUsage, usages.digitalSignature, { isCritical: true }),
    extension(ids.extendedKeyUsage, sequence(objectIdentifier(ids.clientAuth))),
  ]);
  return { certificate, key: client.key.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

/** RFC 5280 and RFC 5758. */
const ids = {
  commonName: '2.5.4.3',
  subjectKeyIdentifier: '2.5.29.14',
  keyUsage: '2.5.29.15',
  basicConstraints: '2.5.29.19',
  authorityKeyIdentifier: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
  clientAuth: '1.3.6.1.5.5.7.3.2',
  ecdsaWithSha256: '1.2.840.10045.4.3.2',
} as const;

const yes = der(tags.boolean, [0xff]);
const usages = { digitalSignature: der(tags.bits, [7, 0x80]), keyCertSign: der(tags.bits, [2, 0x04]) };

/** The end is RFC 5280's word for none. Nothing would renew a certificate in time, and a password has no end either. */
const validity = sequence(der(tags.utcTime, '000101000000Z'), der(tags.generalizedTime, '99991231235959Z'));

interface Party {
  readonly name: Buffer;
  readonly key: KeyObject;
  readonly publicKey: Buffer;
  readonly keyId: Buffer;
}

/** A server tells the names of its CAs to every client, so this one does not have the role's. */
function authorityOf(secret: string): Party {
  const keys = keysOf(secret, 'authority');
  return { ...keys, name: nameOf(`pgraft client CA ${keys.keyId.toString('hex')}`) };
}

/** Every issued certificate depends on this exact formula. */
function keysOf(secret: string, use: 'authority' | 'client'): Omit<Party, 'name'> {
  const scalar = createHmac('sha256', secret).update(`pgraft-cluster ${use} key`).digest();
  // below the order of the curve
  scalar.writeUInt8(scalar.readUInt8(0) & 0x7f, 0);
  const curve = createECDH('prime256v1');
  curve.setPrivateKey(scalar);
  const point = curve.getPublicKey();
  const [x, y] = [point.subarray(1, 33).toString('base64url'), point.subarray(33).toString('base64url')];
  const key = createPrivateKey({
    format: 'jwk',
    key: { kty: 'EC', crv: 'P-256', d: scalar.toString('base64url'), x, y },
  });
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' });
  return { key, publicKey, keyId: createHash('sha256').update(point).digest().subarray(0, 16) };
}

/** The first byte keeps it positive. */
function serialOf(verifier: string): Buffer {
  return Buffer.from([1, ...createHash('sha256').update(verifier).digest().subarray(0, 16)]);
}

function nameOf(commonName: string): Buffer {
  return sequence(der(tags.set, sequence(objectIdentifier(ids.commonName), der(tags.utf8, commonName))));
}

function extension(id: string, value: Buffer, { isCritical = false } = {}): Buffer {
  return sequence(objectIdentifier(id), ...(isCritical ? [yes] : []), der(tags.octets, value));
}

function issue(subject: Party & { readonly serial: Buffer }, issuer: Party, extensions: readonly Buffer[]): string {
  const algorithm = sequence(objectIdentifier(ids.ecdsaWithSha256));
  const version3 = der(tags.explicit, der(tags.integer, [2]));
  const serial = der(tags.integer, subject.serial);
  const all = sequence(
    ...extensions,
    extension(ids.subjectKeyIdentifier, der(tags.octets, subject.keyId)),
    extension(ids.authorityKeyIdentifier, sequence(der(tags.implicit, issuer.keyId))),
  );
  const body = sequence(
    version3,
    serial,
    algorithm,
    issuer.name,
    validity,
    subject.name,
    subject.publicKey,
    der(tags.explicit + 3, all),
  );
  return new X509Certificate(
    sequence(body, algorithm, der(tags.bits, [0], sign('sha256', body, issuer.key))),
  ).toString();
}
