import { execFileSync } from 'node:child_process';
import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect, createServer } from 'node:tls';
import { beforeEach, describe, expect, it } from 'vitest';
import { dayMs, firstIn, namesMissing, namesOf, validityOf } from '../../../../../cluster/certificates.js';
import { prefixMistake } from '../../../../../cluster/settings/types.js';
import { UserError } from '../../../../../scripts/lib/errors.js';
import { tlsPath, type Authority, type Identity } from '../../../../../scripts/state/tls-state.js';
import { issued, writeIdentity } from '../../../../support/certificates.js';
import { newHome } from './world.js';

const names = ['db_1.example.com', '*.pool.example.com', '127.0.0.1', '::1', '2001:db8::7', '::ffff:10.0.0.2'];
let home: string;

beforeEach(() => {
  home = newHome();
});

function openssl(words: string, input?: string): string {
  return execFileSync('openssl', words.split(' '), { cwd: home, input, encoding: 'utf8', stdio: 'pipe' });
}

/**
 * What the releases up to 0.2.0 issued for `names`, with their commands and their configuration.
 *
 * @param mask the string types of the subjects
 * @param keyId of the CA
 */
function ofRelease({ mask = 'utf8only', keyId = 'hash' } = {}): Identity & Authority {
  const configuration = `
    [req]
    distinguished_name = subject
    string_mask = ${mask}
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
    subjectKeyIdentifier = ${keyId}
    [server]
    basicConstraints = critical, CA:false
    keyUsage = critical, digitalSignature
    extendedKeyUsage = serverAuth
    subjectKeyIdentifier = hash
    authorityKeyIdentifier = keyid:always
    subjectAltName = ${names.map((name) => `${name.endsWith('.com') ? 'DNS' : 'IP'}:${name}`).join()}\n`;
  const script = `
    : >index
    issue() {
      name=$1 subject=$2; shift 2
      openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$name.key"
      openssl req -config config -new -key "$name.key" -subj "$subject" -out request
      openssl ca -config config -batch -notext -in request -keyfile authority.key -extensions "$name" \\
        -startdate 20200101000000Z -enddate 20991231000000Z -out "$name.crt" "$@"
    }
    issue authority '/O=pgraft-cluster/OU=0123456789ab/CN=pgraft CA' -selfsign
    issue server /O=pgraft-cluster/CN=pgraft -cert authority.crt`;
  writeFileSync(join(home, 'config'), configuration);
  execFileSync('sh', ['-ec', script], { cwd: home, stdio: 'pipe' });
  const read = (name: string) => readFileSync(join(home, name), 'utf8');
  return {
    ...{ authority: read('authority.crt'), authorityKey: read('authority.key') },
    ...{ certificate: read('server.crt'), key: read('server.key') },
  };
}

/** A name as its encoded values, with their string types. */
function nameIn(pem: string, which: 'subject' | 'issuer'): string {
  return openssl(`x509 -noout -${which} -nameopt RFC2253,dump_all,dump_der`, pem).slice(which.length);
}

function keyIdIn(pem: string, whose: 'subject' | 'authority'): string | undefined {
  return /(\w\w:)+\w\w/.exec(openssl(`x509 -noout -ext ${whose}KeyIdentifier`, pem))?.[0];
}

/** All but the dates and what is random, sorted because the order of extensions means nothing. */
function kindOf(pem: string): string[] {
  return openssl('x509 -noout -text -certopt no_serial,no_validity,no_sigdump -nameopt show_type', pem)
    .replaceAll(/(?<=OU=\w+:)[0-9a-f]{12}\b/g, '')
    .replaceAll(/^ +(\w\w:)+(\w\w)?\n/gm, '')
    .split(/\n(?= {12}X509v3|$)/)
    .sort();
}

async function expectAccepted(identity: Identity): Promise<void> {
  writeIdentity(home, identity);
  const verify = (check: string) =>
    openssl(`verify -x509_strict -check_ss_sig -auth_level 2 -purpose sslserver ${check} -CAfile own-ca.crt own.crt`);
  for (const check of ['hostname db_1.example.com', 'hostname a.pool.example.com', 'ip 127.0.0.1', 'ip ::1'])
    expect(verify(`-verify_${check}`)).toBe('own.crt: OK\n');
  expect(() => verify('-verify_hostname other.example.com')).toThrow('hostname mismatch');
  expect(() => verify('-verify_ip 127.0.0.2')).toThrow('IP address mismatch');
  await shakeHands(identity);
}

async function shakeHands({ certificate, key, authority }: Identity): Promise<void> {
  const server = createServer({ cert: certificate, key }, (socket) => socket.end()).listen(0, '127.0.0.1');
  try {
    await once(server, 'listening');
    const client = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, ca: authority });
    await once(client.resume(), 'close');
    expect(client.authorized).toBe(true);
  } finally {
    server.close();
  }
}

describe('an issued certificate', () => {
  it("passes OpenSSL's strict check and a handshake, which it fails under another CA", async () => {
    const identity = await issued({ names });
    await expectAccepted(identity);
    await expect(shakeHands({ ...identity, authority: (await issued()).authority })).rejects.toThrow('verify');
  });

  it('is of the same kind as that of a release, and so is its CA but for an authority key identifier', async () => {
    const [former, present] = [ofRelease(), await issued({ names })];
    expect(kindOf(present.certificate)).toEqual(kindOf(former.certificate));
    const ofAuthority = kindOf(present.authority).filter((part) => !part.includes('Authority Key Identifier'));
    expect(ofAuthority).toEqual(kindOf(former.authority));
  });

  it('is written as OpenSSL writes it, with keys in PKCS #8', async () => {
    const { authority, authorityKey, certificate, key } = await issued();
    for (const pem of [authority, certificate]) expect(openssl('x509', pem)).toBe(pem);
    for (const pem of [authorityKey, key]) expect(openssl('pkcs8 -topk8 -nocrypt', pem)).toBe(pem);
  });

  it('has each form of an address, also when it is renewed from its own names', async () => {
    const first = firstIn((await issued({ names })).certificate);
    const second = firstIn((await issued({ names: namesOf(first) })).certificate);
    expect(namesMissing(first, [...names, 'other', '::ffff:10'])).toEqual(['other', '::ffff:10']);
    expect(second.subjectAltName).toBe(first.subjectAltName);
  });

  it.each([2027, 2040, 2049, 2051])('of %d begins before now and lasts two years, its CA twenty', async (year) => {
    const now = Date.UTC(year, 5, 1);
    const { certificate, authority } = await issued({ now: now + 789 });
    expect(validityOf(firstIn(certificate))).toEqual({ from: now - 3_600_000, to: now + 730 * dayMs });
    expect(validityOf(firstIn(authority))).toEqual({ from: now - 3_600_000, to: Date.UTC(year + 20, 5, 1) });
  });

  it('has a positive random serial number', async () => {
    const signer = await issued();
    const all = await Promise.all(Array.from({ length: 16 }, async () => issued({ signer })));
    const serials = [signer.authority, ...all.map((one) => one.certificate)].map((pem) => firstIn(pem).serialNumber);
    expect(serials.filter((serial) => !/^[0-9A-F]{20,40}$/.test(serial))).toEqual([]);
    expect(new Set(serials).size).toBe(17);
  });

  it('has common names within the 64 characters of X.509, with the longest prefix that the settings accept', async () => {
    let prefix = 'p'.repeat(100);
    while (prefixMistake(prefix) !== undefined) prefix = prefix.slice(1);
    const identity = await issued({ names, prefix });
    for (const pem of [identity.authority, identity.certificate])
      expect(firstIn(pem).subject).toMatch(/\nCN=p.{0,63}$/);
    await expectAccepted(identity);
  });
});

describe('a CA that OpenSSL has made', () => {
  it.each([
    ['as in a release', {}],
    ['with other string types and another kind of key identifier', { mask: 'default', keyId: '00:01:02:03' }],
  ])('%s goes on signing under its own name and key identifier', async (_, options) => {
    const { authority, authorityKey } = ofRelease(options);
    // a restored cluster keeps the CA under another prefix
    const identity = await issued({ prefix: 'copy', names, signer: { authority, authorityKey } });
    expect(identity).toMatchObject({ authority, authorityKey });
    expect(nameIn(identity.certificate, 'issuer')).toBe(nameIn(authority, 'subject'));
    expect(keyIdIn(identity.certificate, 'authority')).toBe(keyIdIn(authority, 'subject') ?? 'some identifier');
    await expectAccepted(identity);
  });
});

describe('a CA that cannot sign', () => {
  const pkcs8 = { type: 'pkcs8', format: 'pem' } as const;
  const newKey = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve }).privateKey.export(pkcs8).toString();

  /** The public half stays that of the certificate, so comparing the two would not find it. */
  function withFlippedBit(pem: string): string {
    const key = createPrivateKey(pem);
    const der = key.export({ type: 'pkcs8', format: 'der' });
    const at = der.indexOf(Buffer.from(key.export({ format: 'jwk' }).d ?? '', 'base64url')) + 31;
    der.writeUInt8(der.readUInt8(at) ^ 1, at);
    return createPrivateKey({ key: der, type: 'pkcs8', format: 'der' }).export(pkcs8).toString();
  }

  const locked = (pem: string) => openssl('pkcs8 -topk8 -passout pass:secret', pem);

  it.each<[string, keyof Authority, (pem: string) => string, string]>([
    ["another's key", 'authorityKey', () => newKey('P-256'), 'key does not match its certificate'],
    ['a key of another curve', 'authorityKey', () => newKey('P-384'), 'key is damaged'],
    ['half a key', 'authorityKey', (pem) => pem.slice(0, 120), 'key is damaged'],
    ['an encrypted key', 'authorityKey', locked, 'key is damaged'],
    // some versions of Node.js check a key when they import it
    ['a flipped bit in its key', 'authorityKey', withFlippedBit, 'key (is damaged|does not match its certificate)'],
    ['half a certificate', 'authority', (pem) => pem.slice(0, 300), 'certificate is damaged'],
  ])('is refused with the cause and the fix: %s', async (_, part, damage, cause) => {
    const signer = await issued();
    const refusal = issued({ signer: { ...signer, [part]: damage(signer[part]) } });
    await expect(refusal).rejects.toThrow(UserError);
    await expect(refusal).rejects.toThrow(new RegExp(`^no certificate was issued: the CA's ${cause}; .*--new-ca`));
    await expect(refusal).rejects.toThrow(`move ${tlsPath('pgraft')} away`);
  });
});
