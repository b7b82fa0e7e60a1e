import { describe, expect, it } from 'vitest';
import { readSite, siteRecord } from '../../../../../scripts/access/site.js';
import type { Point } from '../../fake-world.js';
import { afterAcceptance, beforeAcceptance, recordOf, twoSites, type TwoSites } from './two-sites.js';

/** A promotion is killed when its source has archived all, and neither cluster accepts writes. */
async function demoted(): Promise<TwoSites> {
  const sites = twoSites();
  const { world } = sites;
  await world.interrupt([/store .*demoted/, /record site/], sites.promote);
  world.changes.length = 0;
  return sites;
}

function expectReturned({ world, east, west, archive }: TwoSites): void {
  expect([east.peers.length, east.primary !== undefined, west.groups]).toEqual([3, true, []]);
  expect([recordOf(east), Object.keys(recordOf(west))]).toEqual([{}, ['following']]);
  expect(world.storeFiles.get(`${archive}.demoted`)).toBe('\n');
}

describe('the undo of a promotion (R46)', () => {
  it('refuses it durably before it lifts a mark', async () => {
    const sites = await demoted();
    let stage: string | undefined;
    sites.world.before(/^east/, () => (stage = recordOf(sites.west).promotion?.stage));
    await expect(sites.undo()).resolves.toContain('Cluster east accepts writes again');
    expect(stage).toBe('refused');
    expectReturned(sites);
  });

  it.each(beforeAcceptance)('returns to the source, if %s', async (_, point) => {
    const sites = twoSites();
    await sites.world.interrupt(point, sites.promote);
    await sites.undo();
    expectReturned(sites);
  });

  it.each(afterAcceptance.slice(0, 4))('is too late, if %s', async (_, point) => {
    const { world, promote, undo } = twoSites();
    await world.interrupt(point, promote);
    await expect(undo()).rejects.toThrow('cannot be undone');
    expect(world.changesLike(/demotion lift/)).toEqual([]);
  });

  describe.each<[string, Point]>([
    ['a minority has the refusal', /west 2 record site/],
    ['one mark is lifted', [/demotion lift/, /demotion lift/]],
    ['a minority has forgotten the demotion', /east 2 record site/],
    ['only the archive has its mark', /store .*demoted/],
  ])('that was killed when %s', (_, point) => {
    it('is finished by the next one', async () => {
      const sites = await demoted();
      await sites.world.interrupt(point, sites.undo);
      await sites.undo();
      expectReturned(sites);
    });

    it('is followed by a promotion with another id, which loses no write', async () => {
      const { world, east, west, undo, promote } = await demoted();
      const refused = recordOf(west).promotion?.id;
      await world.interrupt(point, undo);
      await promote();
      expect(west.begunAt).toBe(east.acknowledged);
      expect(recordOf(west).promotion?.id).not.toBe(refused);
    });
  });

  it('leaves no record of the demotion that counts again when the only server without it fails', async () => {
    const { world, east, undo } = await demoted();
    const repair = world.fail(/east [23] record site/);
    await expect(undo()).rejects.toThrow('cannot be written on a majority');
    repair();
    await undo();
    east.server(1).condition = 'silent';
    await expect(world.command(east, async ({ docker }) => readSite('east', docker))).resolves.toEqual({});
  });

  it('does not spread a demotion that only a stopped server has', async () => {
    const { world, east, promote, undo } = twoSites();
    const repair = world.fail(/east [23] record site/);
    await expect(promote()).rejects.toThrow('cannot be written on a majority');
    repair();
    east.server(1).condition = 'stopped';
    await expect(undo()).rejects.toThrow('east-primary');
    east.server(1).condition = 'running';
    await expect(world.command(east, async ({ docker }) => readSite('east', docker))).resolves.toEqual({});
  });

  it('brings the declared delay back', async () => {
    const { world, west, promote, undo } = twoSites({ standbyOf: { cluster: 'east', delay: '1h' } });
    await world.interrupt(/demotion archive/, promote);
    await undo();
    expect(west.servers.map(({ follower }) => follower?.delay)).toEqual([3_600, 3_600, 3_600]);
  });
});

describe('an undo lifts no mark', () => {
  it.each<[string, (sites: TwoSites) => unknown, string]>([
    [
      'a server of the target is silent',
      ({ west }) => (west.server(3).condition = 'silent'),
      'every server of cluster west has to answer',
    ],
    [
      'a server of the source is silent',
      ({ east }) => (east.server(3).condition = 'silent'),
      'every server of cluster east has to answer',
    ],
    [
      'a voter of the source has no container',
      ({ east }) => (east.server(3).condition = 'removed'),
      'every server of cluster east has to answer',
    ],
    [
      'a server of the target has ended its recovery',
      ({ west }) => Object.assign(west.server(3).follower ?? {}, { promotion: 'ended' }),
      'cannot be undone',
    ],
    [
      'no majority takes the refusal',
      ({ world }) => world.fail(/west [23] record site/),
      'cannot be written on a majority',
    ],
    [
      'the demotion is of an earlier life of the target',
      ({ west }) => {
        west.store(siteRecord, { following: recordOf(west).following });
      },
      'demoted by another promotion',
    ],
  ])('if %s', async (_, arrange, refusal) => {
    const sites = await demoted();
    arrange(sites);
    await expect(sites.undo()).rejects.toThrow(refusal);
    expect(sites.world.changesLike(/^east/)).toEqual([]);
  });

  it('if the promotion is finished', async () => {
    const { world, promote, undo } = twoSites();
    await promote();
    await expect(undo()).rejects.toThrow('cannot be undone');
    expect(world.changesLike(/demotion lift/)).toEqual([]);
  });
});

describe('the election after an undo', () => {
  const segment = 2 ** 24;

  it('is held without a server that has missed the demotion, and has WAL beyond the archive', async () => {
    const sites = twoSites();
    const { world, east } = sites;
    world.before(/demotion stop/, () => (east.server(1).condition = 'silent'));
    await world.interrupt(/demotion archive/, sites.promote);
    Object.assign(east.server(1), { condition: 'running', wal: east.acknowledged + segment });
    await sites.undo();
    expect(east.primary?.id).not.toBe(1);
    expect(world.changesLike(/pgraft_archive_gaps/)).toEqual([]);
    expectReturned(sites);
  });

  it('records a gap in the archive, if the new timeline begins in a later segment', async () => {
    const { world, east, undo } = await demoted();
    for (const server of east.servers) server.wal += segment;
    await undo();
    expect(world.changesLike(/insert into public.pgraft_archive_gaps/)).toHaveLength(1);
    expect(world.notes).toContainEqual(expect.stringContaining('counts as a gap in the archive'));
  });

  it('leaves the source writable, and says so, if the store keeps its mark', async () => {
    const { world, east, undo } = await demoted();
    world.fail(/store .*demoted/);
    await expect(undo()).rejects.toThrow('accepts writes, but its archive might still record the demotion');
    expect([east.primary !== undefined, recordOf(east)]).toEqual([true, {}]);
  });
});
