/** What the checks of an import make of the two catalogs. test/cluster/moving/checks.test.ts reads real ones. */
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { catalogOf } from '../../../../../cluster/catalog.js';
import { checkSettings } from '../../../../../cluster/settings/checks.js';
import type { Role, TextRules } from '../../../../../scripts/operations/import/checks/catalog-sql.js';
import { notesOf, refusalOf } from '../../../../../scripts/operations/import/checks/findings.js';
import { judge } from '../../../../../scripts/operations/import/checks/judge.js';
import type { OldDatabase, OldServer } from '../../../../../scripts/operations/import/checks/read-old.js';
import type { Target } from '../../../../../scripts/operations/import/checks/read-target.js';
import { unreadableFindings } from '../../../../../scripts/operations/import/checks/server.js';

const role = (name: string, more: Partial<Role> = {}): Role => ({
  ...{ name, superuser: false, login: true, inherit: true, createDatabase: false, createRole: false },
  ...{ replication: false, bypassRls: false, connectionLimit: -1, groups: [], administers: [], settings: [], ...more },
});
const libc = (collate: string, more: Partial<TextRules> = {}): TextRules => ({
  ...{ encoding: 'UTF8', provider: 'libc' as const, collate, ctype: collate, locale: null, icuRules: null, ...more },
});
const builtin = libc('C.UTF-8', { provider: 'builtin', locale: 'C.UTF-8' });
const lockTable = { perProcess: 64, processes: 100 };
const declaring = (database: object = {}) =>
  catalogOf(checkSettings({ roles: { shop: {} }, databases: { shop: { owner: 'shop', ...database } } }, 'test')) ??
  expect.unreachable();
const extension = (name: string, version = '1.0', schema = 'public') => ({ name, version, schema });
const offer = (name: string, version: string) => ({ name, version, isDefault: true, schema: null, requires: [] });

const plainOld: OldDatabase = {
  ...{ name: 'shop', instance: 'old', owner: 'shop', text: libc('C.utf8'), bytes: 1, indexBytes: 0 },
  ...{ roles: [role('shop')], named: ['shop'], extensions: [], libraries: [], librarySettings: {} },
  ...{ labelProviders: [], usesCron: false, onCron: [], collations: [], collationLocales: [], unlogged: [] },
  ...{ tables: 1, lockTable, wide: [], needsSuperuser: [], licensed: [] },
};
const plainTarget: Target = {
  ...{ version: 17, instance: 'new', text: builtin, databases: ['postgres', 'shop'], roles: [role('shop')] },
  ...{ offers: [], libraries: ['pg_stat_statements'], collations: [], roleSettings: ['search_path'] },
  ...{ librarySettings: {}, lockTable, wal: 1, database: 'shop', isEmpty: true, declared: declaring(), packages: [] },
};
const newCluster = { declared: { roles: [], databases: [] }, text: null, roles: [], databases: ['postgres'] };

interface Case {
  readonly old?: Partial<OldDatabase>;
  readonly target?: Partial<Target>;
  readonly server?: Partial<OldServer>;
  readonly asSuperuser?: boolean;
}

/** Both forms of the edit must be the same, and the settings must take it. */
function check({ old, target, server, asSuperuser = false }: Case) {
  const oldServer = { version: 17, isStandby: false, ...server };
  const findings = judge(oldServer, { ...plainOld, ...old }, { ...plainTarget, ...target }, asSuperuser);
  const [refusal, ofProps] = [false, true].map((isOwnStack) => refusalOf(findings, { isOwnStack, deploy: 'start' }));
  const pasted = (text = '') => `{${text.split('repeat the import:\n')[1] ?? ''}}`;
  const edit = JSON.parse(pasted(refusal)) as { roles?: object };
  expect(runInNewContext(`JSON.stringify(${pasted(ofProps)})`)).toBe(JSON.stringify(edit));
  checkSettings({ ...edit, roles: { shop: {}, ...edit.roles } }, 'test');
  return { refusal, edit, notes: notesOf(findings, { isOwnStack: false, deploy: 'start' }) };
}

it('finds nothing in a database that fits', () => {
  expect(check({})).toEqual({ refusal: undefined, edit: {}, notes: [] });
});

it('gives a new cluster its whole declaration in one message', () => {
  const old = {
    ...{ text: libc('de_DE.utf8'), usesCron: true, librarySettings: { 'cron.timezone': 'Europe/Berlin' } },
    extensions: [extension('vector'), extension('pg_partman', '5.1', 'partman')],
  };
  expect(check({ old, target: newCluster, server: { version: 18 } }).edit).toEqual({
    postgresVersion: 18,
    roles: { shop: {} },
    databases: {
      shop: { owner: 'shop', locale: 'de_DE.UTF-8', extensions: [{ name: 'pg_partman', schema: 'partman' }] },
    },
    packages: ['locales-all', 'postgresql-18-pgvector', 'postgresql-18-partman', 'postgresql-18-cron'],
    preloadLibraries: ['pg_stat_statements', 'pg_cron'],
    postgresSettings: {
      'cron.database_name': 'shop',
      'cron.use_background_workers': 'on',
      'cron.timezone': 'Europe/Berlin',
    },
  });
});

it.each([13, 19])('does not read a server with PostgreSQL %d', (version) => {
  expect(unreadableFindings({ version, isStandby: false })[0]?.text).toContain(`has PostgreSQL ${version}`);
});

const timescale = { libraries: ['timescaledb'], offers: [offer('timescaledb', '2.19.3')] };
const partman = { 'pg_partman_bgw.dbname': 'other, shop' };

it.each<[string, Case]>([
  ['is a standby', { server: { isStandby: true } }],
  ['leads to database shop of this cluster', { old: { instance: 'new' } }],
  ['database app cannot be declared', { target: { database: 'app' } }],
  ['is declared, but does not exist', { target: { text: null } }],
  ['add --as-superuser', { old: { needsSuperuser: ['function f()'] } }],
  ['no longer has the extension adminpack', { old: { extensions: [extension('adminpack')] } }],
  ['its .deb file', { old: { extensions: [extension('rare')] } }],
  [
    '0.8.0, which is older',
    { old: { extensions: [extension('vector', '0.10.0')] }, target: { offers: [offer('vector', '0.8.0')] } },
  ],
  ['update it to 2.19.3', { old: { extensions: [extension('timescaledb', '2.9.0')] }, target: timescale }],
  ['Apache edition lacks', { old: { licensed: ['compression'] } }],
  ['security labels of anon', { old: { labelProviders: ['anon'] } }],
  ['view jobs cannot be loaded', { old: { onCron: ['view jobs'] } }],
  ['"pg_partman_bgw.role": "shop"', { old: { librarySettings: partman } }],
  ['lacks the collations "de_DE"', { old: { collations: ['de_DE'] } }],
  ['"packages": ["locales-all"]', { old: { collationLocales: ['de_DE.utf8'] } }],
  ['set its max_locks_per_transaction to 400', { old: { tables: 20_000 } }],
  ['"max_locks_per_transaction": 200', { old: { wide: [{ object: '0 1', description: 'view', locks: 10_000 }] } }],
  ...[{ schema: 'ext' }, { version: '1.4' }].map((declared): [string, Case] => [
    'the extension citext is declared',
    {
      old: { extensions: [extension('citext', '1.6')] },
      target: {
        offers: [offer('citext', '1.6')],
        declared: declaring({ extensions: [{ name: 'citext', ...declared }] }),
      },
    },
  ]),
])('refuses with "%s"', (words, given) => {
  expect(check(given).refusal).toContain(words);
});

it.each<[string, Case]>([
  ["the superuser's objects with --as-superuser", { old: { needsSuperuser: ['function f()'] }, asSuperuser: true }],
  [
    'an older extension',
    { old: { extensions: [extension('vector', '0.5.1')] }, target: { offers: [offer('vector', '0.8.0')] } },
  ],
  ['another database of the same cluster', { old: { instance: 'new', name: 'shop_old' } }],
  ['another encoding', { old: { text: libc('C', { encoding: 'SQL_ASCII' }) }, target: { text: libc('C') } }],
  ['a few more tables than locks', { old: { tables: 7000 } }],
  [
    "a worker that maintains the cluster's database",
    { old: { librarySettings: partman }, target: { librarySettings: partman } },
  ],
])('accepts %s', (_, given) => {
  expect(check(given).refusal).toBeUndefined();
});

describe('another locale', () => {
  it.each([
    ['en_US.utf8', 'en_US.UTF-8'],
    ['POSIX', 'C'],
    ['de_DE@euro', 'de_DE.UTF-8'],
    ['sr_RS.utf8@latin', 'sr_RS.UTF-8@latin'],
  ])('%s is declared as %s', (name, locale) => {
    const { refusal, edit } = check({ old: { text: libc(name) } });
    expect(edit).toMatchObject({ databases: { shop: { owner: 'shop', locale } } });
    expect(refusal).toContain('drop database "shop"');
  });

  it('never has a database dropped that is not empty', () => {
    expect(JSON.stringify(check({ old: { text: libc('en_US.utf8') }, target: { isEmpty: false } }))).not.toContain(
      'drop',
    );
  });

  it.each([libc('en_US.utf8'), libc('C', { provider: 'icu', locale: 'de' }), libc('English_United States.1252')])(
    'is accepted only with a declared one: %o',
    (text) => {
      expect(check({ old: { text } }).refusal).toContain('would sort');
      const { refusal, notes } = check({ old: { text }, target: { declared: declaring({ locale: 'C.UTF-8' }) } });
      expect([refusal, notes]).toEqual([undefined, [expect.stringContaining('would sort')]]);
    },
  );
});

describe('roles', () => {
  it.each(['__proto__', "o'neil \\", 'Zoë "x"', 'two\nlines\u001b[2J\u202e'])('keeps the name %j as text', (name) => {
    const { refusal, edit } = check({ old: { roles: [role('shop'), role(name)], named: ['shop', name] } });
    expect(Object.keys(edit.roles ?? {})).toEqual([name]);
    expect(refusal).not.toMatch(/[^\P{Cc}\n]|\u202e/u);
  });

  it('leaves out the settings that are secret, unknown or reserved', () => {
    const settings = ['search_path=a, b', 'pgrst.jwt_secret=hush', 'force_parallel_mode=on', 'pgraft.node_id=1'];
    const { refusal, edit } = check({ old: { roles: [role('api', { settings })], named: ['api'] } });
    expect(edit).toEqual({ roles: { api: { settings: { search_path: 'a, b' } } } });
    expect(refusal).toContain('does not keep its setting pgrst.jwt_secret, its setting force_parallel_mode');
    expect(refusal).not.toContain('hush');
  });

  it('only notes a member of the owner, and what a declared role lacks', () => {
    const roles = [role('shop', { createRole: true }), role('migrator', { groups: [{ name: 'shop', inherit: true }] })];
    const { refusal, notes } = check({ old: { roles } });
    expect(refusal).toBeUndefined();
    expect(notes).toEqual([
      expect.stringContaining('{"roles":{"migrator":{"memberOf":["shop"]}}}'),
      expect.stringContaining('{"roles":{"shop":{"createRole":true}}}'),
    ]);
  });

  it('names an owner after a database that belonged to postgres', () => {
    const old = { owner: 'postgres', roles: [role('postgres', { superuser: true })], named: [] };
    expect(check({ old, target: newCluster }).edit).toEqual({
      roles: { shop: {} },
      databases: { shop: { owner: 'shop' } },
    });
  });
});
