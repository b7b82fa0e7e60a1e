import { describe, expect, it } from 'vitest';
import { catalogOf, catalogTriggers, encodeCatalog } from '../../../../cluster/catalog.js';
import type { CatalogSettings } from '../../../../cluster/settings/catalog.js';
import { changesOf, obstaclesOf } from '../../../../scripts/catalog/changes.js';
import {
  nothingExists,
  type Existing,
  type ExistingDatabase,
  type ExistingRole,
} from '../../../../scripts/catalog/existing.js';
import type { Jobs } from '../../../../scripts/catalog/jobs.js';
import type { Client } from '../../../../scripts/catalog/open-sessions.js';
import { plannedCatalog, reviewCatalog } from '../../../../scripts/plan/catalog.js';
import { asDeployed as fromState } from '../../../../scripts/plan/deployed-catalog.js';
import { reviewText } from '../../../../scripts/plan/markdown.js';
import { worldAfter, worldOf } from '../../../../scripts/plan/rights.js';
import { reviewOfCatalogs } from './reviewed-catalog.js';
import { deployed, plannedFrom } from './worlds.js';

const example = {
  roles: { shop: {}, analyst: { readOnly: ['shop'] } },
  databases: { shop: { owner: 'shop', extensions: ['pg_trgm'] } },
};
const withoutShop = { roles: { shop: {}, analyst: {} } };
const withAnalyst = (more: object) => ({
  ...example,
  roles: { shop: {}, analyst: { ...example.roles.analyst, ...more } },
});

/** The example as deployed, but for what is given. */
function inForce(analyst: Partial<ExistingRole> = {}, shop: Partial<ExistingDatabase> | null = {}): Existing {
  const role = (name: string, more: Partial<ExistingRole> = {}): [string, ExistingRole] => [
    name,
    {
      ...{ name, login: true, createDatabase: false, replication: false, connectionLimit: -1, inherit: true },
      ...{ superuser: false, createRole: false, bypassRls: false, hasPassword: true, memberships: [], settings: [] },
      ...more,
    },
  ];
  const memberships = [{ group: 'pgraft_read_shop', grantor: 'postgres', options: ['inherit'] }] as const;
  const connecting = ['pgraft_connect', 'pgraft_read_shop'];
  const database = {
    ...{ name: 'shop', owner: 'shop', allowsConnections: true, isInvalid: false, isBusy: false },
    ...{ publicRights: [], connecting, ...shop },
  };
  const contents = {
    ...{ unreadable: { number: 0, first: [] }, owners: [], covered: ['shop', 'postgres'] },
    ...{ unwritable: { number: 0, first: [] }, coveredForWrites: [], privateDefiners: [] },
  };
  const trgm = {
    name: 'pg_trgm',
    schema: 'public',
    version: '1.6',
    reachable: ['1.6'],
    refusedMoves: [],
    isShared: true,
  };
  return {
    ...nothingExists,
    extensions: new Map(shop === null ? [] : [['shop', [trgm]]]),
    roles: new Map([
      role('shop'),
      role('analyst', { memberships, ...analyst }),
      ...connecting.map((name) => role(name)),
    ]),
    databases: new Map(shop === null ? [] : [['shop', database]]),
    contents: new Map(shop === null ? [] : [['shop', contents]]),
    available: ['pg_trgm'],
  };
}

/** The roles and the databases' owners after a first deploy. */
function asDeployed(settings: CatalogSettings): Existing {
  const declared = catalogOf(settings);
  const world = worldAfter(worldOf(nothingExists), declared ? changesOf(declared, nothingExists) : []);
  const { roles, databases } = inForce();
  const [role, database] = [roles.get('shop'), databases.get('shop')];
  if (role === undefined || database === undefined) throw new Error('the example has no shop');
  return {
    ...nothingExists,
    roles: new Map([...world.roles].map(([name, one]) => [name, { ...role, login: false, ...one, name }])),
    databases: new Map([...world.owners].map(([name, owner]) => [name, { ...database, name, owner }])),
  };
}

function reviewed(from: CatalogSettings, to: CatalogSettings, existing: Existing | undefined, isProtected = false) {
  const after = catalogOf(to);
  const obstacles = existing === undefined || after === undefined ? [] : obstaclesOf(after, existing, isProtected);
  return reviewOfCatalogs(catalogOf(from), after, { existing, obstacles, jobs: existing && { found: [], unread: [] } });
}

describe('the review of roles and databases', () => {
  it('names what is created, and who may read it', () => {
    const result = reviewed({}, example, nothingExists);
    expect(result).toMatchObject({ level: 'safe', outcome: 'succeeds' });
    expect(result.verdict).toMatch(/^creates database shop, creates role analyst, .*; all data is kept/);
    expect(reviewText(result)).toContain('\n- analyst may read shop\n');
  });

  it('is careful about a change between password and certificate, and about the first certificate', () => {
    const certified = withAnalyst({ clientCertificate: true });
    const there = reviewed(example, certified, inForce());
    expect(there.level).toBe('careful');
    expect(reviewText(there)).toMatch(/its password stops working[^]*begin to ask every client/);
    expect(reviewed(certified, certified, inForce({ hasCertificate: true })).level).toBe('none');
    const back = reviewed(certified, example, inForce({ hasCertificate: true }));
    expect(back.level).toBe('careful');
    expect(reviewText(back)).toContain('its client certificate stops working');
    expect(reviewed({}, certified, nothingExists).level).toBe('safe');
  });

  it('has nothing to say of what is in force', () => {
    expect(reviewed(example, example, inForce())).toMatchObject({ level: 'none', catalog: [], remarks: [] });
  });

  it('names the removal of a password that an earlier version has left to a locked role', () => {
    const [locked, existing] = [withAnalyst({ login: false }), inForce({ login: false })];
    expect(reviewed(locked, locked, existing).remarks).toEqual([
      'Unlike this plan, npm start also removes the password of role analyst for good.',
    ]);
    expect(reviewed(locked, { ...locked, roles: { ...locked.roles, other: {} } }, existing).cares).toEqual([
      'Rights or guarantees change: removes the password of role analyst for good.',
    ]);
  });

  it('says that deleted lines keep the data, and lock the roles out', () => {
    const result = reviewed(example, {}, inForce());
    expect(result).toMatchObject({ level: 'careful', dangers: [] });
    expect(result.verdict).toMatch(/^locks out role analyst, locks out role shop/);
    expect(result.cares).toEqual([expect.stringContaining('takes away the login of roles analyst and shop')]);
    expect(result.remarks).toEqual([expect.stringContaining('the data of shop stays')]);
  });

  describe('of a removed role', () => {
    const [before, after] = [example, { ...example, roles: { shop: {} } }].map(catalogOf);
    const client = { role: 'analyst', database: 'shop', isReplication: false, address: null };
    const reviewedWith = (clients: Client[], found: Jobs['found'], existing = inForce()) =>
      reviewOfCatalogs(before, after, {
        ...{ existing, obstacles: [], jobs: { found, unread: [] } },
        sessions: { clients, problems: [], tasks: [] },
      });

    it('is Careful while only other roles are in use', () => {
      expect(reviewedWith([{ ...client, role: 'shop', database: 'postgres' }], [])).toMatchObject({
        level: 'careful',
        cares: [expect.stringMatching(/^The deploy takes away the login of role analyst, .* undoes that\.$/)],
      });
    });

    it.each([
      [[client], [], 'ends 1 session of analyst in shop'],
      [[{ ...client, isPooled: true }], [], 'ends 1 pool client of analyst in shop'],
      [[], [{ role: 'analyst', words: 'subscription feed in shop' }], 'stops subscription feed in shop'],
    ])('is Dangerous with the clients %j and the jobs %j', (clients, jobs, words) => {
      expect(reviewedWith(clients, jobs)).toMatchObject({
        level: 'dangerous',
        dangers: [`The code no longer declares role analyst, which is still in use: the deploy ${words}.`],
      });
    });

    it('is Safe if the role had no login, or was renamed by hand', () => {
      expect(reviewedWith([], [], inForce({ login: false })).level).toBe('safe');
      const roles = new Map([...inForce().roles].filter(([name]) => name !== 'analyst'));
      expect(reviewedWith([], [], { ...inForce(), roles }).level).toBe('safe');
    });

    it('says from the state alone that it does not know who uses the role', () => {
      expect(reviewOfCatalogs(before, after, { existing: undefined, obstacles: [] })).toMatchObject({
        level: 'careful',
        cares: [expect.stringContaining('Open sessions, jobs and subscriptions were not read')],
      });
    });
  });

  it('names the rights on partitions that a role loses', () => {
    const existing = inForce();
    const openPartitions = { number: 1, first: [{ schema: 'public', relation: 'invoice_2026' }] };
    const contents = new Map([...existing.contents].map(([name, all]) => [name, { ...all, openPartitions }]));
    const loss =
      'closes the partitions of tables with row security in shop (public.invoice_2026), where it takes SELECT from analyst';
    const edited = { ...example, roles: { ...example.roles, other: {} } };
    expect(reviewed(example, edited, { ...existing, contents })).toMatchObject({
      level: 'careful',
      cares: [`Rights or guarantees change: ${loss}.`],
    });
    expect(reviewed(example, example, { ...existing, contents }).remarks).toEqual([
      `Unlike this plan, npm start also ${loss}.`,
    ]);
  });

  it('says from the state alone that the first deploy after 0.4.0 closes partitions', () => {
    const declared = catalogOf(example) ?? expect.unreachable();
    const [before, after] = [{ declared: encodeCatalog(declared) }, catalogTriggers(declared)].map((triggers) => ({
      triggers_replace: triggers,
    }));
    const address = 'terraform_data.catalog';
    const hook = { address, action: 'replace', before, after, unknown: {}, reason: undefined } as const;
    const planned = plannedCatalog({ resources: new Map([[address, hook]]) }) ?? expect.unreachable();
    expect(reviewCatalog(planned, { existing: undefined, obstacles: [], repair: '' }).warnings).toEqual([
      expect.stringMatching(/^If a table of shop has row security, .* lose their rights on its partitions/),
    ]);
  });

  it.each([
    [{ readOnly: [] }, 'analyst may no longer read shop'],
    [{ login: false }, 'NOLOGIN'],
    [{ connectionLimit: 5 }, 'CONNECTION LIMIT 5'],
    [{ replication: true }, 'may copy all data'],
    [{ createRole: true }, 'Rights over the whole cluster: analyst has CREATEROLE'],
    [{ bypassRls: true }, 'Rights over the whole cluster: analyst has BYPASSRLS'],
    [{ inherit: false }, 'NOINHERIT'],
    [{ memberOf: ['pg_execute_server_program'] }, 'member of pg_execute_server_program'],
    [{ memberOf: ['pg_write_all_data'] }, 'member of pg_write_all_data'],
    [{ settings: { synchronous_commit: 'off' } }, 'a failover can lose the commits of analyst'],
  ])('is Careful about %j', (edit, words) => {
    expect(reviewed(example, withAnalyst(edit), inForce())).toMatchObject({
      level: 'careful',
      cares: [expect.stringContaining(words)],
    });
  });

  it('is Careful about a setting that an adopted role loses, but not about a deleted one', () => {
    const existing = inForce({ settings: ['search_path=sales'] });
    expect(reviewed({ ...example, roles: { shop: {} } }, example, existing)).toMatchObject({
      level: 'careful',
      cares: [expect.stringContaining('resets search_path for role analyst')],
    });
    expect(reviewed(withAnalyst({ settings: { search_path: 'sales' } }), example, existing).level).toBe('safe');
  });

  it('names a membership that was made to inherit by hand', () => {
    const settings = withAnalyst({ inherit: false, memberOf: ['pg_monitor'] });
    const memberships = [
      { group: 'pgraft_read_shop', grantor: 'postgres', options: ['inherit'] },
      { group: 'pg_monitor', grantor: 'postgres', options: ['inherit', 'set'] },
    ] as const;
    expect(reviewed(settings, settings, inForce({ inherit: false, memberships })).remarks).toEqual([
      expect.stringContaining('Changed by hand: role analyst inherits the rights of pg_monitor.'),
    ]);
  });

  it('refuses another locale from the state alone, but only if the deployed one was declared', () => {
    const withLocale = (locale?: string) =>
      catalogOf({ databases: { shop: { owner: 'app', locale } } }) ?? expect.unreachable();
    const obstacles = (from?: string, to?: string) => obstaclesOf(withLocale(to), fromState(withLocale(from)));
    expect(obstacles('C', 'en_US.UTF-8')).toEqual([expect.stringContaining('locale en_US.UTF-8, but has C,')]);
    expect([...obstacles(undefined, 'C'), ...obstacles('C', undefined), ...obstacles('C', 'C')]).toEqual([]);
  });

  it('keeps its size with 200 roles', () => {
    const roles = Object.fromEntries(Array.from({ length: 200 }, (_, n) => [`role${n}`, { replication: true }]));
    const result = reviewed({}, { roles }, nothingExists);
    expect(result.catalog).toHaveLength(400);
    expect(reviewText(result).length).toBeLessThan(10_000);
  });
});

describe.each(['read', 'not read'])('the rights of a role, if the cluster is %s', (how) => {
  const ops = { login: false, memberOf: ['pg_execute_server_program'] };
  const caresOf = (from: CatalogSettings, to: CatalogSettings) =>
    reviewed(from, to, how === 'read' ? asDeployed(from) : undefined).cares.join('\n');

  it.each([
    [{ ops }, { intern: { memberOf: ['ops'] } }, 'intern becomes a member of pg_execute_server_program through ops'],
    [{ cdc: { replication: true } }, { helper: { memberOf: ['cdc'] } }, 'helper may use REPLICATION as cdc'],
    [{ ops: {}, team: { memberOf: ['ops'] }, intern: { memberOf: ['team'] } }, { ops }, /intern [^,]* through team/],
    [{ ops }, { ops: { ...ops, login: true } }, 'ops, which can log in again, becomes a member of pg_execute'],
    [{ cdc: { replication: true, connectionLimit: 0 } }, { cdc: { replication: true } }, 'cdc, which can log in'],
    [{}, { cdc: { replication: true } }, /cdc may copy all data of the cluster, .* logical connection\.$/m],
    [{ all: { bypassRls: true } }, { api: { inherit: false, memberOf: ['all'] } }, 'api may use BYPASSRLS as all'],
    [{ api: { memberOf: ['app'] } }, { api: { memberOf: ['app'], inherit: false } }, 'api no longer inherits the'],
    [{}, { api: { memberOf: ['app'], inherit: false } }, 'api may drop database app'],
    [{}, { web: { memberOf: ['app'] } }, /web may drop database app\..* needs readWrite/],
  ])('are followed from %j with %j', (roles, edit, words) => {
    expect(caresOf({ roles }, { roles: { ...roles, ...edit } })).toMatch(words);
  });

  it('are not named again while it keeps them', () => {
    const roles = { ops, intern: { memberOf: ['ops'] } };
    const direct = { ...roles, intern: { memberOf: ['ops', 'pg_execute_server_program'] } };
    expect(caresOf({ roles }, { roles: direct })).not.toContain('whole cluster');
  });

  it.each([
    [
      { ...example, roles: { shop: {}, reports: { readOnly: ['shop'], connectionLimit: 5 } } },
      /rename of role analyst to reports, .*ALTER ROLE "analyst" RENAME TO "reports"/,
    ],
    [
      { roles: { store: {}, analyst: { readOnly: ['store'] } }, databases: { store: { owner: 'store' } } },
      /ALTER DATABASE "shop" RENAME TO "store".*\n.*ALTER ROLE "shop" RENAME TO "store"/,
    ],
    [
      { roles: { store: {}, analyst: example.roles.analyst }, databases: { shop: { owner: 'store' } } },
      /rename of role shop to store,/,
    ],
  ])('are not moved by a rename to %j', (to, words) => {
    expect(caresOf(example, to)).toMatch(words);
  });

  it('are no rename if the lines have nothing in common', () => {
    const other = { roles: { shop: {}, bare: {} }, databases: { crm: { owner: 'app' } } };
    expect(caresOf(example, other)).not.toContain('rename');
  });
});

it('names the private functions that a new member of a reader can call', () => {
  const existing = inForce();
  const shop = existing.contents.get('shop') ?? expect.unreachable();
  const contents = new Map([['shop', { ...shop, privateDefiners: ['private.wipe'] }]]);
  const withIntern = (intern: object) =>
    reviewed(example, { ...example, roles: { ...example.roles, intern } }, { ...existing, contents });
  expect(withIntern({ memberOf: ['analyst'] }).cares).toEqual([
    expect.stringMatching(/^intern can then call private.wipe in database shop,/),
  ]);
  expect(withIntern({}).level).toBe('safe');
});

it('names an adopted role that can connect in its own name', () => {
  const existing = inForce({}, { connecting: ['pgraft_connect', 'pgraft_read_shop', 'direct'] });
  const result = reviewed(example, { ...example, roles: { ...example.roles, direct: {} } }, existing);
  expect(reviewText(result)).toMatch(/in its own name: direct to shop\./);
});

it('says whom login: false does not lock out', () => {
  const roles = { shop: {}, web: { memberOf: ['shop'] } };
  const locked = { roles: { ...roles, shop: { login: false } } };
  expect(reviewed({ roles }, locked, asDeployed({ roles })).remarks).toEqual([
    'login: false locks no member out: web keeps the rights of shop.',
  ]);
  expect(reviewed({ roles: { shop: {} } }, {}, asDeployed(locked)).remarks).toEqual([
    'A role that loses its login keeps its members: web keeps the rights of shop.',
  ]);
});

describe('the jobs of a role that is locked', () => {
  const locked = withAnalyst({ login: false });

  it('are not taken for none without a server to ask', () => {
    expect(reviewed(example, locked, undefined).cares).toContain(
      'login: false stops any job or background worker of analyst, and those were not read.',
    );
  });

  it('are named up to a limit', () => {
    const found = Array.from({ length: 500 }, (_, n) => ({ role: 'analyst', words: `job ${n}` }));
    const facts = { existing: inForce(), obstacles: [], jobs: { found, unread: [] } };
    expect(reviewOfCatalogs(catalogOf(example), catalogOf(locked), facts).cares).toContainEqual(
      expect.stringMatching(/^login: false stops job 0 .* job 19 \(as analyst\) and 480 more; /),
    );
  });
});

describe('createDatabase of a role that works as another', () => {
  const migrator = { memberOf: ['shop'], settings: { role: 'shop' } };
  const declaring = (shop: object, own: object) => ({ roles: { shop, migrator: { ...migrator, ...own } } });
  const [without, idle] = [declaring({}, {}), declaring({}, { createDatabase: true })];
  const words = 'createDatabase does nothing for migrator, whose sessions work as shop; declare it for shop.';

  it('is a warning when it is declared, and a remark from then on', () => {
    expect(reviewed(without, idle, asDeployed(without))).toMatchObject({ outcome: 'succeeds', cares: [words] });
    expect(reviewed(idle, idle, asDeployed(idle))).toMatchObject({ level: 'none', remarks: [words] });
  });

  it('is not mentioned if that role has it too', () => {
    const both = declaring({ createDatabase: true }, { createDatabase: true });
    expect(reviewed(without, both, asDeployed(without))).toMatchObject({ cares: [], remarks: [] });
  });
});

describe('a change by hand', () => {
  const tampered = inForce({ superuser: true });
  const named = 'Changed by hand: role analyst has SUPERUSER.';

  it('is left by a deploy that has nothing to do', () => {
    expect(reviewed(example, example, tampered)).toMatchObject({
      level: 'none',
      catalog: [],
      remarks: [`${named} This plan leaves that as it is; npm start reverts it.`],
    });
  });

  it('is reverted by a deploy that changes a role, and told apart from the edit', () => {
    const result = reviewed(example, withAnalyst({ createDatabase: true }), tampered);
    expect(result).toMatchObject({ level: 'careful', catalog: ['changes role analyst to CREATEDB NOSUPERUSER'] });
    expect(result.cares[0]).toContain(`${named} The deploy reverts that`);
  });

  it('is none once it is declared', () => {
    const result = reviewed(example, withAnalyst({ createDatabase: true }), inForce({ createDatabase: true }));
    expect(result).toMatchObject({ level: 'safe', cares: [], remarks: [] });
  });

  it('that dropped a database is named once', () => {
    expect(reviewed(example, example, inForce({}, null)).remarks).toEqual([
      expect.stringContaining('Changed by hand: database shop is gone (it comes back empty). '),
    ]);
  });
});

describe('dropDatabases', () => {
  const dropping = { ...withoutShop, dropDatabases: ['shop'] };

  it('is Dangerous, also if the cluster cannot be read', () => {
    for (const existing of [inForce(), undefined]) {
      const result = reviewed(example, dropping, existing);
      expect(result.level).toBe('dangerous');
      expect(result.verdict).toMatch(/^drops database shop.*; the data of shop is deleted/);
    }
  });

  it('is refused by protectData, and while the database is busy', () => {
    const protectedOne = reviewed(example, dropping, inForce(), true);
    expect(protectedOne).toMatchObject({ level: 'dangerous', outcome: 'refused' });
    expect(protectedOne.cares.join()).toContain('protectData refuses that');
    expect(reviewed(example, dropping, inForce({}, { isBusy: true })).outcome).toBe('refused');
  });

  it('is refused for a database that was made by hand', () => {
    const result = reviewed(withoutShop, dropping, inForce({ memberships: [] }, { connecting: [] }));
    expect(result).toMatchObject({ outcome: 'refused', catalog: [] });
  });

  it('does nothing once the database is gone, with protectData too', () => {
    const result = reviewed(withoutShop, dropping, inForce({ memberships: [] }, null), true);
    expect(result).toMatchObject({ level: 'safe', outcome: 'succeeds', catalog: [] });
  });
});

it('logicalReplication is named in the verdict, and turning it off is Careful', () => {
  const logical = { ...deployed, logicalReplication: true };
  const [on, off] = [plannedFrom(logical), plannedFrom(deployed, logical)];
  expect([on.level, off.level]).toEqual(['safe', 'careful']);
  expect(on.verdict).toContain('turns logicalReplication on');
  expect(off.verdict).toContain('turns logicalReplication off');
});
