import { createPrivateKey, X509Certificate } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { clientAuthority, clientIdentity, findAuthority } from '../../../../scripts/catalog/client-certificate.js';
import { findPassword, isCertificateSecret, newPassword } from '../../../../scripts/catalog/passwords.js';
import { verifierOf } from '../../../../scripts/lib/verifier.js';
import { certificateAdviceFor, drivers, driverUrl } from '../../../../scripts/status/driver-urls.js';
import { oddNames } from '../../../support/declared-roles.js';

async function issued(role: string) {
  const { password, verifier } = newPassword('key', role, true);
  const { certificate, key } = await clientIdentity(role, password);
  const authority = new X509Certificate(await clientAuthority(password, verifier));
  return { verifier, authority, certificate: new X509Certificate(certificate), key };
}

describe('a client certificate', () => {
  it.each(['shop', '#0c0161', 'a\\2cb+c=d', ...oddNames])(
    'names role %s, fits its key, and is signed by its CA',
    async (role) => {
      const { authority, certificate, key } = await issued(role);
      expect(certificate.toLegacyObject().subject.CN).toBe(role);
      expect(certificate.checkPrivateKey(createPrivateKey(key))).toBe(true);
      expect(certificate.checkIssued(authority) && certificate.verify(authority.publicKey)).toBe(true);
      expect(authority.verify(authority.publicKey)).toBe(true);
    },
  );

  it('can sign nothing, does not expire, and has a CA that does not tell the role', async () => {
    const { authority, certificate, key } = await issued('shop');
    expect([authority.ca, certificate.ca]).toEqual([true, false]);
    expect(authority.checkPrivateKey(createPrivateKey(key))).toBe(false);
    expect([authority.validTo, certificate.validTo]).toEqual(Array(2).fill('Dec 31 23:59:59 9999 GMT'));
    expect(authority.subject).not.toContain('shop');
  });

  it('is not accepted by the CA of the next one, and its CA is found by the verifier alone', async () => {
    const [former, next] = [await issued('shop'), await issued('shop')];
    expect(former.certificate.verify(next.authority.publicKey)).toBe(false);
    const both = `${former.authority.toString()}${next.authority.toString()}`;
    expect(findAuthority(both, next.verifier)).toBe(next.authority.toString());
    expect(findAuthority(former.authority.toString(), next.verifier)).toBeUndefined();
    expect(findAuthority(undefined, next.verifier)).toBeUndefined();
  });

  it('keeps the formula on which issued certificates depend', async () => {
    const { certificate, key } = await clientIdentity('shop', 'certificate.secret');
    // from Python's hmac, and OpenSSL
    expect(createPrivateKey(key).export({ format: 'jwk' }).d).toBe('DOCqDPkYoSI5vXN3yzqQmMggCRkFlJlYhDWzsKo1U70');
    expect(new X509Certificate(certificate).issuer).toBe('CN=pgraft client CA 3a31f83dddf9659eaf0fcec9ee28dc71');
  });

  it('has a secret that is found again, and that no role can choose by setting its own password', () => {
    const { password, verifier } = newPassword('key', 'shop', true);
    expect(isCertificateSecret(password)).toBe(true);
    expect(findPassword(['key'], 'shop', verifier)).toBe(password);
    const known = newPassword('key', 'shop').password;
    const forged = verifierOf(known, Buffer.from('certificate.0123456789abcdef'), 4096);
    expect(findPassword(['key', known], 'shop', forged)).toBe(known);
    expect(isCertificateSecret(known)).toBe(false);
  });

  it.each(drivers.filter((driver) => driver !== 'prisma'))('reaches %s by its URL or else by advice', (driver) => {
    const endpoints = [{ host: 'db', port: 5432 }];
    const target = { endpoints, session: 'read-write', password: undefined, authority: '/run/db/ca.crt' } as const;
    const text = driverUrl(driver, { ...target, certificateDirectory: '/run/db' });
    const naming = [text, certificateAdviceFor(driver, '/run/db') ?? ''].filter((one) =>
      /\/run\/db\/client\.crt.*\/run\/db\/client\.key/.test(one),
    );
    expect(naming).toHaveLength(1);
  });
});
