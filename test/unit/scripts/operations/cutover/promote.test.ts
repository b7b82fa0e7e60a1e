import { describe, expect, it } from 'vitest';
import { readServerRecords } from '../../../../../scripts/access/server-records.js';
import { siteRecord } from '../../../../../scripts/access/site.js';
import { lsnOf } from '../../../../../scripts/lib/lsn.js';
import { readFollowedKeys, saveFollowedKeys } from '../../../../../scripts/operations/backups/followed-keys.js';
import { lastCommit } from '../../fake-site-node.js';
import { afterAcceptance, beforeAcceptance, grave, recordOf, twoSites, type TwoSites } from '../sites/two-sites.js';

/** The world itself fails a test in which both sites have accepted writes at any moment. */
function expectMoved({ east, west }: TwoSites): void {
  expect([east.primary?.id, west.primary !== undefined]).toEqual([undefined, true]);
  expect(west.begunAt).toBeGreaterThanOrEqual(east.acknowledged);
  expect(west.groups).toHaveLength(1);
}

describe('a planned promotion (R46)', () => {
  it('moves every acknowledged write, and leaves the source demoted in its volumes, its record and its archive', async () => {
    const sites = twoSites();
    const { world, east, west, archive } = sites;
    await sites.promote();
    expectMoved(sites);
    expect(east.servers.map(({ isDemoted }) => isDemoted)).toEqual([true, true, true]);
    expect(world.storeFiles.get(`${archive}.demoted`)).toBe('west\n');
    const { promotion, following } = recordOf(west);
    expect([following, promotion?.isFinished]).toEqual([undefined, true]);
    expect(recordOf(east).demotion).toMatchObject({ id: promotion?.id, promotedAt: promotion?.plan?.acceptedAt });
    expect(west.primary?.archive).toMatch(/^west-/);
  });

  it('has each decision on a majority of the volumes before it acts on it', async () => {
    const { world, east, west, promote } = twoSites();
    const seen: Record<string, unknown> = {};
    world.before(/east . record site/, () => (seen['demotion'] = recordOf(west).promotion?.stage));
    world.before(/demotion stop/, () => (seen['stop'] = recordOf(east).demotion?.target));
    world.before(/demotion archive/, () => (seen['archive'] = recordOf(east).demotion?.end?.lsn));
    world.before(/promotion end/, () => (seen['end'] = recordOf(west).promotion?.stage));
    world.before(/promotion seed/, () => (seen['seed'] = recordOf(west).promotion?.donor?.id));
    await promote();
    const archive = lsnOf(east.acknowledged);
    expect(seen).toEqual({ demotion: 'asked', stop: 'west', archive, end: 'accepted', seed: 1 });
  });

  it.each(['before it', 'while the target catches up'])('is refused for a migration that begins %s', async (when) => {
    const { world, east, promote } = twoSites();
    const begin = () => east.rows.push([/marks_migrations/, () => [{ who: 'a migration', seconds: 1 }]]);
    if (when === 'before it') begin();
    else world.before(/west . record site/, begin);
    await expect(promote()).rejects.toThrow(/last seen: a migration; .*cluster east was not demoted/);
    expect([east.primary?.id, recordOf(east).demotion]).toEqual([1, undefined]);
  });

  it('causes no failover in the source', async () => {
    const { east, promote } = twoSites();
    await promote();
    expect(east.promotions).toHaveLength(1);
  });

  it('ends the delay of a delayed copy', async () => {
    const sites = twoSites({ standbyOf: { cluster: 'east', delay: '1h' } });
    await sites.world.start(sites.west);
    expect(sites.west.server(2).follower?.delay).toBe(3_600);
    await sites.promote();
    expectMoved(sites);
  });

  it("keeps the key of the source's archive, which has the only backups at first", async () => {
    const { world, west, archive, promote } = twoSites();
    await promote();
    const records = await world.command(west, async ({ docker }) => readServerRecords('west', docker));
    saveFollowedKeys('north', records);
    expect(readFollowedKeys('north', 'east').map(({ name }) => name)).toEqual([archive]);
  });

  it('founds the group without a report replica, which is added afterwards', async () => {
    const { world, west, promote } = twoSites({ nodes: 4, reportReplicas: [4] });
    await promote();
    expect(west.server(1).founders).toEqual([1, 2, 3]);
    expect(west.members).toEqual([1, 2, 3, 4]);
    expect(world.changesLike(/west 4 promotion/)).toEqual(['west 4 promotion join']);
  });

  it('leaves nothing for the next start once that replica is a member', async () => {
    const { west, promote } = twoSites({ nodes: 4, reportReplicas: [4] });
    await promote();
    expect(recordOf(west).promotion).toMatchObject({ isFinished: true, latecomers: [] });
  });
});

describe('a planned promotion is refused while the source serves', () => {
  const follower = ({ west }: TwoSites, changes: object) => Object.assign(west.server(2).follower ?? {}, changes);
  const demotion = { id: 'a', target: 'north', voters: [1, 2, 3] };

  it.each<[string, (sites: TwoSites) => unknown, RegExp]>([
    ['a server of the source is down', ({ east }) => (east.server(3).condition = 'stopped'), /east is not healthy/],
    ['a server of the target is silent', ({ west }) => (west.server(3).condition = 'silent'), /it needs 3 servers/],
    [
      'a server of the target has replayed abandoned WAL',
      (sites) => follower(sites, { fault: 'abandoned' }),
      /cannot be promoted: abandoned/,
    ],
    [
      'the archive lacks WAL',
      (sites) => follower(sites, { problem: 'WAL segment 7 is missing' }),
      /may lack archived commits/,
    ],
    [
      'a server of the target does not catch up',
      ({ west }) => (west.server(2).isStuck = true),
      /west-replica1 to replay/,
    ],
    [
      'the source has a logical slot',
      ({ east }) => east.rows.push([/slot_type = 'logical'/, () => [{ name: 'kafka' }]]),
      /logical slots \(kafka\)/,
    ],
    [
      'the source has an older image',
      ({ world }) => world.fail(/east 2 demotion check/, 'pgraft-node: unknown command'),
      /older image/,
    ],
    [
      'the source is demoted for another target',
      ({ east }) => {
        east.store(siteRecord, { demotion });
      },
      /another promotion, that of cluster north/,
    ],
    [
      'the source is a standby itself',
      ({ east, west }) => {
        east.store(siteRecord, recordOf(west));
      },
      /is a standby itself/,
    ],
    [
      'the source writes to another archive',
      ({ east }) => east.servers.map((one) => (one.backup = one.backup.replace('/east-2026', '/east-2027'))),
      /writes to archive east-2027/,
    ],
    ['the store cannot be read', ({ world }) => (world.storeProblem = 'access denied'), /access denied/],
  ])('if %s', async (_, arrange, refusal) => {
    const sites = twoSites();
    arrange(sites);
    await expect(sites.promote()).rejects.toThrow(refusal);
    expect(sites.world.changesLike(grave)).toEqual([]);
  });

  it.each(['west', 'east'])('if no majority of %s takes its record', async (prefix) => {
    const { world, east, promote } = twoSites();
    world.fail(new RegExp(`${prefix} [23] record site`));
    await expect(promote()).rejects.toThrow('cannot be written on a majority');
    expect(world.changesLike(/demotion/)).toEqual([]);
    expect(east.primary?.id).toBe(1);
  });

  it('if the cluster follows none', async () => {
    const { world, east, promote } = twoSites();
    await expect(promote({ force: true }, east)).rejects.toThrow('cluster east is not a standby cluster');
    expect(world.changes).toEqual([]);
  });
});

describe('a planned promotion is not accepted', () => {
  it.each<[string, RegExp, (sites: TwoSites) => unknown, string]>([
    [
      'only a minority of the source has stopped',
      /east . record site/,
      ({ world }) => world.fail(/east [12] demotion stop/),
      'the demotion of cluster east is not finished: it needs a majority',
    ],
    ['the last WAL is not archived', /demotion stop/, ({ world }) => world.fail(/demotion archive/), 'no space left'],
    [
      'the archive does not get its mark',
      /demotion stop/,
      ({ world }) => world.fail(/store .*demoted/),
      'no space left',
    ],
    [
      'only a minority of the target has the last WAL',
      /demotion stop/,
      ({ west }) => [2, 3].map((id) => (west.server(id).isStuck = true)),
      'to replay the archive',
    ],
    [
      'the target has that position on another timeline',
      /demotion archive/,
      ({ east }) => east.servers.map((one) => (one.timeline = 3)),
      'to replay the archive',
    ],
  ])('if %s', async (_, moment, arrange, cause) => {
    const sites = twoSites();
    const { world, west } = sites;
    world.before(moment, () => arrange(sites));
    await expect(sites.promote()).rejects.toThrow(new RegExp(`${cause}[^]*--undo returns to cluster east`));
    expect(recordOf(west).promotion?.stage).toBe('asked');
    expect(world.changesLike(/promotion/)).toEqual([]);
  });

  it('if the source is demoted for an earlier life of the target, which may have accepted writes', async () => {
    const { world, west, promote } = twoSites();
    const { following } = recordOf(west);
    await world.interrupt(/demotion archive/, promote);
    west.store(siteRecord, { following });
    await expect(promote()).rejects.toThrow('is demoted by an earlier promotion');
    expect(west.primary).toBeUndefined();
  });
});

describe('a planned promotion goes on', () => {
  it("without the source's primary, if that falls silent at the demotion", async () => {
    const sites = twoSites();
    sites.world.before(/demotion stop/, () => (sites.east.server(1).condition = 'silent'));
    await sites.promote();
    expectMoved(sites);
  });

  it('and marks a server that has missed the demotion, as soon as that answers', async () => {
    const { world, east, promote } = twoSites();
    world.before(/promotion seed/, world.fail(/east 3 demotion stop/));
    await promote();
    expect(east.server(3).isDemoted).toBe(true);
  });

  it('from the server that has come furthest, which the others copy', async () => {
    const sites = twoSites();
    const { world, west } = sites;
    world.before(/demotion stop/, () => (west.server(1).isStuck = true));
    world.before(/promotion seed/, () => (west.server(1).isStuck = false));
    await sites.promote();
    expectMoved(sites);
    expect(world.notes).toContainEqual(expect.stringContaining('west-primary copies all data from west-replica1'));
  });

  it('without a silent server of the target, which start adds later', async () => {
    const sites = twoSites();
    const { world, west } = sites;
    world.before(/promotion end/, () => (west.server(2).condition = 'silent'));
    await expect(sites.promote()).rejects.toThrow('cluster west is promoted, but');
    expectMoved(sites);
    expect(west.members).toEqual([1, 3]);
    west.server(2).condition = 'running';
    await world.start(west);
    expect(west.peers).toHaveLength(3);
    expect(west.members).toContain(2);
  });

  it('without telling a source that has gone, and tells it in the next run', async () => {
    const { world, east, promote } = twoSites();
    world.before(/promotion seed/, () => east.servers.map((one) => (one.condition = 'silent')));
    await promote();
    expect(world.notes).toContainEqual(expect.stringContaining('cluster east stays demoted, and does not know'));
    for (const one of east.servers) one.condition = 'running';
    await promote();
    expect(recordOf(east).demotion?.promotedAt).toBeDefined();
  });
});

describe('an accepted promotion forms no group', () => {
  it('of a minority', async () => {
    const { world, west, promote } = twoSites();
    world.before(/promotion end/, () => [2, 3].map((id) => (west.server(id).condition = 'silent')));
    await expect(promote()).rejects.toThrow('too few servers have finished replaying WAL');
    expect(world.changesLike(/promotion (seed|join)/)).toEqual([]);
  });

  it("of servers whose WAL ends before the source's", async () => {
    const { world, west, promote } = twoSites();
    world.before(/promotion end/, () => west.servers.map((one) => Object.assign(one, { wal: 8, isStuck: true })));
    await expect(promote()).rejects.toThrow('their WAL ends before that');
    expect(world.changesLike(/promotion (seed|join)/)).toEqual([]);
  });
});

describe('an interrupted promotion', () => {
  it.each([...beforeAcceptance, ...afterAcceptance])('is finished by the next run, if %s', async (_, point) => {
    const sites = twoSites();
    await sites.world.interrupt(point, sites.promote);
    await sites.promote();
    expectMoved(sites);
    expect(recordOf(sites.east).demotion?.promotedAt).toBeDefined();
    expect(sites.west.primary?.archive).toMatch(/^west-/);
  });

  it('needs only a majority of each cluster then', async () => {
    const sites = twoSites();
    const { world, east, west } = sites;
    await world.interrupt(/demotion archive/, sites.promote);
    east.server(1).condition = 'silent';
    west.server(3).condition = 'stopped';
    await expect(sites.promote()).rejects.toThrow('cluster west is promoted, but west-replica2 does not run');
    expectMoved(sites);
  });

  it('replaces a lost donor that nobody has joined, by a group with another key', async () => {
    const sites = twoSites();
    const { world, west } = sites;
    await world.interrupt(/promotion join/, sites.promote);
    const key = recordOf(west).promotion?.plan?.raftKey;
    west.server(1).condition = 'silent';
    await expect(sites.promote()).rejects.toThrow('cluster west is promoted, but');
    expectMoved(sites);
    expect(west.groups).not.toContain(key);
  });

  it('keeps the group whose silent founders may have accepted writes, although the others are a majority', async () => {
    const { world, west, promote } = twoSites({ nodes: 5 });
    const set = (condition: 'silent' | 'running', ...ids: number[]) => {
      for (const id of ids) west.server(id).condition = condition;
    };
    world.before(/promotion end/, () => {
      set('silent', 4, 5);
    });
    const repair = world.fail(/west 3 promotion join/);
    await world.interrupt(/record archives/, promote);
    repair();
    set('silent', 1, 2);
    set('running', 4, 5);
    await expect(promote()).rejects.toThrow('again: it resumes from here');
    expect(west.groups).toHaveLength(1);
  });

  it('keeps the group of a silent donor that a majority may have joined', async () => {
    const { world, west, promote } = twoSites();
    await world.interrupt(/west 3 promotion join/, promote);
    west.server(1).condition = 'silent';
    const before = world.changes.length;
    await expect(promote()).rejects.toThrow('again: it resumes from here');
    expect(world.changes.slice(before).filter((one) => /promotion (seed|join)/.test(one))).toEqual([]);
    expect(recordOf(west).promotion?.donor?.id).toBe(1);
  });
});

describe('a forced promotion', () => {
  const force = true;

  it('takes all that is archived, needs a majority and no source, and warns of that source', async () => {
    const { world, east, west, archive, promote } = twoSites();
    world.archive(archive).end = east.acknowledged;
    for (const one of east.servers) one.condition = 'silent';
    west.server(3).condition = 'stopped';
    await expect(promote({ force })).rejects.toThrow('cluster west is promoted, but west-replica2 does not run');
    expect(west.begunAt).toBe(east.acknowledged);
    expect(world.changesLike(/^east/)).toEqual([]);
    expect(world.changesLike(/promotion seed/)).toEqual(['west 1 promotion seed forced']);
    expect(world.notes).toContainEqual(expect.stringContaining('cluster east may still accept writes'));
  });

  it('is refused for a minority', async () => {
    const { world, west, promote } = twoSites();
    world.fail(/west [23] follow poll/);
    await expect(promote({ force, allowPartial: true })).rejects.toThrow('it needs 2 servers');
    expect([world.changes, west.primary]).toEqual([[], undefined]);
  });

  it('gives up archived commits only with --allow-partial', async () => {
    const { world, west, promote } = twoSites();
    for (const { follower } of west.servers) Object.assign(follower ?? {}, { problem: 'WAL segment 7 is missing' });
    await expect(promote({ force })).rejects.toThrow('may lack archived commits');
    expect(world.changes).toEqual([]);
    await promote({ force, allowPartial: true });
    expect(west.primary?.id).toBe(1);
  });

  it('never takes data that a failover of the source has abandoned', async () => {
    const { world, west, promote } = twoSites();
    Object.assign(west.server(3).follower ?? {}, { fault: 'abandoned' });
    await expect(promote({ force, allowPartial: true })).rejects.toThrow('west-replica2 cannot be promoted');
    expect(world.changes).toEqual([]);
  });

  it('to a time replays nothing beforehand, and takes no other time once it is accepted', async () => {
    const { world, east, west, archive, promote } = twoSites();
    const time = String(lastCommit + 60);
    await world.interrupt(/promotion end/, async () => promote({ force, time }));
    expect(world.changesLike(/follow set/)).toEqual([]);
    await expect(promote({ force, time: String(lastCommit + 61) })).rejects.toThrow(
      'its target time cannot be changed',
    );
    world.archive(archive).end = east.acknowledged;
    await promote();
    expect(world.changesLike(/west 1 promotion end/)).toEqual([`west 1 promotion end - ${time} whole`]);
    expect([west.primary?.id, east.primary?.id]).toEqual([1, 1]);
  });

  it('to a time that the data has passed is refused, and the replay goes on', async () => {
    const { world, west, promote } = twoSites();
    await expect(promote({ force, time: String(lastCommit - 1) })).rejects.toThrow(
      'has already replayed past that time',
    );
    expect(world.changesLike(grave)).toEqual([]);
    expect(west.servers.map(({ follower }) => follower?.isPaused)).toEqual([false, false, false]);
  });
});
