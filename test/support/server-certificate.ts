/** Certificates for `pgraft-node tls`, made by this machine's openssl. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const algorithms = {
  ecdsa: 'ec -pkeyopt ec_paramgen_curve:P-256',
  ed25519: 'ed25519',
  weak: 'rsa:1024',
};

export interface CertificateOptions {
  /** Of the authority, which signs. @default ecdsa */
  readonly signer?: keyof typeof algorithms;
  /** Of the server. @default ecdsa */
  readonly key?: keyof typeof algorithms;
  /** @default false */
  readonly expired?: boolean;
}

/** PEM texts, under their keys in the command's input. */
export type ServerCertificate = Readonly<Record<'certificate' | 'key' | 'authority' | 'authority_key', string>>;

/** A new authority, and its certificate for 127.0.0.1. */
export function serverCertificate(options: CertificateOptions = {}): ServerCertificate {
  const { signer = 'ecdsa', key = 'ecdsa', expired = false } = options;
  const cwd = mkdtempSync(join(tmpdir(), 'pgraft-certificate-'));
  const openssl = (words: string) => execFileSync('openssl', words.split(' '), { cwd, stdio: 'pipe' });
  const read = (name: string) => readFileSync(join(cwd, name), 'utf8');
  try {
    openssl(`req -x509 -newkey ${algorithms[signer]} -nodes -subj /CN=authority -keyout ca.key -out ca.crt`);
    openssl(`req -newkey ${algorithms[key]} -nodes -subj /CN=127.0.0.1 -keyout key -out request`);
    openssl(`x509 -req -in request -CA ca.crt -CAkey ca.key -set_serial 1 -days ${expired ? 0 : 30} -out crt`);
    return { certificate: read('crt'), key: read('key'), authority: read('ca.crt'), authority_key: read('ca.key') };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

/** What `pgraft-node tls` reads. */
export function tlsLines(pem: Partial<ServerCertificate>, links = 'require', clients = 'require'): string {
  const encoded = Object.entries(pem).map(([name, text]) => `${name}=${Buffer.from(text).toString('base64')}\n`);
  return `${encoded.join('')}links=${links}\nclients=${clients}\n`;
}
