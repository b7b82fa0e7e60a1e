import { describe, expect, it } from 'vitest';
import { readMode } from '../../../../../scripts/access/mode.js';
import { parseRecoveryTarget } from '../../../../../scripts/operations/backups/recovery-target.js';
import { DangerousError } from '../../../../../scripts/operations/cutover/follow.js';
import { findRefusal } from '../../../../../scripts/operations/entry/enter.js';
import { fenceText, unfence } from '../../../../../scripts/operations/sites/fence.js';
import { refusePassiveSite } from '../../../../../scripts/operations/sites/refuse-recovery.js';
import { siteRefusal } from '../../../../../scripts/operations/sites/rules.js';
import { readArchives } from '../../../../../scripts/state/archives.js';
import { problemsOf } from '../../../../../scripts/status/health.js';
import { readExistingCluster } from '../../../../../scripts/access/read.js';
import { recordOf, twoSites, type TwoSites } from './two-sites.js';

const fencing = { force: true, fence: true };

async function fencedSites(): Promise<TwoSites> {
  const sites = twoSites();
  await sites.promote(fencing);
  return sites;
}

const fenceOf = ({ world, archive }: TwoSites) => world.storeFiles.get(`${archive}.fenced`);
const takeBack = async ({ world, east }: TwoSites) => world.command(east, async (live) => unfence(live, world.report));
const modeOfEast = async ({ world, east }: TwoSites) =>
  world.command(east, async ({ docker }) => readMode('east', docker));
const problemsOfEast = async ({ world, east }: TwoSites) => problemsOf(await world.command(east, readExistingCluster));

describe('promote --force (R50)', () => {
  it('stops no source without --fence, and names that', async () => {
    const sites = twoSites();
    await sites.promote({ force: true });
    expect([fenceOf(sites), sites.east.primary?.id]).toEqual([undefined, 1]);
    expect(sites.world.notes.join()).toContain('promote -- --force --fence');
  });

  it("writes the fence only once the target accepts writes, with the key of the source's archive", async () => {
    const sites = twoSites();
    const { world, west, archive } = sites;
    let writer: number | undefined;
    world.before(/store .*fenced/, () => (writer = west.primary?.id));
    await sites.promote(fencing);
    const id = fenceOf(sites)?.split(' ')[1] ?? '';
    expect(writer).toBeDefined();
    expect(readArchives('east').map((one) => fenceText(one, 'west', id))).toEqual([fenceOf(sites)]);
    expect(world.storeFiles.has(`${archive}.demoted`)).toBe(false);
  });

  it('finishes the promotion and then fails if the store takes no fence; a repetition fails until it does', async () => {
    const sites = twoSites();
    const repair = sites.world.fail(/store .*fenced/);
    await expect(sites.promote(fencing)).rejects.toThrow(
      /cluster west is promoted and accepts writes, but .* not fenced: cluster east .*promote -- --force --fence/,
    );
    expect(recordOf(sites.west).promotion?.isFinished).toBe(true);
    expect(problemsOf(await sites.world.command(sites.west, readExistingCluster))).toEqual([]);
    expect(sites.world.notes.join()).toContain('warning: cluster east might still accept writes');
    await expect(sites.promote(fencing)).rejects.toThrow('is not confirmed to be in the backup store');
    repair();
    await sites.promote(fencing);
    expect(sites.east.primary).toBeUndefined();
  });

  it('names the missing fence too if the rest of the promotion fails', async () => {
    const sites = twoSites();
    sites.world.fail(/store .*fenced/);
    sites.west.server(3).condition = 'stopped';
    await expect(sites.promote(fencing)).rejects.toThrow(/does not run[^]*not fenced.*promote -- --force --fence/);
  });

  it('repeats the options in its advice after a failure', async () => {
    const sites = twoSites();
    const time = '4102444800.250125';
    const advice = "promote -- --force --to '2100-01-01 00:00:00.250125+00' --allow-partial --fence";
    const repair = sites.world.fail(/promotion end/);
    await expect(sites.promote({ ...fencing, allowPartial: true, time })).rejects.toThrow(`${advice} again`);
    repair();
    await expect(sites.promote({ ...fencing, allowPartial: true, time: '4102444801.000' })).rejects.toThrow(
      `${advice} to finish it`,
    );
    expect(parseRecoveryTarget('2100-01-01 00:00:00.250125+00')).toMatchObject({
      at: 4102444800250,
      microseconds: '125',
    });
  });

  it('keeps --fence when it advises --allow-partial', async () => {
    const sites = twoSites();
    Object.assign(sites.west.server(1).follower ?? {}, { problem: 'WAL segment 7 is missing' });
    await expect(sites.promote(fencing)).rejects.toThrow('promote -- --force --allow-partial --fence');
  });

  it('writes the fence when it resumes', async () => {
    const sites = twoSites();
    await sites.world.interrupt(/store .*fenced/, async () => sites.promote(fencing));
    await sites.promote(fencing);
    expect(fenceOf(sites)).toMatch(/^west /);
  });

  it('writes none later for a target that accepts no writes', async () => {
    const sites = twoSites();
    await sites.promote({ force: true });
    for (const server of sites.west.servers) server.isDemoted = true;
    await expect(sites.promote(fencing)).rejects.toThrow('no server of cluster west accepts writes');
    expect(fenceOf(sites)).toBeUndefined();
  });

  it('writes none after a planned move', async () => {
    const sites = twoSites();
    await sites.promote();
    await expect(sites.promote(fencing)).rejects.toThrow('nothing to promote');
  });
});

describe('a fenced cluster', () => {
  it('is unhealthy, and commands that need a primary say why', async () => {
    const sites = await fencedSites();
    const { world, east } = sites;
    expect(await problemsOfEast(sites)).toEqual([expect.stringMatching(/fenced by cluster west.*--unfence/)]);
    const refusal = await world.command(east, async ({ docker }) => findRefusal('backup', 'east', docker));
    expect(refusal).toMatch(/cluster east is fenced .*--unfence/);
  });

  it('is deployed only with standbyOf and all of its voters', async () => {
    const sites = await fencedSites();
    const [{ site }, { cluster }] = [await modeOfEast(sites), sites.east];
    expect(siteRefusal(cluster, site)).toBeUndefined();
    expect(siteRefusal({ prefix: 'east', nodes: cluster.nodes }, site)).toContain('is fenced');
    expect(siteRefusal({ ...cluster, nodes: cluster.nodes.slice(1) }, site)).toContain('is fenced');
  });

  it('is not recovered, even from its last server', async () => {
    const { world, east } = await fencedSites();
    for (const id of [1, 2]) east.server(id).condition = 'silent';
    await expect(world.command(east, refusePassiveSite)).rejects.toThrow('is fenced');
  });

  it('is not recovered from a server that has missed the fence, while those with the mark are stopped', async () => {
    const sites = twoSites();
    const { world, east } = sites;
    east.server(3).condition = 'stopped';
    await sites.promote(fencing);
    world.storeFiles.delete(`${sites.archive}.fenced`);
    for (const { id } of east.servers) east.server(id).condition = id === 3 ? 'running' : 'stopped';
    await expect(world.command(east, refusePassiveSite)).rejects.toThrow('cluster east is fenced');
  });

  it('gives its data up only as Dangerous, and is not stopped by that fence after the way back', async () => {
    const sites = await fencedSites();
    const { east } = sites;
    await expect(sites.follow(east)).rejects.toThrow(DangerousError);
    await sites.follow(east, { allowDangerous: true });
    await sites.promote({}, east);
    expect([fenceOf(sites), (await modeOfEast(sites)).mode]).toEqual([expect.stringMatching(/^west /), 'serving']);
  });
});

describe('promote --unfence', () => {
  it('has the cluster accept writes again', async () => {
    const sites = await fencedSites();
    await takeBack(sites);
    expect([fenceOf(sites), await problemsOfEast(sites)]).toEqual(['\n', []]);
  });

  it('lifts no mark while the store keeps the fence', async () => {
    const sites = await fencedSites();
    sites.world.fail(/store .*fenced/);
    await expect(takeBack(sites)).rejects.toThrow();
    expect(sites.world.changesLike(/fence lift/)).toEqual([]);
  });

  it('names a server that has missed it; the cluster then counts as serving, and a repetition lifts the last mark', async () => {
    const sites = await fencedSites();
    const late = sites.east.server(3);
    late.condition = 'stopped';
    await expect(takeBack(sites)).rejects.toThrow(`${late.node.container} does not answer`);
    late.condition = 'running';
    expect((await modeOfEast(sites)).mode).toBe('serving');
    expect(await problemsOfEast(sites)).toEqual([expect.stringMatching(/replica2: it is fenced.*--unfence/)]);
    await takeBack(sites);
    expect(await problemsOfEast(sites)).toEqual([]);
  });

  it('takes no planned demotion back', async () => {
    const sites = twoSites();
    await sites.promote();
    await expect(takeBack(sites)).rejects.toThrow('is demoted in favour of cluster west');
  });
});
