import { describe, expect, it } from 'vitest';
import { catalogOf, decodeCatalog, encodeCatalog, readGroup } from '../../../cluster/catalog.js';
import { isRoleVolume, roleVolume } from '../../../cluster/role-credentials.js';
import { checkSettings } from '../../../cluster/settings/checks.js';
import { parseSettings } from '../../../cluster/settings/sources.js';
import { example, oddNames } from '../../support/declared-roles.js';

const check = (settings: object) => checkSettings({ ...settings }, 'code');
const extending = (...extensions: unknown[]) => ({ databases: { d: { owner: 'app', extensions } } });

describe('the settings roles and databases', () => {
  it.each([
    [{ roles: { pg_x: {} } }, 'roles "pg_x" = {} (code): PostgreSQL reserves'],
    [{ roles: { public: {} } }, 'PostgreSQL reserves'],
    [{ roles: { app: {} } }, 'the cluster manages role app'],
    [{ roles: { postgres: {} } }, 'belong to the cluster'],
    [{ roles: { pgraft_pooler: {} } }, 'belong to the cluster'],
    [{ roles: { '': {} } }, 'the name is empty'],
    [{ roles: { 'a\0': {} } }, 'has a NUL'],
    [{ roles: { ['é'.repeat(32)]: {} } }, 'has 64 bytes'],
    [{ roles: ['shop'] }, 'not a plain object of names'],
    [{ roles: { __proto__: {} } }, "['__proto__']"],
    [{ roles: { a: true } }, 'roles "a" = true (code): not an object'],
    [{ roles: { a: { superuser: true } } }, 'superuser'],
    [{ roles: { a: { readOnly: 'shop' } } }, 'not a list of names'],
    [{ roles: { a: { readOnly: ['toString'] } } }, 'roles "a" "readOnly" = "toString" (code): no such database'],
    [{ roles: { a: { memberOf: ['postgres'] } } }, 'no such role'],
    [{ roles: { a: { memberOf: ['b'] }, b: { memberOf: ['a'] } } }, 'a member of itself'],
    [{ roles: { a: { connectionLimit: -2 } } }, 'a whole number from 0'],
    [{ roles: { a: { settings: { fsync: 'off' } } } }, 'belongs to the cluster'],
    [{ roles: { a: { settings: { work_mem: null } } } }, 'not text, a number'],
    [{ roles: { a: { readWrite: ['shop'] } } }, 'roles "a" "readWrite" = "shop" (code): no such database'],
    [{ roles: { a: { loginFor: 'app' } } }, 'not another declared role'],
    [{ roles: { a: { loginFor: 'a' } } }, 'not another declared role'],
    [{ roles: { a: {}, b: { loginFor: 'a' }, c: { loginFor: 'b' } } }, 'only a login for "a"'],
    [{ roles: { a: { memberOf: ['b'] }, b: { loginFor: 'a' } } }, 'only a login for "a"'],
    [{ roles: { a: {}, b: { loginFor: 'a' } }, databases: { d: { owner: 'b' } } }, 'only a login for "a"'],
    [{ roles: { a: {}, b: { loginFor: 'a', connectionLimit: 1 } } }, 'takes that from "a"'],
    [extending(7), 'not an object; write "pg_trgm"'],
    [extending(''), 'the name is empty'],
    [extending({ schema: 's' }), 'not a name'],
    [extending({ name: 'x', version: 1.1 }), 'write it as text'],
    [extending({ name: 'x', version: '1--2' }), 'not a version'],
    [extending({ name: 'x', schema: 'pg_x' }), 'PostgreSQL reserves'],
    [extending({ name: 'x', schema: 'a$b' }), 'refuses these characters'],
    [extending('x', { name: 'x', schema: 's' }), 'listed twice'],
    [{ databases: { app: { owner: 'app' } } }, 'the cluster manages database app'],
    [{ databases: { template1: { owner: 'app' } } }, 'belong to the cluster'],
    [{ roles: { a: { inherit: 'never' } } }, 'roles "a" "inherit" = "never"'],
    [{ databases: { d: { owner: 'app', locale: 'en_US' } } }, '"locale" = "en_US" (code): not a locale for UTF-8'],
    [{ databases: { d: { owner: 'app', locale: '' } } }, 'not a locale for UTF-8'],
    [{ databases: { d: { owner: 'app', locale: 'de_DE.UTF-8' } } }, 'add locales-all to packages'],
    [{ databases: { shop: {} } }, 'databases "shop" "owner"'],
    [{ databases: { shop: { owner: 'shop' } } }, 'no such role'],
  ])('refuse %j', (settings, message) => {
    expect(() => check(settings)).toThrow(message);
  });

  it('refuse a password without repeating it', () => {
    const declare = () => check({ roles: { a: { password: 'hunter2' } } });
    expect(declare).toThrow('passwords are generated');
    expect(declare).not.toThrow('hunter2');
  });

  it('declare nothing when they are empty', () => {
    expect(catalogOf(check({ roles: {}, databases: {} }))).toBeUndefined();
  });

  it('keep odd names from a variable to the hook, in text that Terraform leaves alone', () => {
    const roles = Object.fromEntries(oddNames.map((name) => [name, { settings: { synchronous_commit: false } }]));
    const settings = parseSettings({ environment: { PGRAFT_ROLES: JSON.stringify(roles) } });
    // the standalone stack checks them again, as props
    const text = encodeCatalog(catalogOf(check(settings)) ?? expect.unreachable());
    expect(text).not.toMatch(/[$%]|[^ -~]/);
    expect(decodeCatalog(text).roles.map(({ name }) => name)).toEqual(oddNames.toSorted());
  });

  it('give the trigger of the last release while no newer field is used', () => {
    const trigger =
      '{"roles":[{"name":"a","login":true,"createDatabase":false,"replication":false,"connectionLimit":-1,"memberOf":[],"readOnly":[],"settings":[]}],' +
      '"databases":[{"name":"d","owner":"app","extensions":["x","y"]}],"drop":[]}';
    const declared = catalogOf(
      check({
        roles: { a: { readWrite: [], inherit: true, bypassRls: false, createRole: false } },
        ...extending({ name: 'y' }, 'x', 'x'),
      }),
    );
    expect(encodeCatalog(declared ?? expect.unreachable())).toBe(trigger);
    expect(decodeCatalog(trigger)).toStrictEqual(declared);
  });

  it('give the same trigger again from a stored declaration, as a rebuilt state needs it', () => {
    const roles = { a: { bypassRls: true, inherit: false } };
    const databases = { d: { locale: 'sr_RS.UTF-8@latin', owner: 'a' } };
    const text = encodeCatalog(
      catalogOf(check({ roles, databases, packages: ['locales-all'] })) ?? expect.unreachable(),
    );
    expect(decodeCatalog(text)).toMatchObject({ roles: [roles.a], databases: [databases.d] });
    expect(encodeCatalog(decodeCatalog(text))).toBe(text);
  });

  it('mean the same in any order', () => {
    const roles = Object.fromEntries(Object.entries(example.roles).reverse());
    expect(catalogOf(check({ ...example, roles }))).toEqual(catalogOf(check(example)));
  });
});

describe('names that are made from names', () => {
  it('give each database a read group of its own that PostgreSQL does not cut short', () => {
    const long = 'x'.repeat(62);
    const groups = [`${long}a`, `${long}b`, readGroup(long).slice('pgraft_read_'.length), long].map(readGroup);
    expect(new Set(groups).size).toBe(4);
    expect(groups.map((group) => group.length)).toEqual([63, 63, 63, 63]);
  });

  it('give each role a volume of its own that Docker takes', () => {
    const volumes = oddNames.map((role) => roleVolume('db', { role, database: role }));
    for (const [index, role] of oddNames.entries()) {
      expect(volumes[index]).toMatch(/^db-credentials-[\w-]+$/);
      expect(volumes.filter((volume) => isRoleVolume('db', volume, role))).toEqual([volumes[index]]);
    }
    expect(volumes.some((volume) => isRoleVolume('b', volume))).toBe(false);
    expect(isRoleVolume('db', 'db-credentials')).toBe(false);
  });
});
