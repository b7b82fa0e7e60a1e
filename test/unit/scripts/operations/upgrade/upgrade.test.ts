import { describe, expect, it } from 'vitest';
import { upgradeRecord, upgradeTasks } from '../../../../../scripts/access/upgrade-record.js';
import { observeForRules } from '../../../../../scripts/operations/checks/pending-deploy.js';
import { previewUpgrade, versionChangeIn } from '../../../../../scripts/operations/upgrade/check.js';
import { settleUpgrade } from '../../../../../scripts/operations/upgrade/settle.js';
import type { Context } from '../../fake-site.js';
import { upgradedSystem } from '../../fake-site-upgrade.js';
import { backup, FakeWorld } from '../../fake-world.js';
import { alterSystemFile, entry } from '../server-facts.js';

/** A cluster with data of 17, whose servers a deploy has given the image of 18. */
function rolled(context: Context = {}) {
  const world = new FakeWorld();
  const site = world.addCluster('db', { backup, ...context });
  site.redeclare({ postgresVersion: 18 });
  const { report } = world;
  return {
    world,
    site,
    deploy: async () => world.hook(site, 'join'),
    /** What the next deploy or start does first. */
    settle: async () =>
      world.command(site, async ({ docker }) => settleUpgrade('db', await docker.objects('db'), { docker, report })),
    versions: () => site.servers.map(({ version }) => version),
    left: () => site.durable(upgradeRecord)?.left,
  };
}

type Rolled = ReturnType<typeof rolled>;

function expectServing({ site, versions }: Rolled, version: number): void {
  expect(versions()).toEqual(site.servers.map(() => version));
  expect([site.peers.length, site.primary !== undefined]).toEqual([site.servers.length, true]);
}

function answer({ site }: Rolled, pattern: RegExp, ...rows: object[]): void {
  site.rows.push([pattern, () => rows.map((row) => ({ ...row }))]);
}

describe('an upgrade (R42)', () => {
  it.each([1, 3, 5])('of %i servers keeps every acknowledged write, in a new group', async (nodes) => {
    const cluster = rolled({ nodes });
    const { world, site } = cluster;
    const archive = world.archive(site.server(1).archive);
    let acknowledged = 0;
    world.before(/session commit/, () => (acknowledged = site.acknowledged));
    await cluster.deploy();
    expectServing(cluster, 18);
    expect([site.begunAt, archive.end]).toEqual([acknowledged, acknowledged]);
    // the first of each group, so none was promoted in between
    expect(site.promotions).toHaveLength(2);
    expect(cluster.left()).toEqual([]);
  });

  it('is committed when every standby is ready, and first on the primary', async () => {
    const { world, site, deploy } = rolled();
    let ready: unknown[] = [];
    world.before(/session commit/, () => (ready = site.servers.map(({ upgrade }) => upgrade?.isReady)));
    await deploy();
    expect(ready).toEqual([undefined, true, true]);
    expect(world.changesLike(/session (sync|commit)/).slice(0, 2)).toEqual([
      'db 1 session sync',
      'db 1 session commit',
    ]);
  });

  it('verifies, backs up and records what will be left, before it stops a server', async () => {
    const { world, deploy, left } = rolled();
    let before: unknown;
    world.before(/session mark/, () => (before = [world.changesLike(/db 1 (verified|backup$)/), left()]));
    await deploy();
    expect(before).toEqual([['db 1 verified', 'db 1 backup'], upgradeTasks]);
  });

  it('has the first server take over, since the new group promotes that one', async () => {
    const cluster = rolled();
    cluster.site.promote(cluster.site.server(3));
    await cluster.deploy();
    expect(cluster.world.changesLike(/session convert/)).toEqual(['db 1 session convert']);
    expectServing(cluster, 18);
  });

  it('goes on with a warning if a vacuum locks the table of an index that it would try', async () => {
    const cluster = rolled();
    answer(cluster, /distinct indrelid/, { name: 'it' });
    cluster.world.before(/analyze it/, () => {
      throw Object.assign(new Error('lock timeout'), { code: '55P03' });
    });
    await cluster.deploy();
    expect(cluster.world.notes).toContainEqual(
      expect.stringMatching(/^warning: .* it in database app \(lock timeout\)/),
    );
    expectServing(cluster, 18);
  });

  it('is not begun by start, which is not reviewed', async () => {
    const cluster = rolled();
    await cluster.world.start(cluster.site);
    expectServing(cluster, 17);
  });

  it('lets the consumers of logical slots confirm the last commit, after which no write is accepted', async () => {
    const cluster = rolled();
    answer(cluster, /"hasSlots"/, { hasSlots: true });
    await cluster.deploy();
    expect(cluster.world.changesLike(/db 1 (session (quiet|stop)|sql pg_terminate)/)).toEqual(
      ['session quiet', 'sql pg_terminate_backend', 'sql pg_terminate_backend', 'session stop'].map(
        (one) => `db 1 ${one}`,
      ),
    );
  });
});

describe('an upgrade stops no server', () => {
  const found = (pattern: RegExp) => (cluster: Rolled) => {
    answer(cluster, pattern, { name: 'it' });
  };
  const withFile =
    (...file: Parameters<typeof entry>) =>
    ({ site }: Rolled) =>
      site.settings.push(entry(...file));

  it.each<[string, (cluster: Rolled) => unknown, string]>([
    ['a prepared transaction', found(/gid, database\) as name/), 'there are prepared transactions (it)'],
    ['a closed database', found(/datconnlimit = -2 or not datallowconn/), 'database it allows no connections'],
    ['a tablespace', found(/^select spcname/), 'there are tablespaces (it)'],
    ['an invalidated slot', found(/invalidation_reason is not null/), 'the logical slot it is invalidated'],
    ['a slot that is not drained', found(/confirmed_flush_lsn >=/), 'it is not drained'],
    ['a subscription that copies', found(/srsubstate/), 'the subscription it is still copying'],
    ['a setting from ALTER SYSTEM', withFile('work_mem', '8MB', alterSystemFile), 'work_mem from ALTER SYSTEM'],
    [
      'a file in the directory of 17',
      withFile('ssl_crl_file', '/var/lib/postgresql/17/crl', 'a.conf'),
      'which an upgrade deletes',
    ],
    [
      'an index that cannot be computed',
      (cluster) => {
        answer(cluster, /^select datname as name from pg_database where datallowconn/, { name: 'shop' });
        found(/distinct indrelid/)(cluster);
        cluster.world.before(/analyze it/, () => {
          throw Object.assign(new Error('no function'), { code: '42883' });
        });
      },
      'an index could not be rebuilt on it in database shop (no function); give the functions',
    ],
    ['a server that is no member', ({ site }) => site.members.pop(), 'not a member of the Raft group'],
    [
      'a rehearsed pause that is too long',
      ({ world }) => (world.rehearse = () => '600000'),
      'raise that setting to accept the pause',
    ],
    [
      'a verification that is not complete',
      ({ site }) => (site.server(3).isStuck = true),
      'the verification of the data has not passed',
    ],
    ['a backup that fails', ({ world }) => world.fail(/db 1 backup$/), 'no space left'],
    [
      'a record that no majority takes',
      ({ world }) => world.fail(/db [23] record upgrade/),
      'cannot be written on a majority',
    ],
    [
      'a standby that cannot be prepared',
      ({ world }) => world.fail(/db 3 session prepare/),
      'the upgrade has not begun',
    ],
    [
      'a failover after the checks',
      ({ world, site }) => {
        world.before(/record upgrade/, () => {
          site.promote(site.server(2));
        });
      },
      'the primary has changed',
    ],
    [
      'a slot that is recorded as lost',
      (cluster) => {
        answer(cluster, /"hasSlots"/, { hasRecord: true });
        found(/from pgraft_lost_slots/)(cluster);
      },
      'the logical slot it was lost',
    ],
  ])('beside %s', async (_, arrange, refusal) => {
    const cluster = rolled();
    arrange(cluster);
    await expect(cluster.deploy()).rejects.toThrow(refusal);
    expect(cluster.world.changesLike(/session (mark|stop)/)).toEqual([]);
    expect(cluster.site.servers.map(({ upgrade }) => upgrade)).toEqual([undefined, undefined, undefined]);
  });
});

describe('2 GB of multixacts', () => {
  const aged = (context: Context = {}) => {
    const cluster = rolled(context);
    answer(cluster, /pg_ls_dir\(folder\)/, { bytes: 2e9 });
    return cluster;
  };

  it.each([
    [1, 40],
    [3, 240],
  ])('add their copy and their transfer to the estimate for %i servers', async (nodes, seconds) => {
    const { world, site } = aged({ nodes });
    const { upgrade } = await world.command(site, async ({ docker }) =>
      previewUpgrade(site.cluster, { objects: await docker.objects('db'), isBuilt: true }),
    );
    expect(upgrade.history?.seconds).toBeGreaterThanOrEqual(seconds);
    expect(upgrade.pause).toBeGreaterThan(seconds);
    expect(world.changes).toEqual([]);
  });

  it('are refused before a server stops, also by the review, until the disk has room for each copy', async () => {
    const cluster = aged();
    const { world, site } = cluster;
    site.redeclare({ postgresVersion: 18, maxUpgradePause: 86_400 });
    world.freeBytes = 5e9;
    const refusal = 'has 4.7 GiB free and needs 5.7 GiB: 1.9 GiB a server for the copy, 128.0 MiB to spare';
    const { refusals } = await world.command(site, async ({ docker }) =>
      previewUpgrade(site.cluster, { objects: await docker.objects('db'), isBuilt: true }),
    );
    expect(refusals).toEqual([expect.stringContaining(refusal)]);
    await expect(cluster.deploy()).rejects.toThrow(refusal);
    expect(world.changesLike(/session/)).toEqual([]);
    world.freeBytes = 6.2e9;
    await cluster.deploy();
    expectServing(cluster, 18);
  });

  it('are refused with the remedy before a server stops, unless that pause is allowed', async () => {
    const cluster = aged();
    await expect(cluster.deploy()).rejects.toThrow(
      /maxUpgradePause is 60.* 1\.9 GiB of commit log .* freeze all databases, template0 too/,
    );
    expect(cluster.world.changesLike(/session/)).toEqual([]);
    cluster.site.redeclare({ postgresVersion: 18, maxUpgradePause: 86_400 });
    await cluster.deploy();
    expectServing(cluster, 18);
  });
});

describe('an extension', () => {
  const pinning = (version: string, present?: string) => {
    const cluster = rolled({
      roles: { shop: {} },
      databases: { shop: { owner: 'shop', extensions: [{ name: 'citext', version }] } },
    });
    answer(cluster, /^select datname as name from pg_database where datallowconn/, { name: 'shop' }, { name: 'other' });
    if (present !== undefined) answer(cluster, /extversion as present/, { present });
    cluster.world.filesOf18.push(
      'citext--1.4.sql',
      'citext--1.4--1.6.sql',
      'citext--1.6--1.8.sql',
      'cube--1.6--1.7.sql',
    );
    return cluster;
  };

  it('is updated only in the databases that declare no version of it', async () => {
    const cluster = pinning('1.3', '1.3');
    answer(cluster, /installed_version <> default_version/, { name: 'citext', version: '1.8' });
    await cluster.deploy();
    expect(cluster.world.notes.filter((note) => note.includes('citext'))).toEqual([
      'database other: extension citext updated to 1.8',
    ]);
  });

  it.each(['1.4', undefined])('may be declared at a version that only 18 has, from %s', async (present) => {
    const cluster = pinning('1.8', present);
    await cluster.deploy();
    expectServing(cluster, 18);
  });

  it.each([
    ['1.4', '1.6', 'cannot reach from 1.6; choose one of 1.6, 1.8'],
    ['1.7', undefined, 'cannot create; choose one of 1.4, 1.6, 1.8'],
  ])('that is declared at %s, from %s, is refused before the pause', async (version, present, refusal) => {
    const { world, deploy } = pinning(version, present);
    await expect(deploy()).rejects.toThrow(refusal);
    expect(world.changesLike(/session/)).toEqual([]);
  });

  it('whose library has its release in its name needs that release for 18', async () => {
    const cluster = pinning('1.4', '1.4');
    answer(cluster, /as library/, { name: 'timescaledb', library: 'timescaledb-2.19.3' });
    cluster.world.filesOf18.push('timescaledb-2.31.0.so');
    await expect(cluster.deploy()).rejects.toThrow(
      /shop needs timescaledb-2\.19\.3, and the packages have no .* a dump or a subscription/,
    );
    cluster.world.filesOf18.push('timescaledb-2.19.3.so');
    await cluster.deploy();
    expectServing(cluster, 18);
  });
});

describe('a step of the pause that fails', () => {
  it('stops no server while a consumer has not confirmed the last commit', async () => {
    const cluster = rolled();
    answer(cluster, /"hasSlots"/, { hasSlots: true });
    cluster.world.before(/session quiet/, () => {
      answer(cluster, /confirmed_flush_lsn >=/, { name: 'kafka' });
    });
    await expect(cluster.deploy()).rejects.toThrow(/the upgrade is undone.*kafka is not drained/);
    expect(cluster.world.changesLike(/session stop/)).toEqual([]);
  });

  it.each([
    '3 session mark',
    '2 session stop',
    '1 session level',
    '1 session archive',
    '1 session convert',
    '1 upgrade send',
    '3 upgrade receive',
    '1 session sync',
    '3 session link',
    '1 session commit',
  ])('on server %s returns the cluster to 17', async (step) => {
    const cluster = rolled();
    cluster.world.fail(new RegExp(`db ${step}`));
    await expect(cluster.deploy()).rejects.toThrow('the upgrade is undone, and the cluster keeps PostgreSQL 17');
    expectServing(cluster, 17);
  });

  it("converts nothing if a standby has not stopped at the primary's checkpoint", async () => {
    const cluster = rolled();
    const { world, site } = cluster;
    world.before(/session mark/, () => (site.server(3).isStuck = true));
    await expect(cluster.deploy()).rejects.toThrow("db-replica2 has not stopped at the primary's last checkpoint");
    expect(world.changesLike(/session convert/)).toEqual([]);
    expectServing(cluster, 17);
  });

  it('makes no standby ready if another is gone, so that a majority returns by itself', async () => {
    const { world, site, deploy } = rolled();
    world.before(/session convert/, () => (site.server(3).condition = 'silent'));
    await expect(deploy()).rejects.toThrow('the upgrade is undone');
    expect(world.changesLike(/session link/)).toEqual([]);
  });

  it("after the primary's commit is a warning, and the upgrade is finished", async () => {
    const cluster = rolled();
    cluster.world.fail(/db [23] session commit/);
    await cluster.deploy();
    expectServing(cluster, 18);
    expect(cluster.world.notes).toContainEqual(expect.stringContaining('was committed before this failure'));
  });
});

describe('an interrupted upgrade', () => {
  it.each([
    [/db 2 record upgrade/, 17],
    [/db 1 session stop/, 17],
    [/db 2 upgrade receive/, 17],
    [/db 3 session link/, 17],
    [/db 1 session commit/, 17],
    [/db 2 session commit/, 18],
    [/db 3 session commit/, 18],
    [/db 2 backup-settings/, 18],
    [/vacuumdb/, 18],
  ])('at %s is settled on %i, and the next deploy completes it', async (point, version) => {
    const cluster = rolled();
    await cluster.world.interrupt(point, cluster.deploy);
    await cluster.settle();
    expectServing(cluster, version);
    await cluster.deploy();
    expectServing(cluster, 18);
    expect([cluster.left(), cluster.site.groups.length]).toEqual([[], 2]);
  });

  it.each([/db 1 session commit/, /db 2 session commit/])(
    'is not decided while the primary is silent, after a kill at %s',
    async (point) => {
      const cluster = rolled();
      const { world, site } = cluster;
      await world.interrupt(point, cluster.deploy);
      site.server(1).condition = 'silent';
      await expect(cluster.settle()).rejects.toThrow('a volume that cannot be read might already have data');
      expect(world.changesLike(/upgrade (undo|commit)/)).toEqual([]);
    },
  );

  it('is decided in the volumes of stopped servers too', async () => {
    const cluster = rolled();
    await cluster.world.interrupt(/db 2 session commit/, cluster.deploy);
    for (const server of cluster.site.servers) server.condition = 'stopped';
    await cluster.settle();
    expect(cluster.versions()).toEqual([18, 18, 18]);
  });

  it("is undone if the primary's volume is gone, and no standby has committed", async () => {
    const cluster = rolled();
    const { world, site } = cluster;
    await world.interrupt(/db 2 session commit/, cluster.deploy);
    site.server(1).loseVolume();
    await cluster.settle();
    expect(site.primary).toMatchObject({ id: 2, version: 17 });
  });

  it('is first abandoned on a server that is marked and not ready', async () => {
    const cluster = rolled();
    await cluster.world.interrupt(/db 1 session commit/, cluster.deploy);
    cluster.site.server(1).upgrade = { group: [], marked: '1 2 3', isStopped: true };
    await cluster.settle();
    expectServing(cluster, 17);
  });

  it('fails if a server does not take the decision', async () => {
    const cluster = rolled();
    await cluster.world.interrupt(/db 2 session commit/, cluster.deploy);
    cluster.world.fail(/db 3 upgrade commit/);
    await expect(cluster.settle()).rejects.toThrow('no space left on device; deploy again');
  });
});

describe('what follows an upgrade', () => {
  it('begins a new archive, and tells standby clusters that it continues the old system (R45)', async () => {
    const { world, site, deploy } = rolled();
    await deploy();
    const { archive = '' } = site.server(1);
    expect(world.archive(archive).version).toBe(18);
    expect(world.storeFiles.get(`${archive}.upgraded`)).toBe(`7001 ${upgradedSystem}\n`);
  });

  it('gives the new group the settings of the old one', async () => {
    const cluster = rolled();
    answer(cluster, /^select key, value from pgraft_get_config/, { key: 'failover_enabled', value: 'false' });
    await cluster.deploy();
    expect(cluster.world.changesLike(/session commit|set_config/).at(-1)).toContain('failover_enabled false');
  });

  it('does the other tasks when one fails, and start does only what is left', async () => {
    const { world, site, deploy, left } = rolled();
    const repair = world.fail(/store .*upgraded/);
    await expect(deploy()).rejects.toThrow('PostgreSQL 18 serves, but its upgrade is not finished');
    expect(left()).toEqual(['backup']);
    repair();
    await world.start(site);
    expect([left(), world.changesLike(/vacuumdb/).length]).toEqual([[], 1]);
  });

  it('rebuilds the indexes of its first list, which a rebuilt one has left, until none fails', async () => {
    const cluster = rolled();
    const { world, site } = cluster;
    const indexes = [
      { database: 'app', oid: 1, name: 'names', excludes: false },
      { database: 'app', oid: 2, name: 'rooms', excludes: true },
    ];
    answer(cluster, /pg_trgm|indexrelid = any/, ...indexes);
    const repair = world.fail(/reindex index concurrently/, 'duplicate key');
    await expect(cluster.deploy()).rejects.toThrow('may miss rows: names (app): duplicate key');
    expect(world.changesLike(/reindex/)).toEqual(['db 1 sql reindex index rooms']);
    expect(site.durable(upgradeRecord)).toMatchObject({ left: ['indexes'], indexes });
    site.rows.unshift([/pg_trgm/, () => []]);
    repair();
    await world.start(site);
    expect(world.changes).toContain('db 1 sql reindex index concurrently names');
  });

  it.each([
    ['refuses', '0A000', []],
    ['meets a lock', '55P03', ['extensions']],
  ])('tries the update of an extension again only if it can succeed: one that %s', async (_, code, left) => {
    const cluster = rolled();
    answer(cluster, /installed_version <> default_version/, { name: 'vector', version: '2' });
    cluster.world.before(/alter extension "vector" update/, () => {
      throw Object.assign(new Error('it cannot'), { severity: 'ERROR', code });
    });
    const failure = await cluster.deploy().catch(String);
    expect(cluster.left()).toEqual(left);
    expect([failure, ...cluster.world.notes].join()).toContain('update has failed: it cannot');
  });
});

describe('the review of another postgresVersion', () => {
  const review = async ({ world, site }: Rolled, cluster = site.cluster) =>
    world.command(site, async ({ docker }) =>
      versionChangeIn(cluster, await observeForRules('db', cluster.server.image, docker)),
    );
  const with17 = ({ site: { cluster } }: Rolled) => ({
    ...cluster,
    server: { ...cluster.server, image: 'postgres-pgraft:17-0' },
  });

  it('finds an upgrade until the data has that version', async () => {
    const cluster = rolled();
    await expect(review(cluster)).resolves.toEqual({ upgrades: true, decision: 'nothing', refusals: [] });
    await cluster.deploy();
    await expect(review(cluster)).resolves.toEqual({ upgrades: false, decision: 'nothing', refusals: [] });
  });

  it('allows the way back to 17 until one server has committed', async () => {
    const cluster = rolled();
    await cluster.world.interrupt(/db 1 session commit/, cluster.deploy);
    await expect(review(cluster, with17(cluster))).resolves.toMatchObject({ decision: 'undo', refusals: [] });
    await cluster.settle();
    await cluster.world.interrupt(/db 2 session commit/, cluster.deploy);
    await expect(review(cluster, with17(cluster))).resolves.toMatchObject({
      decision: 'finish',
      refusals: [expect.stringContaining('18')],
    });
    cluster.site.server(1).condition = 'silent';
    await expect(review(cluster, with17(cluster))).resolves.toMatchObject({
      refusals: [expect.stringContaining('can be neither finished nor undone')],
    });
  });

  it('names every obstacle at once, and changes nothing', async () => {
    const cluster = rolled();
    const { world, site } = cluster;
    answer(cluster, /^select spcname|gid, database\) as name/, { name: 'it' });
    const { refusals } = await world.command(site, async ({ docker }) =>
      previewUpgrade(site.cluster, { objects: await docker.objects('db'), isBuilt: true }),
    );
    expect(refusals).toEqual([expect.stringContaining('prepared'), expect.stringContaining('tablespaces')]);
    expect(world.changes).toEqual([]);
  });
});
