import { generateIdentity, identityToRecipient } from 'age-encryption';
import { describe, expect, it, vi } from 'vitest';
import { defaultBackupSettings } from '../../../../../cluster/settings/backup.js';
import { siteRecord } from '../../../../../scripts/access/site.js';
import { openRollingUpdateLock } from '../../../../../scripts/lib/rolling-update-lock.js';
import { awaitTurn, beginSite, endTurn } from '../../../../../scripts/operations/sites/reconcile-site.js';
import { refuseDemotedArchive, refusePassiveSite } from '../../../../../scripts/operations/sites/refuse-recovery.js';
import { currentArchive, keepArchive } from '../../../../../scripts/state/archives.js';
import { seal, sealedFileName } from '../../../../../scripts/state/sealed-keys.js';
import { keepDeb } from '../../../../support/package-files.js';
import type { Context, FakeSite } from '../../fake-site.js';
import { recordOf, twoSites, type TwoSites } from './two-sites.js';

function begin({ world }: TwoSites, site: FakeSite): Promise<boolean> {
  return world.command(site, async ({ docker }) => beginSite(site.cluster, docker, world.report));
}

/** West has containers, and nothing in their volumes. */
function beforeFirstDeploy(ofWest: Context = {}): TwoSites {
  const sites = twoSites(ofWest);
  for (const server of sites.west.servers) server.loseVolume();
  return sites;
}

describe('a deploy with standbyOf', () => {
  it('has empty servers follow the source, before they get the secrets that would start a clone', async () => {
    const sites = beforeFirstDeploy({ allowFrom: ['10.0.0.0/8'] });
    const { world, west, archive } = sites;
    await expect(begin(sites, west)).resolves.toBe(true);
    await world.hook(west, 'join');
    expect(west.servers.map(({ follower }) => follower?.archive)).toEqual([archive, archive, archive]);
    expect(world.changesLike(/west 2 (access|follow|configure)/)).toEqual(
      ['access close', 'follow set', 'configure', 'access set'].map((step) => `west 2 ${step}`),
    );
  });

  it('has new servers replay the archive before it chooses the passwords', async () => {
    const sites = beforeFirstDeploy();
    const { world, west } = sites;
    const archive = world.archive(sites.archive);
    await begin(sites, west);
    // WAL that the restored backup lacks
    world.before(/west . configure/, () => (archive.end += 1));
    let replayed = 0;
    world.before(/west . record passwords/, () => (replayed = Math.min(...west.servers.map(({ wal }) => wal))));
    await world.hook(west, 'join');
    expect(replayed).toBe(archive.end);
  });

  it('does nothing to a cluster that accepts writes', async () => {
    const sites = twoSites();
    await expect(begin(sites, sites.east)).resolves.toBe(false);
    await sites.world.hook(sites.east, 'join');
    expect(sites.world.changesLike(/record site|follow/)).toEqual([]);
  });

  it('replaces no data of a demoted cluster', async () => {
    const sites = twoSites();
    await sites.promote();
    await expect(begin(sites, sites.east)).resolves.toBe(true);
    await sites.world.hook(sites.east, 'join');
    expect(sites.world.changesLike(/east . (follow|demotion lift)/)).toEqual([]);
  });

  it('replaces no data that is no copy, even on a server of a standby cluster', async () => {
    const { world, west } = twoSites();
    west.server(2).follower = undefined;
    await expect(world.hook(west, 'join')).rejects.toThrow('its data is no copy of cluster east');
  });

  it.each<[string, (sites: TwoSites) => unknown, string]>([
    [
      'a server is silent, and may have data',
      ({ west }) => (west.server(3).condition = 'silent'),
      'west-replica2 to answer',
    ],
    [
      'a restore is requested too',
      ({ west }) => (west.cluster.restoreFrom = { to: 'latest', allowPartial: false, restorePoint: false }),
      'but standbyOf is set too',
    ],
    ['the source has no archive', ({ world, archive }) => world.lost.add(archive), 'has no archive of cluster east'],
    [
      'the source has moved to a third cluster',
      ({ world, archive }) => world.storeFiles.set(`${archive}.demoted`, 'north'),
      'in favour of cluster north',
    ],
  ])('does not begin to follow if %s', async (_, arrange, refusal) => {
    const sites = beforeFirstDeploy();
    arrange(sites);
    await expect(begin(sites, sites.west)).rejects.toThrow(refusal);
    expect(sites.world.changes).toEqual([]);
  });

  it('needs the .deb files of the source, in any version', async () => {
    const { fingerprint, text } = keepDeb('tiny');
    const sites = beforeFirstDeploy();
    const source = { packages: [fingerprint], preloadLibraries: [], backup: defaultBackupSettings };
    keepArchive('east', { name: sites.archive, encryption: '', ...currentArchive('east'), source });
    await expect(begin(sites, sites.west)).rejects.toThrow(`add ${text} to packages`);
    sites.west.redeclare({ packages: [keepDeb('tiny', { version: '2' }).path] });
    await expect(begin(sites, sites.west)).resolves.toBe(true);
  });

  it("needs the libraries that the store has sealed, and not those of an old copy of the source's backups.json", async () => {
    const sites = beforeFirstDeploy();
    const key = await generateIdentity();
    const recipients = [await identityToRecipient(key)];
    const needing = (...preloadLibraries: string[]) => ({
      ...{ name: sites.archive, encryption: '', ...currentArchive('east') },
      source: { packages: [], preloadLibraries, backup: defaultBackupSettings },
    });
    const store = async (...libraries: string[]) =>
      sites.world.storeFiles.set(sealedFileName(needing(), recipients), await seal(needing(...libraries), recipients));
    keepArchive('east', needing('pg_cron'));
    await store('pgaudit');
    const withoutKey = await begin(sites, sites.west).catch(String);
    vi.stubEnv('PGRAFT_AGE_KEY', key);
    await expect(begin(sites, sites.west)).rejects.toThrow(/add pgaudit to preloadLibraries, and deploy$/);
    await store();
    await expect(begin(sites, sites.west)).resolves.toBe(true);
    expect(withoutKey).toMatch(/add pg_cron to preloadLibraries.*backups.json is outdated/);
  });

  it.each([
    ['PGRAFT_AGE_KEY', 'no key'],
    ['PGRAFT_AGE_KEY', 'AGE-SECRET-KEY-1SHORT'],
    ['PGRAFT_AGE_KEY_FILE', 'missing.txt'],
  ])("needs no usable private key beside the source's backups.json: %s = %s", async (name, value) => {
    const sites = beforeFirstDeploy();
    vi.stubEnv(name, value);
    await expect(begin(sites, sites.west)).resolves.toBe(true);
  });

  it('begins again after a loss during the promotion, but not once its own archive has later commits', async () => {
    const sites = twoSites();
    const { world, west } = sites;
    await sites.promote();
    const own = west.server(1).archive ?? '';
    for (const server of west.servers) server.loseVolume();
    await expect(begin(sites, west)).rejects.toThrow(`only its own archive ${own} has the commits since`);
    world.lost.add(own);
    await expect(begin(sites, west)).resolves.toBe(true);
  });

  it('takes the keys of the store from the environment, which a start from the stored declaration does not', async () => {
    const { world, west } = twoSites();
    const { following } = recordOf(west);
    if (following?.archive.s3 !== undefined) following.archive.s3.secret = 'former';
    west.store(siteRecord, { following });
    await world.start(west, '0.2.0');
    expect(recordOf(west).following?.archive.s3?.secret).toBe('former');
    await world.hook(west, 'join');
    expect(recordOf(west).following?.archive.s3?.secret).toBe('secret');
  });
});

describe('the roll of a standby cluster', () => {
  const replaced = (node: number) => ({ node, container: `west-replica${node - 1}` });

  it('takes the next server only when the last one serves reads', async () => {
    const { world, west } = twoSites();
    const { report } = world;
    const lock = openRollingUpdateLock('west');
    const order: string[] = [];
    await world.command(west, async ({ docker }) => {
      await awaitTurn(replaced(2), lock, report);
      west.server(2).system = undefined;
      const next = awaitTurn(replaced(3), lock, report).then(() => order.push('next'));
      world.before(/west 2 state/, () => {
        world.before(/west 2 state/, () => {
          west.server(2).system = '7001';
          order.push('serves');
        });
      });
      await Promise.all([endTurn(replaced(2), lock, { docker, report }), next]);
    });
    expect(order).toEqual(['serves', 'next']);
  });

  it('keeps the lock of a server that does not come back', async () => {
    const { world, west } = twoSites();
    const { report } = world;
    const lock = openRollingUpdateLock('west');
    await awaitTurn(replaced(2), lock, report);
    west.server(2).system = undefined;
    const ending = world.command(west, async ({ docker }) => endTurn(replaced(2), lock, { docker, report }));
    await expect(ending).rejects.toThrow('west-replica1 to serve reads');
    expect(lock.holder()).toMatchObject({ node: 2, failed: expect.stringContaining('to serve reads') as unknown });
  });
});

describe('recover (R46)', () => {
  it('is refused for a standby cluster and a demoted one, and for no other', async () => {
    const { world, east, west, promote } = twoSites();
    await world.command(east, refusePassiveSite);
    await expect(world.command(west, refusePassiveSite)).rejects.toThrow('is a standby of cluster east');
    await promote();
    await world.command(west, refusePassiveSite);
    await expect(world.command(east, refusePassiveSite)).rejects.toThrow('is demoted in favour of cluster west');
  });

  it('is allowed during a promotion only when every server is known to have joined', async () => {
    const { world, west, promote } = twoSites();
    await world.interrupt(/west 3 promotion join/, promote);
    await expect(world.command(west, refusePassiveSite)).rejects.toThrow('is a standby');
    await world.interrupt(/record (archives|followed)/, promote);
    await world.command(west, refusePassiveSite);
    west.server(3).condition = 'silent';
    await expect(world.command(west, refusePassiveSite)).rejects.toThrow('is a standby');
  });

  it('is refused by the archive for a server that has missed the demotion, and warns if that cannot be read', async () => {
    const { world, east, archive } = twoSites();
    const ask = async () =>
      world.command(east, async (live) => refuseDemotedArchive(live, 'east-primary', world.report));
    await ask();
    world.storeFiles.set(`${archive}.demoted`, 'west\n');
    await expect(ask()).rejects.toThrow('is demoted in favour of cluster west');
    world.fail(/read the store/);
    await ask();
    expect(world.notes).toEqual([expect.stringContaining('whether a standby cluster has taken over is not known')]);
  });
});
