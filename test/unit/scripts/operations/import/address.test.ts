import { describe, expect, it } from 'vitest';
import { UserError } from '../../../../../scripts/lib/errors.js';
import { parseAddress } from '../../../../../scripts/operations/import/address.js';

function refusalOf(url: string): string {
  try {
    return `accepted: ${JSON.stringify(parseAddress(url))}`;
  } catch (error) {
    if (error instanceof UserError) return error.message;
    throw error;
  }
}

describe("the old server's URL", () => {
  it('needs only a host and a database', () => {
    const address = { host: 'old', port: 5432, user: 'postgres', database: 'shop', parameters: {} };
    expect(parseAddress('postgres://old/shop')).toEqual(address);
  });

  it('is decoded as libpq does it, in which a plus is no space', () => {
    expect(
      parseAddress('postgresql://a%40b@[::1]:6/M%C3%BC%20%2F"x?sslmode=verify-ca&sslrootcert=a+b=c%20.pem'),
    ).toEqual({
      host: '::1',
      port: 6,
      user: 'a@b',
      database: 'Mü /"x',
      parameters: { sslmode: 'verify-ca', sslrootcert: 'a+b=c .pem' },
    });
  });

  it.each([
    'postgresql://postgres:hunter2@old/shop',
    'postgresql://:hunter2@old/shop',
    'postgresql://postgres:a/b?c#hunter2@old/shop',
    'postgresql://postgres:hunter2\n@old/shop',
    'postgresql://me@company:hunter2@old/shop',
    'postgresql://old/shop?sslmode=require&password=hunter2',
    'postgresql://old/shop?sslpassword=hunter2',
    'host=old password=hunter2',
  ])('is refused with a password, which is not repeated: %j', (url) => {
    expect(refusalOf(url)).toMatch(/^the old server's URL has a password.*PGPASSWORD$/);
    expect(refusalOf(url)).not.toContain('hunter2');
  });

  it.each([
    ['', 'does not begin with postgresql://'],
    ['mysql://old/shop', 'does not begin with postgresql://'],
    ['postgresql://a:1,b:2/shop', 'names several servers'],
    ['postgresql://old', 'names no database'],
    ['postgresql:///shop', 'names no host'],
    ['postgresql://%2Ftmp/shop', 'names no host'],
    ['postgresql://old:70000/shop', 'no valid host and port'],
    ['postgresql://old:0/shop', 'no valid host and port'],
    ['postgresql://old/sh\nop', 'an unescaped character'],
    ['postgresql://old/shop#2', 'an unescaped character'],
    ['postgresql://old/100%', 'no valid escape'],
    ['postgresql://old/a%00', 'no valid escape'],
    ['postgresql://old/shop?options=-crole=x', 'the parameter "options"'],
    ['postgresql://old/shop?constructor=x', 'the parameter "constructor"'],
    ['postgresql://old/shop?sslmode=', 'the parameter "sslmode"'],
  ])('%j is refused: %s', (url, cause) => {
    expect(refusalOf(url)).toContain(cause);
  });
});
