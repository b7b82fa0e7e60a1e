/** A fork of the archives is named by the deploy that makes it and by `backups`, on played clusters. */
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { describe, expect, it, vi } from 'vitest';
import { restoreRequest } from '../../../../../cluster/settings/restore.js';
import { Engine } from '../../../../../scripts/access/engine.js';
import { command, run } from '../../../../../scripts/commands/backups.js';
import { messageOf } from '../../../../../scripts/lib/errors.js';
import { findSource } from '../../../../../scripts/operations/backups/restore-source.js';
import type { FakeSite } from '../../fake-site.js';
import { backup, FakeWorld } from '../../fake-world.js';

const sealing = { ...backup, recipients: [await identityToRecipient(await generateIdentity())] };
const [oldest, older, later] = ['shop-20261001-000000', 'shop-20261101-000000', 'shop-20270101-000000'];
const fork = 'the archives of cluster shop fork, so it is not known which has the data to go on with';

/** A cluster that is about to begin its first archive, in a folder that knows none of `stored`. */
function createdBeside(stored: readonly string[], settings: object = sealing) {
  const world = new FakeWorld();
  for (const name of stored) world.archives.set(name, { system: '6001', version: 17, end: 0, backups: 1 });
  const site = world.addCluster('shop');
  site.redeclare({ backup: settings });
  site.rows.push([/as wanted/, () => [{ wanted: site.server(1).backup !== '' }]]);
  return { world, site, inUse: () => site.server(1).archive ?? '' };
}

/** @returns its warnings */
async function deploy(world: FakeWorld, site: FakeSite): Promise<string[]> {
  world.notes.length = 0;
  await world.hook(site, 'join');
  return world.notes.filter((note) => note.startsWith('warning: '));
}

/** @returns its warnings */
async function backups(world: FakeWorld, site: FakeSite): Promise<string[]> {
  const warnings: string[] = [];
  vi.spyOn(console, 'log').mockImplementation(() => undefined);
  vi.spyOn(process.stderr, 'write').mockImplementation((line) => warnings.push(String(line).trimEnd()) > 0);
  command.parse([], { from: 'user' });
  expect(await world.command(site, run)).toBe(0);
  return warnings.filter((line) => line.startsWith('warning: '));
}

async function restoreLatest(world: FakeWorld, site: FakeSite): Promise<string> {
  site.isDestroyed = true;
  const found = world.command(site, async ({ docker }) => findSource(site.cluster, restoreRequest.parse({}), docker));
  return found.then(({ archive }) => archive.name, messageOf);
}

/** The options of each request so far that has listed the store. */
function listings() {
  const { calls } = vi.spyOn(Engine.prototype, 'run').mock;
  return calls.flatMap(([args, options]) => (args.some((arg) => arg.includes('for name in $names')) ? options : []));
}

describe('a cluster that is created again beside its former archives', () => {
  it('hears of the fork from the deploy and from backups, in the words of the refusal', async () => {
    const { world, site, inUse } = createdBeside([oldest, older]);
    const warnings = await deploy(world, site);
    expect(warnings).toEqual([
      `warning: ${fork}: ${older}, ${inUse()} (in use). After a loss, a restore to latest is refused until you give one of ` +
        'these as --from or restoreFrom.archive. If the one in use has that data and a backup, and no cluster writes to another, ' +
        `move ${oldest}*, ${older}* out of the backup store`,
    ]);
    expect(await backups(world, site)).toEqual(warnings);
    expect(await restoreLatest(world, site)).toContain(`${fork}; give one of these as --from:`);
  });

  it('has no warning and no refusal once the named archives are moved', async () => {
    const { world, site, inUse } = createdBeside([oldest, older]);
    const [warning = ''] = await deploy(world, site);
    for (const [name] of warning.matchAll(/shop-[\d-]+(?=\*)/g)) world.lost.add(name);
    expect([...world.lost]).toHaveLength(2);
    expect(await backups(world, site)).toEqual([]);
    expect(await restoreLatest(world, site)).toBe(inUse());
  });

  it('hears of it from the deploy that resumes', async () => {
    const { world, site } = createdBeside([older]);
    await world.interrupt(/store shop-.*\.json/, async () => deploy(world, site));
    expect(await deploy(world, site)).toEqual([expect.stringContaining(fork)]);
  });

  it('hears of it from backups after the loss too, when no archive is in use', async () => {
    const { world, site, inUse } = createdBeside([older]);
    await deploy(world, site);
    site.isDestroyed = true;
    const warnings = await backups(world, site);
    expect(warnings).toEqual([expect.stringContaining(`${fork}: ${older}, ${inUse()}. After a loss`)]);
    expect(warnings.join()).not.toContain('move');
  });
});

it('backups names the archive of a rehearsal, although that seems to continue the one in use', async () => {
  const { world, site, inUse } = createdBeside([]);
  await deploy(world, site);
  world.archives.set(later, world.archive(inUse()));
  const [warning] = await backups(world, site);
  expect(warning).toContain(`${fork}: ${inUse()} (in use), ${later}. `);
  expect(warning).toContain(`move ${later}* out`);
});

describe('a deploy', () => {
  it.each([
    ['is the first in its store', [], sealing],
    ['continues the one before it by name', [older], backup],
  ])('is silent if its archive %s', async (_, stored, settings) => {
    const { world, site } = createdBeside(stored, settings);
    expect(await deploy(world, site)).toEqual([]);
    expect(listings()).toHaveLength(1);
  });

  it('that begins no archive does not list the store', async () => {
    const { world, site } = createdBeside([older]);
    await deploy(world, site);
    site.redeclare({ backup: { ...sealing, days: 30 } });
    expect(await deploy(world, site)).toEqual([]);
    await world.hook(site, 'version');
    expect(listings()).toHaveLength(1);
  });

  it('changes the backup settings while the store is down, but adds no recipient', async () => {
    const { world, site } = createdBeside([]);
    await deploy(world, site);
    world.fail(/store shop-/, 'the store is away');
    site.redeclare({ backup: { ...sealing, days: 30 } });
    expect(await deploy(world, site)).toEqual([expect.stringMatching(/former settings.*the store is away$/)]);
    const recipients = [...sealing.recipients, await identityToRecipient(await generateIdentity())];
    site.redeclare({ backup: { ...sealing, recipients } });
    for (const attempt of ['first', 'second'])
      await expect(deploy(world, site), attempt).rejects.toThrow('not be sealed');
  });

  it('gives the store ten seconds, and goes on without its answer, as backups does', async () => {
    const { world, site, inUse } = createdBeside([older]);
    world.fail(/list the store/, 'the store is away');
    const unknown = 'warning: whether the archives of cluster shop fork is not known: shop-primary: the store is away';
    expect(await deploy(world, site)).toEqual([unknown]);
    expect(listings()).toMatchObject([{ deadline: 10_000 }]);
    expect(site.servers.map(({ archive }) => archive)).toEqual([inUse(), inUse(), inUse()]);
    expect(await backups(world, site)).toEqual([unknown]);
  });
});
