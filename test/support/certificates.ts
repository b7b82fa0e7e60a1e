/** Certificates for tests: those of the product's own issuing, and those of a user's CA. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Identity } from '../../scripts/state/tls-state.js';
import { issueCertificate, type Order } from '../../scripts/operations/tls/issue.js';

export async function issued(order: Partial<Order> = {}): ReturnType<typeof issueCertificate> {
  return issueCertificate({ prefix: 'pgraft', names: ['localhost', '127.0.0.1'], ...order });
}

export interface CertificateFiles {
  readonly certificate: string;
  readonly key: string;
  readonly ca: string;
}

/** @returns the setting `tls` for them */
export function writeIdentity(directory: string, { certificate, key, authority }: Identity): CertificateFiles {
  const write = (name: string, text: string) => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  return { certificate: write('own.crt', certificate), key: write('own.key', key), ca: write('own-ca.crt', authority) };
}

/**
 * A root, an intermediate CA and a server's certificate, as a company has them. `certificate` has the last two, and
 * leaf.crt beside it only the last.
 *
 * @param names each as `DNS:name` or `IP:address`
 * @param algorithm of the intermediate CA's key
 */
export function companyCertificate(
  directory: string,
  names: readonly string[],
  algorithm = 'rsa:2048',
): CertificateFiles {
  const script = `
    make() { name=$1; shift; openssl req -x509 -nodes -days 90 -subj "/CN=$name" -keyout "$name.key" -out "$name.crt" "$@"; }
    make root -newkey rsa:2048 -addext keyUsage=keyCertSign
    make intermediate -newkey "$2" -CA root.crt -CAkey root.key -addext keyUsage=keyCertSign
    make leaf -newkey rsa:2048 -CA intermediate.crt -CAkey intermediate.key -addext basicConstraints=CA:false -addext "subjectAltName=$1"
    cat leaf.crt intermediate.crt >chain.crt`;
  execFileSync('sh', ['-ec', script, 'sh', names.join(','), algorithm], { cwd: directory, stdio: 'pipe' });
  return {
    certificate: join(directory, 'chain.crt'),
    key: join(directory, 'leaf.key'),
    ca: join(directory, 'root.crt'),
  };
}
