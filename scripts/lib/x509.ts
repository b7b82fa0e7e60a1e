/** Signs X.509 certificates: the cluster's, those of roles, and their CAs. Pure. */
import { KeyObject, type webcrypto } from 'node:crypto';

/** P-256 with SHA-256 suits every driver, and channel binding. */
export const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** On demand: few commands and hooks need it. It fails to load without the polyfill. */
export async function loadX509() {
  await import('reflect-metadata');
  return import('@peculiar/x509');
}

export type X509 = Awaited<ReturnType<typeof loadX509>>;

/** The subject or the issuer of a certificate. */
export interface Party {
  readonly name: InstanceType<X509['Name']>;
  readonly key: webcrypto.CryptoKey;
  readonly publicKey: webcrypto.CryptoKey;
  /** Hexadecimal. */
  readonly keyId: string;
}

export type Issuer = Omit<Party, 'publicKey'>;

interface Contents {
  /** Hexadecimal. @default - 16 random bytes, as a positive number */
  readonly serialNumber?: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
  readonly extensions: readonly InstanceType<X509['Extension']>[];
}

/** @param attributes in their order, such as `{ O: 'company', CN: 'server' }` */
export function nameOf(x509: X509, attributes: Readonly<Record<string, string>>): Party['name'] {
  // as a plain string, a value with # or a backslash would be read as an escape
  return new x509.Name(Object.entries(attributes).map(([type, utf8String]) => ({ [type]: [{ utf8String }] })));
}

/** Adds both key identifiers, which strict clients want. @returns PEM */
export async function signCertificate(x509: X509, subject: Party, issuer: Issuer, contents: Contents): Promise<string> {
  const certificate = await x509.X509CertificateGenerator.create({
    ...contents,
    subject: subject.name,
    issuer: issuer.name,
    publicKey: subject.publicKey,
    signingKey: issuer.key,
    signingAlgorithm: algorithm,
    extensions: [
      ...contents.extensions,
      new x509.SubjectKeyIdentifierExtension(subject.keyId),
      new x509.AuthorityKeyIdentifierExtension(issuer.keyId),
    ],
  });
  return `${certificate.toString('pem')}\n`;
}

/** PKCS #8, in PEM. */
export function privateKeyOf({ key }: Party): string {
  return KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }).toString();
}
