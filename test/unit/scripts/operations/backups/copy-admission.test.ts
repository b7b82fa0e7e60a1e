import { describe, expect, it } from 'vitest';
import { noRules, type AccessPolicy } from '../../../../../cluster/access.js';
import { catalogOf } from '../../../../../cluster/catalog.js';
import { checkSettings } from '../../../../../cluster/settings/checks.js';
import {
  narrowedSettings,
  policyOf,
  refusesLogin,
  type Original,
} from '../../../../../scripts/operations/backups/copy/admission.js';
import { uncheckedLogins } from '../../../../../scripts/operations/backups/copy/logins.js';
import { withJobSettings } from '../../../../../scripts/operations/backups/copy/stop-jobs.js';

const settingsOf = (given: Record<string, unknown>) => checkSettings(given, 'test');
const declaring = (given: Record<string, unknown>, more: Partial<Original> = {}): Original => ({
  catalog: catalogOf(settingsOf(given)),
  isDeclared: true,
  requiresTls: false,
  postgresSettings: {},
  ...more,
});
const [office, vpn] = [['10.1.0.0/16'], ['10.2.0.0/16']];

describe('the rules of a copy', () => {
  const ofBackup: AccessPolicy = {
    allowFrom: vpn,
    roles: [
      { name: 'deleted', allowFrom: vpn },
      { name: 'shop', allowFrom: vpn },
    ],
    clientAuthority: 'of the original',
  };

  it("are those on the original's servers, without its CAs", () => {
    const inForce = { allowFrom: office, roles: [], clientAuthority: 'of the original' };
    expect(policyOf(declaring({}, { inForce }), ofBackup)).toEqual({ allowFrom: office, roles: [] });
  });

  it('are the declared ones if no server runs, and those of the backup for a deleted role', () => {
    expect(policyOf(declaring({ roles: { shop: {} } }), ofBackup)).toEqual({
      roles: [{ name: 'deleted', allowFrom: vpn }],
    });
  });

  it('are those of the backup wherever only the settings of the command are known, and name none', () => {
    const original = declaring({ roles: { shop: {}, web: { allowFrom: office } } }, { isDeclared: false });
    const { allowFrom, roles } = policyOf(original, ofBackup);
    expect(allowFrom).toEqual(vpn);
    expect(roles).toEqual(expect.arrayContaining([...ofBackup.roles, { name: 'web', allowFrom: office }]));
  });
});

describe('the settings of a copy', () => {
  const policy: AccessPolicy = {
    allowFrom: office,
    roles: [
      { name: 'billing', clientCertificate: true },
      { name: 'shop', allowFrom: vpn },
    ],
  };

  it('are replaced where they admit more than the original', () => {
    const roles = { shop: {}, shop2: { loginFor: 'shop' }, billing: {}, web: { allowFrom: vpn }, leaver: {} };
    const original = declaring({ roles: { leaver: { login: false } } }, { requiresTls: true });
    const changes = narrowedSettings(settingsOf({ roles }), original, policy, Object.keys(roles));
    expect(changes).toEqual({
      allowFrom: office,
      roles: {
        shop: { allowFrom: vpn },
        shop2: { loginFor: 'shop' },
        billing: { clientCertificate: true },
        web: { allowFrom: office },
        leaver: { login: false },
      },
      tls: {},
      requireTls: true,
    });
    expect(() => settingsOf(changes)).not.toThrow();
  });

  it('give no login back to a declared role that the original has locked out by hand', () => {
    const roles = { web: {}, staging: {} };
    const original = declaring({ roles: { web: {} } }, { logins: [] });
    expect(narrowedSettings(settingsOf({ roles }), original, noRules, ['web'])).toEqual({
      roles: { web: { login: false }, staging: {} },
    });
  });

  it('stay where they admit no more', () => {
    const own = settingsOf({ allowFrom: ['10.1.2.0/24'], tls: true, roles: { shop: { allowFrom: ['10.2.0.1'] } } });
    expect(narrowedSettings(own, declaring({}), policy, ['shop'])).toEqual({});
    expect(narrowedSettings(settingsOf({}), declaring({}), noRules, [])).toEqual({});
  });

  it("get the original's for the schedulers that the copy loads, and keep their own", () => {
    const ofOriginal = {
      'cron.database_name': 'shop',
      'cron.timezone': 'CET',
      'pg_partman_bgw.dbname': 'shop',
      work_mem: '1GB',
    };
    const own = settingsOf({ preloadLibraries: ['pg_cron'], postgresSettings: { 'cron.timezone': 'UTC' } });
    expect(withJobSettings(own, ofOriginal)).toEqual({ 'cron.database_name': 'shop', 'cron.timezone': 'UTC' });
    expect(withJobSettings(settingsOf({}), ofOriginal)).toBeUndefined();
  });
});

it("a role loses its login if the original's server refuses it, or else its declaration does", () => {
  const declared = { roles: { shop: {}, leaver: { login: false } } };
  const refused = (original: Original) => ['shop', 'leaver', 'dropped'].filter((role) => refusesLogin(original, role));
  expect(refused(declaring(declared, { logins: ['shop'] }))).toEqual(['leaver', 'dropped']);
  expect(refused(declaring(declared))).toEqual(['leaver']);
});

it('the undeclared roles that can log in are unchecked if no server of the original answers', () => {
  const roles = ['app', 'postgres', 'shop', 'removed', 'group'].map((name) => ({
    name,
    mayLogIn: name !== 'group',
    verifier: null,
  }));
  expect(uncheckedLogins(declaring({ roles: { shop: {} } }), roles)).toEqual(['removed']);
  expect(uncheckedLogins(declaring({}, { logins: [] }), roles)).toEqual([]);
});
