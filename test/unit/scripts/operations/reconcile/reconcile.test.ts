import { describe, expect, it } from 'vitest';
import { programVersion } from '../../../../../base/version.mjs';
import { recordFile, versionFile } from '../../../../../scripts/access/image/paths.js';
import { declarationRecord } from '../../../../../scripts/access/declaration-record.js';
import { repairOwnStack } from '../../../../../scripts/operations/deploy/repair-own-stack.js';
import { isInOwnStack, refuseOwnStack } from '../../../../../scripts/operations/checks/stack-kind.js';
import type { Context } from '../../fake-site.js';
import { backup, FakeWorld } from '../../fake-world.js';
import { twoSites } from '../sites/two-sites.js';

function deployed(context: Context = {}) {
  const world = new FakeWorld();
  return { world, site: world.addCluster('db', { backup, ...context }) };
}

describe('start', () => {
  it('brings back a server whose volume was emptied, with the records and the backup settings', async () => {
    const { world, site } = deployed();
    await world.start(site);
    const [intact, emptied] = [site.server(1), site.server(3)];
    emptied.loseVolume();
    await world.start(site);
    expect(site.peers).toContain(emptied);
    expect([emptied.files, emptied.backup]).toEqual([intact.files, intact.backup]);
  });

  it('sends no secrets to a silent server, and does not call that cluster healthy', async () => {
    const { world, site } = deployed();
    world.fail(/db 3 state/);
    site.server(3).loseVolume();
    await expect(world.start(site)).rejects.toThrow('db-replica2');
    expect(world.changesLike(/configure/)).toEqual([]);
  });

  it('writes no SQL in a standby cluster, and fails if that has a problem', async () => {
    const { world, west } = twoSites({ roles: { shop: {} }, pooler: true });
    await world.start(west);
    expect(world.changesLike(/sql|backup-settings/)).toEqual([]);
    Object.assign(west.server(2).follower ?? {}, { problem: 'WAL segment 7 is missing' });
    await expect(world.start(west)).rejects.toThrow('west-replica1: WAL segment 7 is missing');
  });
});

describe('a deploy', () => {
  it('by an older program changes nothing', async () => {
    const { world, site } = deployed();
    site.server(2).files.set(versionFile, '99.0.0');
    site.redeclare({ allowFrom: ['10.0.0.0/8'] });
    await expect(world.hook(site, 'join')).rejects.toThrow('99.0.0');
    expect(world.changes).toEqual([]);
  });

  it('applies nothing that no majority has stored, since a repair would take it back', async () => {
    const { world, site } = deployed();
    site.redeclare({ allowFrom: ['10.0.0.0/8'] });
    world.fail(/db [23] record declaration/);
    await expect(world.hook(site, 'join')).rejects.toThrow('cannot be written on a majority');
    expect(world.changes).toEqual(['db 1 record declaration']);
  });
});

describe('a repair from the stored declaration', () => {
  it("by a newer program does not lock out the deploy's version", async () => {
    const { world, site } = deployed();
    for (const { files } of site.servers) files.set(versionFile, '0.1.0');
    site.store(declarationRecord, { version: '0.1.0', ...site.declaration });
    await world.start(site, '0.1.0');
    expect(world.changesLike(/record (version|declaration)/)).toEqual([]);
    await world.start(site);
    expect(site.server(1).files.get(versionFile)).toBe(programVersion());
  });

  it('restores protection, and never releases it', async () => {
    const { world, site } = deployed({ protectData: true });
    await world.start(site, programVersion());
    expect(world.holders.size).toBe(4);
    site.redeclare({ protectData: false });
    await world.start(site, programVersion());
    expect(world.holders.size).toBe(4);
    await world.hook(site, 'protect');
    expect(world.holders.size).toBe(0);
  });
});

describe('a database in dropDatabases', () => {
  function withOld(context: Context = {}) {
    const { world, site } = deployed({ dropDatabases: ['old'], ...context });
    const isDropped = () => world.changesLike(/drop database "old"/).length > 0;
    const old = {
      name: 'old',
      owner: 'app',
      allowsConnections: true,
      publicRights: [],
      connecting: ['pgraft_connect'],
    };
    site.rows.push([/as "allowsConnections"/, () => (isDropped() ? [] : [old])]);
    return { world, site, isDropped };
  }

  it('is dropped by the deploy, and not by start', async () => {
    const { world, site, isDropped } = withOld();
    await world.start(site);
    expect(isDropped()).toBe(false);
    await world.hook(site, 'catalog');
    expect(isDropped()).toBe(true);
  });

  it.each([
    ['is declared', true],
    ['still holds a volume', false],
  ])('is kept while protectData %s', async (_, isDeclared) => {
    const { world, site, isDropped } = withOld();
    if (isDeclared) site.cluster.protectData = true;
    else world.holders.set('holder', site.server(1).node.volume);
    await expect(world.hook(site, 'catalog')).rejects.toThrow('protectData refuses that');
    expect(isDropped()).toBe(false);
  });
});

describe("start for a cluster of a user's stack", () => {
  function ownStack(context: Context = {}) {
    const { world, site } = deployed({ ownStack: true, ...context });
    return { world, site, repair: async () => world.command(site, async () => repairOwnStack(world.report)) };
  }

  it('starts stopped servers, and applies the stored declaration', async () => {
    const { site, repair } = ownStack({ allowFrom: ['10.0.0.0/8'] });
    site.redeclare({ allowFrom: undefined });
    for (const server of site.servers) server.condition = 'stopped';
    await repair();
    expect(site.primary?.access).toContain('10.0.0.0/8');
  });

  it('finishes an interrupted upgrade', async () => {
    const { world, site, repair } = ownStack();
    site.redeclare({ postgresVersion: 18 });
    await world.interrupt(/db 2 session commit/, async () => world.hook(site, 'join'));
    await repair();
    expect(site.peers.map(({ version }) => version)).toEqual([18, 18, 18]);
  });

  it('gives an emptied server its secrets while a container is missing, and asks for a deploy', async () => {
    const { world, site, repair } = ownStack({ nodes: 5 });
    site.server(2).condition = 'removed';
    site.server(3).loseVolume();
    await expect(repair()).rejects.toThrow('only Terraform can recreate db-replica1');
    expect(world.changesLike(/configure/)).toEqual(['db 3 configure']);
  });

  it('only judges a cluster without a declaration', async () => {
    const { world, site, repair } = ownStack();
    for (const { files } of site.servers) files.delete(recordFile(declarationRecord.name));
    await repair();
    expect([world.changes, world.notes]).toEqual([
      [],
      [expect.stringContaining('do not have the deployed settings on record yet')],
    ]);
  });

  it('does not take a declaration that it cannot read for none', async () => {
    const { site, repair } = ownStack();
    for (const id of [2, 3]) site.server(id).condition = 'silent';
    await expect(repair()).rejects.toThrow('cannot be read on a majority');
  });

  it('is the only way: the commands of a standalone cluster are refused', async () => {
    const { world, site } = ownStack();
    world.allowsTwoWriters = true;
    const standalone = world.addCluster('other');
    await expect(world.command(standalone, async ({ docker }) => isInOwnStack('other', docker))).resolves.toBe(false);
    for (const command of ['deploy', 'adopt'] as const)
      await expect(world.command(site, async ({ docker }) => refuseOwnStack('db', command, docker))).rejects.toThrow(
        'belongs to a stack of your own',
      );
  });
});
