/** Issues the cluster's certificate, and its CA if there is none. */
import { createPrivateKey, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import { commandName } from '../../../base/commands.mjs';
import { dayMs, firstIn } from '../../../cluster/certificates.js';
import { UserError } from '../../lib/errors.js';
import {
  algorithm,
  loadX509,
  nameOf,
  privateKeyOf,
  signCertificate,
  type Issuer,
  type Party,
  type X509,
} from '../../lib/x509.js';
import { tlsPath, type Authority, type Identity } from '../../state/tls-state.js';

export interface Order {
  /** The settings keep it short enough for a common name, which has at most 64 characters. */
  readonly prefix: string;
  /** Host names and IP addresses. */
  readonly names: readonly string[];
  /** @default - a new one */
  readonly signer?: Authority | undefined;
  /** Milliseconds since 1970. @default - the present */
  readonly now?: number;
}

const validDays = { authority: 7_305, certificate: 730 };
/** Milliseconds by which a certificate is dated back, for clients whose clocks are behind. */
const clockSkew = 3_600_000;
const organization = 'pgraft-cluster';

/** @throws UserError when `signer` cannot sign */
export async function issueCertificate(order: Order): Promise<Identity & Authority> {
  const { prefix, names, now = Date.now() } = order;
  const x509 = await loadX509();
  const { authority, authorityKey } = order.signer ?? (await newAuthority(x509, prefix, now));
  const issuer = await issuerOf(x509, { authority, authorityKey }, prefix);
  const server = await newParty(x509, { O: organization, CN: prefix });
  const certificate = await signCertificate(x509, server, issuer, {
    ...validity(now, validDays.certificate),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
      new x509.SubjectAlternativeNameExtension(names.map(alternativeName)),
    ],
  });
  // the library signs with any key
  if (!firstIn(certificate).verify(firstIn(authority).publicKey))
    throw unusableAuthority(prefix, "the CA's key does not match its certificate");
  return { authority, authorityKey, certificate, key: privateKeyOf(server) };
}

async function newAuthority(x509: X509, prefix: string, now: number): Promise<Authority> {
  // clients that trust several CAs find one by its subject, and a prefix is not unique
  const party = await newParty(x509, { O: organization, OU: randomBytes(6).toString('hex'), CN: `${prefix} CA` });
  const authority = await signCertificate(x509, party, party, {
    ...validity(now, validDays.authority),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
    ],
  });
  return { authority, authorityKey: privateKeyOf(party) };
}

async function newParty(x509: X509, name: Readonly<Record<string, string>>): Promise<Party> {
  const { privateKey, publicKey } = await webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const { keyId } = await x509.SubjectKeyIdentifierExtension.create(publicKey);
  return { name: nameOf(x509, name), key: privateKey, publicKey, keyId };
}

/**
 * Copies the name and the key identifier from the CA's certificate: clients find the CA by them, and it may be one that
 * an earlier version has made with OpenSSL.
 */
async function issuerOf(x509: X509, { authority, authorityKey }: Authority, prefix: string): Promise<Issuer> {
  const read = async <T>(part: string, reading: () => T | Promise<T>): Promise<T> => {
    try {
      return await reading();
    } catch {
      // the parsers' messages name no more than a routine or an offset
      throw unusableAuthority(prefix, `the CA's ${part} is damaged`);
    }
  };
  const { name, keyId } = await read('certificate', () => {
    const certificate = new x509.X509Certificate(firstIn(authority).raw);
    return {
      name: certificate.subjectName,
      keyId: certificate.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId,
    };
  });
  if (keyId === undefined) throw unusableAuthority(prefix, "the CA's certificate has no key identifier");
  const key = await read('key', async () => {
    // an empty passphrase keeps OpenSSL from asking for one at the terminal
    const der = createPrivateKey({ key: authorityKey, passphrase: '' }).export({ type: 'pkcs8', format: 'der' });
    return webcrypto.subtle.importKey('pkcs8', der, algorithm, false, ['sign']);
  });
  return { name, key, keyId };
}

function validity(now: number, days: number): { notBefore: Date; notAfter: Date } {
  return { notBefore: new Date(now - clockSkew), notAfter: new Date(now + days * dayMs) };
}

function alternativeName(name: string): { type: 'dns' | 'ip'; value: string } {
  if (isIP(name) === 0) return { type: 'dns', value: name };
  // the library would take ::ffff:10.0.0.1 for ::ffff:10; a URL has it in hexadecimal
  return { type: 'ip', value: isIP(name) === 4 ? name : new URL(`https://[${name}]`).hostname.slice(1, -1) };
}

function unusableAuthority(prefix: string, cause: string): UserError {
  return new UserError(
    `no certificate was issued: ${cause}; replace the CA with ${commandName('rotate-tls', '--new-ca')}. ` +
      `If no server uses TLS yet, move ${tlsPath(prefix)} away instead, and deploy again`,
  );
}
