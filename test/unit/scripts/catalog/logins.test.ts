import pg from 'pg';
import { describe, expect, it } from 'vitest';
import { chooseDatabase } from '../../../../scripts/catalog/find-login.js';
import { expectLogin, findPassword, newPassword, passwordOf } from '../../../../scripts/catalog/passwords.js';
import { verifierOf } from '../../../../scripts/lib/verifier.js';
import { driverUrl } from '../../../../scripts/status/driver-urls.js';
import { oddNames } from '../../../support/declared-roles.js';

describe("a role's password", () => {
  it('is new each time, and is found again only with its key and its role', () => {
    const { password, verifier } = newPassword('key', 'shop');
    expect(newPassword('key', 'shop').password).not.toBe(password);
    expect(passwordOf('key', 'shop', verifier)).toBe(password);
    expect(passwordOf('other', 'shop', verifier)).toBeUndefined();
    expect(passwordOf('key', 'other', verifier)).toBeUndefined();
  });

  it('is found by a former password of the superuser, or by itself', () => {
    const { password, verifier } = newPassword('former', 'shop');
    expect(findPassword(['present', 'former'], 'shop', verifier)).toBe(password);
    expect(findPassword(['present', password], 'shop', verifier)).toBe(password);
    expect(findPassword(['present'], 'shop', verifier)).toBeUndefined();
  });

  it('is not given for a locked role, and the refusal says why', () => {
    const logins = new Map([['shop', { mayLogIn: false, hasCertificate: false, password: undefined }]]);
    expect(() => expectLogin('shop', logins)).toThrow(/login: false .* removed from the code.*login: true/);
  });

  it('keeps the formula on which deployed roles depend', () => {
    // from Python's hmac
    const password = 'lnC0ULvqIMF4EJA2pZ2gi2dAH0irXEkuSDMh0dUoTak';
    expect(passwordOf('key', 'shop', verifierOf(password, Buffer.from('0123456789abcdef')))).toBe(password);
  });

  it.each([verifierOf('chosen'), 'md5abc', ''])('is unknown if it was not generated: %s', (verifier) => {
    expect(passwordOf('key', 'shop', verifier)).toBeUndefined();
  });
});

describe('the database of a URL', () => {
  const open = { name: 'app', mayConnect: true, isGiven: false };
  const given = (name: string) => ({ name, mayConnect: true, isGiven: true });
  const closed = { name: 'closed', mayConnect: false, isGiven: false };

  it("is the one that is asked for, or the role's namesake, or its only one", () => {
    expect(chooseDatabase('a', 'app', [open, given('a')])).toBe('app');
    expect(chooseDatabase('b', undefined, [open, given('a'), given('b')])).toBe('b');
    expect(chooseDatabase('closed', undefined, [open, closed, given('a')])).toBe('a');
  });

  it.each([
    [undefined, 'role c has 2 databases: a, b; choose one with --database'],
    [
      'closed',
      "role c may not connect to database closed; if the role only needs to connect, have the database's owner run GRANT CONNECT",
    ],
    ['typo', 'there is no database typo'],
  ])('is refused for --database %s', (wanted, message) => {
    expect(() => chooseDatabase('c', wanted, [open, closed, given('a'), given('b')])).toThrow(message);
  });
});

describe('a URL with odd names', () => {
  const target = { endpoints: [{ host: 'db', port: 1 }], session: 'read-write', password: 'p' } as const;

  it.each(oddNames)('gives node-postgres the name %s', (name) => {
    const client = new pg.Client(driverUrl('node-postgres', { ...target, role: name, database: name }));
    expect(client).toMatchObject({ user: name, database: name, password: 'p', host: 'db' });
  });

  it('has them in the forms of JDBC and Npgsql', () => {
    const odd = { ...target, role: 'a&b', database: 'c+;d' };
    expect(driverUrl('jdbc', odd)).toContain('/c%2B%3Bd?user=a%26b&password=p&');
    expect(driverUrl('npgsql', odd)).toContain('Host=db:1;Username=a&b;Password=p;Database="c+;d";');
  });
});
