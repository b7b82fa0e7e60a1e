import { BlockList } from 'node:net';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { common, covers, normalized, without } from '../../../cluster/address-ranges.js';
import { catalogOf } from '../../../cluster/catalog.js';
import { checkSettings } from '../../../cluster/settings/checks.js';

describe('sets of addresses', () => {
  it('have one form', () => {
    const given = ['FD00:0::1', '10.0.1.0/24', '10.0.0.7', '10.0.0.0/24', '64:ff9b::1.2.3.4', '::/128'];
    expect(normalized(given)).toEqual(['10.0.0.0/23', '::/128', '64:ff9b::102:304/128', 'fd00::1/128']);
    expect(without(['0.0.0.0/0', '::/0'], ['128.0.0.0/1', '::/1'])).toEqual(['0.0.0.0/1', '8000::/1']);
    expect(covers(['::/0'], ['10.0.0.1'])).toBe(false);
  });

  it.each([
    ['ipv4', 32, (last: number) => `255.255.255.${192 + last}`],
    ['ipv6', 128, (last: number) => `fd00::${last.toString(16)}`],
  ] as const)("of %s have the members that Node's own lists have", (family, bits, addressOf) => {
    const range = fc
      .tuple(fc.nat(63), fc.nat(5))
      .map(([at, size]) => `${addressOf((at >> size) << size)}/${bits - size}`);
    const membersOf = (ranges: readonly string[]) => {
      const list = new BlockList();
      for (const [first = '', length] of ranges.map((one) => one.split('/')))
        list.addSubnet(first, Number(length), family);
      return [...Array(64).keys()].filter((last) => list.check(addressOf(last), family));
    };
    fc.assert(
      fc.property(fc.array(range), fc.array(range), (one, other) => {
        const [ofOne, ofOther] = [membersOf(one), membersOf(other)];
        expect(membersOf(without(one, other))).toEqual(ofOne.filter((last) => !ofOther.includes(last)));
        expect(membersOf(common(one, other))).toEqual(ofOne.filter((last) => ofOther.includes(last)));
        expect(covers(one, other)).toBe(ofOther.every((last) => ofOne.includes(last)));
      }),
    );
  });
});

describe('the setting allowFrom', () => {
  it.each([
    [['db.example.com'], 'not an address or a CIDR range'],
    [['fe80::1%eth0'], 'not an address or a CIDR range'],
    [['10.0.0.0/'], 'not an address or a CIDR range'],
    [['010.0.0.1'], 'not an address or a CIDR range'],
    [['10.0.0.0/33'], 'the address has 32 bits'],
    [['10.1.2.3/16'], 'write 10.1.0.0/16, or 10.1.2.3 for that address alone'],
    [['::ffff:10.0.0.1'], 'write the IPv4 address itself'],
    [[], 'the list is empty'],
    [[10], 'not text'],
  ])('refuses %j, for the cluster and for a role', (allowFrom, cause) => {
    expect(() => checkSettings({ allowFrom }, 'test')).toThrow(cause);
    expect(() => checkSettings({ roles: { shop: { allowFrom } } }, 'test')).toThrow(cause);
  });

  it('is in the declaration only where it is given, and a second login has that of the first', () => {
    const declare = (settings: object) => catalogOf(checkSettings({ ...settings }, 'test'));
    expect(JSON.stringify(declare({ roles: { shop: {} } }))).not.toContain('allowFrom');
    expect(declare({ allowFrom: ['::1'] })?.allowFrom).toEqual(['::1/128']);
    const roles = { shop: { allowFrom: ['10.0.0.1'] }, shop2: { loginFor: 'shop' } };
    expect(declare({ roles })?.roles.map(({ allowFrom }) => allowFrom)).toEqual([['10.0.0.1/32'], ['10.0.0.1/32']]);
  });
});
