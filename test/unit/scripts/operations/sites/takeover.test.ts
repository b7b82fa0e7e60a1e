import { describe, expect, it, vi } from 'vitest';
import { systemClock } from '../../../../../scripts/lib/clock.js';
import { verifierOf } from '../../../../../scripts/lib/verifier.js';
import { currentArchive } from '../../../../../scripts/state/archives.js';
import { problemsOf } from '../../../../../scripts/status/health.js';
import { readStatus } from '../../../../../scripts/status/read-status.js';
import { remarksOf } from '../../../../../scripts/status/remarks.js';
import { statusPage } from '../../../../../scripts/status/status-page.js';
import { newPassword } from '../../../../../scripts/catalog/passwords.js';
import { Failure, type FakeServer, type FakeSite } from '../../fake-site.js';
import { passwords } from '../../fake-site-node.js';
import type { FakeWorld } from '../../fake-world.js';
import { grave, twoSites, type TwoSites } from './two-sites.js';

const vector = 'absent\textension\t/lib/vector\textension vector in database app\tvector\n';
const needsVector = 'extension vector in database app needs /lib/vector';

function give({ servers }: FakeSite, facts: Partial<FakeServer>): void {
  for (const server of servers) Object.assign(server, facts);
}

function withoutKeys(): void {
  vi.stubEnv('PGRAFT_S3_KEY', undefined).stubEnv('PGRAFT_S3_SECRET', undefined);
}

async function statusOf(world: FakeWorld, site: FakeSite) {
  const view = await world.command(site, readStatus);
  if (view === undefined) throw new Error('no cluster');
  const [, ready] = /Ready to take over: (.*)/.exec(statusPage(view)) ?? [];
  return { ready, problems: problemsOf(view), remarks: remarksOf(view) };
}

const saying = (...parts: string[]): unknown[] => parts.map((part): unknown => expect.stringContaining(part));

describe('the status of a standby cluster', () => {
  it.each<[string, Partial<FakeServer>, string[], string[]]>([
    ['yes', {}, [], []],
    ['no (libraries)', { dependencies: vector }, [needsVector], []],
    ['no (limits)', { lacks: 'limit=max_connections = 300' }, [], ['its source has max_connections = 300']],
    ['no (limits)', { lacks: 'limit=max_wal_senders = 64' }, [], ['maxConsumers']],
    ['no (logins)', { lacks: 'login=billing' }, [], ['role billing cannot log in']],
    ['no (backups)', { lacks: 'backups=access is refused' }, ['no backups after a promotion: access is refused'], []],
    ['no (backups)', { lacks: 'backups=none' }, [], ['set backup']],
    ['not known', { lacks: '' }, [], []],
    ['not known', { lacks: undefined }, [], ['older image']],
  ])('says %s to a takeover with %o', async (ready, facts, problems, remarks) => {
    const { world, west } = twoSites();
    give(west, facts);
    expect(await statusOf(world, west)).toEqual({ ready, problems: saying(...problems), remarks: saying(...remarks) });
  });

  it('names a problem of the archive once', async () => {
    const { world, west } = twoSites();
    Object.assign(west.server(2).follower ?? {}, { problem: 'its source has begun archive east-2' });
    expect(await statusOf(world, west)).toEqual({ ready: 'no (archive)', problems: saying('east-2'), remarks: [] });
  });

  it('does not say yes while the source has given no sign of life', async () => {
    const { world, west } = twoSites();
    for (const { follower } of west.servers) Object.assign(follower ?? {}, { notes: {} });
    expect(await statusOf(world, west)).toEqual({ ready: 'not known', problems: [], remarks: [] });
  });

  it('does not say yes for a server that is down', async () => {
    const { world, west } = twoSites();
    west.server(3).condition = 'stopped';
    expect((await statusOf(world, west)).ready).toBe('not known');
  });

  it('is not healthy while a server does not tell', async () => {
    const { world, west } = twoSites();
    world.fail(/west 2 takeover status/);
    expect(await statusOf(world, west)).toMatchObject({
      ready: 'not known',
      problems: saying('could not check what it lacks to take over'),
    });
  });
});

describe.each<[string, (server: FakeServer) => unknown, string]>([
  [
    'whose archive has ended',
    ({ follower }) => Object.assign(follower ?? {}, { notes: { ended: 'off' } }),
    'has ended',
  ],
  [
    'whose source is dead',
    ({ follower }) => Object.assign(follower ?? {}, { notes: { silence: 900 } }),
    'no sign of life',
  ],
  ['whose own store is away', (server) => (server.lacks = 'backups=it is away'), 'it is away'],
])('a sound standby cluster %s', (_, arrange, problem) => {
  function arranged(): TwoSites {
    const sites = twoSites();
    sites.west.servers.forEach(arrange);
    return sites;
  }

  it('is unhealthy and not ready, and says so once', async () => {
    const { world, west } = arranged();
    const { ready, ...said } = await statusOf(world, west);
    expect(ready).toMatch(/^no /);
    expect(said).toEqual({ problems: saying(problem), remarks: [] });
  });

  it.each(['start', 'follow'])('takes %s, with a warning', async (command) => {
    const { world, west, follow } = arranged();
    await (command === 'start' ? world.start(west) : follow(west));
    expect(world.notes.filter((note) => note.includes(problem))).toEqual(saying('warning: '));
  });
});

describe('a deploy of a standby cluster', () => {
  it("gives the servers its own store to try, and leaves the keys to those of the source's archive", async () => {
    const { world, west } = twoSites();
    await world.hook(west, 'version');
    expect(west.server(3).ownStore).toMatch(/repo1-path=.*\/west-trial\n/);
    expect(west.server(3).ownStore).not.toMatch(/s3-key|cipher/);
  });

  it('works with an older image', async () => {
    const { world, west } = twoSites();
    give(west, { lacks: undefined });
    await expect(world.hook(west, 'version')).resolves.toBeUndefined();
  });
});

describe('a planned promotion', () => {
  it.each<[string, (sites: TwoSites) => unknown, string]>([
    [
      'the last WAL brings an extension that the image lacks',
      ({ world, west }) => {
        world.before(/east . sql pg_switch_wal/, () => {
          give(west, { dependencies: vector });
        });
      },
      needsVector,
    ],
    ['the libraries are not known', ({ world }) => world.fail(/west . dependencies/), 'could not check whether'],
    ['one server cannot write backups', ({ world }) => world.fail(/west 3 try-backups/, 'denied'), 'promotion: denied'],
  ])('demotes nothing if %s', async (_, arrange, cause) => {
    const sites = twoSites();
    arrange(sites);
    await expect(sites.promote()).rejects.toThrow(new RegExp(`cluster east was not demoted: .*${cause}`));
    expect(sites.world.changesLike(grave)).toEqual([]);
  });

  it("demotes nothing if this checkout lacks the store's certificate", async () => {
    const backup = { s3: { bucket: 'other', endpoint: 's3.example.com', certificate: 'no-such.pem' } };
    await expect(twoSites({ backup }).promote()).rejects.toThrow(/was not demoted: .*no-such.pem/);
  });

  it('leaves the WAL of a delayed copy waiting if its store is unusable', async () => {
    const { world, west, promote } = twoSites({ standbyOf: { cluster: 'east', delay: '1h' } });
    const before = west.servers.map(({ wal }) => wal);
    world.fail(/try-backups/, 'denied');
    await expect(promote()).rejects.toThrow(/was not demoted: .*denied/);
    expect(west.servers.map(({ wal }) => wal)).toEqual(before);
  });

  it('gives a refused copy its delay back', async () => {
    const { west, promote } = twoSites({ standbyOf: { cluster: 'east', delay: '1h' } });
    give(west, { dependencies: vector });
    await expect(promote()).rejects.toThrow(needsVector);
    expect(west.servers.map(({ follower }) => follower?.delay)).toEqual([3_600, 3_600, 3_600]);
  });

  it('warns of limits and logins before the demotion, and goes on despite an old trial of the store', async () => {
    const { world, west, promote } = twoSites();
    give(west, { lacks: 'limit=max_connections = 300\nlogin=billing\nbackups=it was away' });
    const seen: string[] = [];
    world.before(/east . record site/, () => seen.push(...world.notes.filter((note) => note.startsWith('warning'))));
    await promote();
    expect(seen).toEqual(saying('max_connections = 300', 'role billing'));
  });

  it('tries the store of servers with an older image too', async () => {
    const { world, west, promote } = twoSites();
    give(west, { lacks: undefined });
    const repair = world.fail(/try-backups/, 'denied');
    await expect(promote()).rejects.toThrow('denied');
    repair();
    await promote();
    expect(world.notes).toContainEqual(expect.stringContaining('older image'));
  });

  it('checks again in a second run while the source still serves, and not once it is demoted', async () => {
    const { world, west, promote } = twoSites();
    await world.interrupt(/east . record site/, promote);
    const repair = world.fail(/try-backups/);
    await expect(promote()).rejects.toThrow('was not demoted');
    repair();
    await world.interrupt(/demotion archive/, promote);
    world.fail(/try-backups/);
    await promote();
    expect(west.primary?.id).toBe(1);
  });
});

describe('a forced promotion', () => {
  it('warns once of an archive that has ended', async () => {
    const { world, west, promote } = twoSites();
    for (const { follower } of west.servers) Object.assign(follower ?? {}, { notes: { ended: 'replaced' } });
    await promote({ force: true });
    expect(world.notes.filter((note) => note.includes('has ended'))).toEqual(saying('warning: archive east-'));
  });

  it('names all that is missing, and goes on', async () => {
    const { world, west, promote } = twoSites();
    give(west, { dependencies: vector, lacks: 'limit=max_connections = 300' });
    for (const { follower } of west.servers) Object.assign(follower ?? {}, { problem: 'it has begun archive east-2' });
    world.fail(/try-backups/, 'denied');
    await expect(promote({ force: true, allowPartial: true })).rejects.toThrow('cluster west is promoted, but');
    expect(west.primary?.id).toBe(1);
    expect(world.notes).toEqual(expect.arrayContaining(saying(needsVector, '= 300', 'denied', 'east-2')));
  });
});

describe('the backups of a promoted cluster', () => {
  it.each([false, true])("take the S3 keys of the source's archive; forced: %s", async (force) => {
    const { west, promote } = twoSites();
    withoutKeys();
    await promote({ force });
    expect(west.primary?.backup).toMatch(/\/west-[^]*repo1-s3-key=key\n/);
  });

  it('take them in a start too, if the promotion was interrupted', async () => {
    const { world, west, promote } = twoSites();
    withoutKeys();
    await world.interrupt([/record followed/, /east . record site/], promote);
    await world.start(west);
    expect(west.primary?.backup).toContain('repo1-s3-key=key\n');
  });

  it('do not go back to the keys that the cluster had before its demotion', async () => {
    const { east, promote, follow } = twoSites();
    vi.stubEnv('PGRAFT_S3_KEY', 'next');
    await promote();
    await follow(east);
    withoutKeys();
    await promote({}, east);
    expect(east.primary?.backup).toContain('repo1-s3-key=next\n');
  });

  it('keep later keys of their own when they are turned off and on', async () => {
    const { world, west, promote } = twoSites();
    const { backup } = west.cluster;
    vi.stubEnv('PGRAFT_S3_KEY', 'next');
    await promote();
    withoutKeys();
    for (const declared of [undefined, backup]) {
      west.redeclare({ backup: declared, standbyOf: undefined });
      await world.hook(west, 'join');
    }
    expect(currentArchive('west')?.s3?.key).toBe('next');
  });

  it('make any cluster that accepts writes unhealthy while they archive nothing', async () => {
    const { world, east } = twoSites();
    give(east, { backup: '' });
    expect((await statusOf(world, east)).problems).toEqual(
      saying('backup is declared, but the primary archives nothing'),
    );
  });
});

describe('a role with a client certificate', () => {
  const declared = { tls: true, roles: { billing: { clientCertificate: true } } };

  it('gets its CA on a standby cluster, and loses it when the source withdraws the certificate', async () => {
    const { world, west } = twoSites(declared);
    let { verifier } = newPassword(passwords.postgres, 'billing', true);
    west.rows.push([/from pg_authid/, () => (verifier.includes('Y2VydGlm') ? [{ role: 'billing', verifier }] : [])]);
    await world.hook(west, 'catalog');
    expect(west.server(2).access).toContain('client_authority=');
    verifier = verifierOf('a password');
    await world.hook(west, 'catalog');
    expect(west.server(2).access).not.toContain('client_authority=');
  });

  it("does not fail the deploy of a standby cluster that lacks its source's new password", async () => {
    const { world, west } = twoSites(declared);
    west.rows.push([
      /./,
      () => {
        throw new Failure('password authentication failed for user "postgres"');
      },
    ]);
    await world.hook(west, 'catalog');
    expect(world.notes).toContainEqual(expect.stringContaining('client certificates wait'));
  });

  it('does not fail the deploy of a standby cluster that must be restored again', async () => {
    const { world, west } = twoSites(declared);
    for (const { follower } of west.servers) Object.assign(follower ?? {}, { fault: 'abandoned' });
    await world.hook(west, 'catalog');
    expect(world.notes).toContainEqual(expect.stringContaining('client certificates wait'));
  });
});

describe('a server that has fallen silent during a promotion', () => {
  it('is not waited for, and the others begin their backups', async () => {
    const { world, west, promote } = twoSites();
    world.before(/promotion end/, () => (west.server(2).condition = 'silent'));
    await expect(promote()).rejects.toThrow('is promoted, but west-replica1 does not answer');
    expect(systemClock.now()).toBeLessThan(120_000);
    expect(west.primary?.archive).toMatch(/^west-/);
  });

  it('is not waited for by a deploy either', async () => {
    const { world, west, promote } = twoSites();
    world.before(/promotion end/, () => (west.server(2).condition = 'silent'));
    await expect(promote()).rejects.toThrow('is promoted, but');
    await expect(world.hook(west, 'version')).rejects.toThrow('west-replica1 took no part in the promotion');
  });
});
