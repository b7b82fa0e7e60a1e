/** Certificates for servers that no deploy has made. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun } from '../support/shell.js';
import type { Rig } from './rig.js';

const day = 24 * 60 * 60_000;

/** `openssl ca` is the one command that takes dates in every version. */
const configuration = (addresses: readonly string[]) => `
[ca]
default_ca = test
[test]
database = index
new_certs_dir = .
rand_serial = yes
default_md = sha256
policy = any
[any]
commonName = supplied
[authority]
basicConstraints = critical, CA:true
keyUsage = keyCertSign
[server]
extendedKeyUsage = serverAuth
subjectAltName = ${addresses.map((address) => `IP:${address}`).join(', ')}
`;

export interface Issued {
  /** The path of the CA's certificate. */
  readonly authority: string;
  /** For `pgraft-node tls`, with TLS required of everybody. */
  readonly lines: string;
}

/** A new CA, and its certificate for all hosts. @param expired both ended yesterday */
export async function issueCertificates(rig: Rig, { expired = false } = {}): Promise<Issued> {
  const cwd = mkdtempSync(join(rig.directory, 'certificates-'));
  const openssl = async (line: string) => mustRun('openssl', line.split(' '), { cwd });
  const date = (days: number) => new Date(Date.now() + days * day).toISOString().replaceAll(/^20|[-T:]|\.\d+/g, '');
  writeFileSync(join(cwd, 'index'), '');
  writeFileSync(join(cwd, 'ca.cnf'), configuration(rig.hosts.map(({ address }) => address)));
  const issue = async (name: string, signer: string) => {
    const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
    await openssl(`req -new ${key} -subj /CN=${name} -out ${name}.csr`);
    const dates = `-startdate ${date(-2)} -enddate ${date(expired ? -1 : 365)}`;
    const files = `-keyfile authority.key -in ${name}.csr -out ${name}.crt`;
    await openssl(`ca -batch -notext -config ca.cnf -extensions ${name} ${signer} ${dates} ${files}`);
  };
  await issue('authority', '-selfsign');
  await issue('server', '-cert authority.crt');
  const pem = (file: string) => readFileSync(join(cwd, file), 'base64');
  const state = [`certificate=${pem('server.crt')}`, `key=${pem('server.key')}`, `authority=${pem('authority.crt')}`];
  return {
    authority: join(cwd, 'authority.crt'),
    lines: [...state, 'links=require', 'clients=require', ''].join('\n'),
  };
}
