/** Issues the cluster's certificate, and its CA if there is none. OpenSSL of the servers' image does the work. */
import { randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { dayMs } from '../../../cluster/certificates.js';
import { UserError } from '../../lib/errors.js';
import type { Authority, Identity } from '../../state/tls-state.js';
import type { Engine } from '../../access/engine.js';

export interface Order {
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
const deadline = 60_000;

/**
 * Reads and prints files as lines of a name and base64. `openssl ca` is the one way to set both dates in every version.
 * Its arguments are the subject and the last day of the CA, the same of the certificate, and the first day of both.
 */
const script = `
  set -eu; umask 077
  work=$(mktemp -d); trap 'rm -r "$work"' EXIT; cd "$work"
  while read -r name text; do printf %s "$text" | base64 -d >"$name"; done
  : >index
  begin=$5
  issue() {
    name=$1 subject=$2 end=$3; shift 3
    openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$name.key"
    openssl req -config config -new -key "$name.key" -subj "$subject" -out request
    openssl ca -config config -batch -notext -in request -keyfile authority.key -extensions "$name" \\
      -startdate "$begin" -enddate "$end" -out "$name.crt" "$@" 2>log || { cat log >&2; exit 1; }
  }
  [ -e authority.key ] || issue authority "$1" "$2" -selfsign
  issue server "$3" "$4" -cert authority.crt
  for name in authority.crt authority.key server.crt server.key; do echo "$name $(base64 -w 0 "$name")"; done`;

/** P-256 with SHA-256 suits every driver, and channel binding. Strict clients want the key identifiers. */
function configuration(names: readonly string[]): string {
  return `
    [req]
    distinguished_name = subject
    [ca]
    default_ca = signing
    [signing]
    database = index
    new_certs_dir = .
    rand_serial = yes
    default_md = sha256
    policy = subject
    [subject]
    organizationName = optional
    organizationalUnitName = optional
    commonName = supplied
    [authority]
    basicConstraints = critical, CA:true, pathlen:0
    keyUsage = critical, keyCertSign, cRLSign
    subjectKeyIdentifier = hash
    [server]
    basicConstraints = critical, CA:false
    keyUsage = critical, digitalSignature
    extendedKeyUsage = serverAuth
    subjectKeyIdentifier = hash
    authorityKeyIdentifier = keyid:always
    subjectAltName = @names
    [names]
    ${names.map((name, index) => `${isIP(name) === 0 ? 'DNS' : 'IP'}.${index} = ${name}`).join('\n')}\n`;
}

/** @param image of the servers @throws UserError */
export async function issueCertificate(order: Order, image: string, engine: Engine): Promise<Identity & Authority> {
  const { prefix, names, signer, now = Date.now() } = order;
  const date = (ms: number) => new Date(now + ms).toISOString().replaceAll(/[-:T]|\.\d+/g, '');
  // clients that trust several CAs find one by its subject, and a prefix is not unique
  const subject = `/O=pgraft-cluster/OU=${randomBytes(6).toString('hex')}/CN=${prefix} CA`;
  const command = [
    ...['-c', script, 'issue', subject, date(validDays.authority * dayMs)],
    ...[`/O=pgraft-cluster/CN=${prefix}`, date(validDays.certificate * dayMs), date(-clockSkew)],
  ];
  const input = Object.entries({
    config: configuration(names),
    ...(signer && { 'authority.crt': signer.authority, 'authority.key': signer.authorityKey }),
  })
    .map(([name, text]) => `${name} ${Buffer.from(text).toString('base64')}\n`)
    .join('');
  const { ok, stdout, problem } = await engine.runContainer({ image, entrypoint: 'sh', command }, { input, deadline });
  const file = (name: string) => {
    const text = ok ? stdout.split('\n').find((line) => line.startsWith(`${name} `)) : undefined;
    if (text !== undefined) return Buffer.from(text.slice(name.length + 1), 'base64').toString();
    throw new UserError(`no certificate was issued: ${problem || `${name} is missing`}; fix that, then run this again`);
  };
  return {
    authority: file('authority.crt'),
    authorityKey: file('authority.key'),
    certificate: file('server.crt'),
    key: file('server.key'),
  };
}
