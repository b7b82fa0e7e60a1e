/** What the reconciler sends. On distant machines each request takes a good part of a second, so none may be added unseen. */
import { describe, expect, it } from 'vitest';
import { declarationRecord } from '../../../../../scripts/access/declaration-record.js';
import { identityRecord } from '../../../../../scripts/access/identity.js';
import { recordFile } from '../../../../../scripts/access/image/paths.js';
import { form } from '../../../../../scripts/operations/reconcile/form.js';
import { readSecrets, secretsPath, writeSecrets } from '../../../../../scripts/state/secrets.js';
import { passwords } from '../../fake-site-node.js';
import type { Context } from '../../fake-site.js';
import { backup, FakeWorld } from '../../fake-world.js';

async function deployed(context: Context = {}) {
  const world = new FakeWorld();
  const site = world.addCluster('db', context);
  await world.hook(site, 'join', form);
  await world.hook(site, 'version');
  await world.start(site);
  world.changes.length = 0;
  return { world, site };
}

describe('a deploy of work_mem', () => {
  it.each([
    [
      'without backups',
      {},
      {
        join: { commands: 7, logins: 2, containers: 0, queries: 8 },
        version: { commands: 2, logins: 1, containers: 0, queries: 4 },
        closing: { commands: 5, logins: 2, containers: 0, queries: 11 },
      },
    ],
    [
      'with backups',
      { backup },
      {
        join: { commands: 8, logins: 2, containers: 0, queries: 8 },
        version: { commands: 3, logins: 1, containers: 0, queries: 8 },
        closing: { commands: 6, logins: 2, containers: 0, queries: 11 },
      },
    ],
  ])('%s sends the primary and its engine no more than this', async (_, context, expected) => {
    const { world, site } = await deployed(context);
    site.redeclare({ postgresSettings: { work_mem: '8MB' } });
    expect({
      join: await world.count(site, async () => world.hook(site, 'join', form)),
      version: await world.count(site, async () => world.hook(site, 'version')),
      closing: await world.count(site, async () => world.start(site)),
    }).toEqual(expected);
    for (const server of site.servers) expect(server.reloadable).toContain("work_mem = '8MB'");
    expect(site.durable(declarationRecord)?.cluster.reloadable).toContain("work_mem = '8MB'");
  });
});

describe('a step', () => {
  it('with nothing to do changes no server', async () => {
    const { world, site } = await deployed({ protectData: true });
    await world.hook(site, 'join', form);
    await world.hook(site, 'version');
    await world.start(site);
    expect(world.changes).toEqual([]);
    expect(await world.count(site, async () => world.hook(site, 'protect'))).toMatchObject({ commands: 1, logins: 0 });
  });

  it('sends the settings to the server whose file is damaged, although its text is the declared one', async () => {
    const { world, site } = await deployed();
    site.server(2).hasDamagedSettings = true;
    await world.start(site);
    expect(world.changes).toEqual(['db 2 settings']);
  });

  it('sends the backup settings again if one server has another schedule', async () => {
    const { world, site } = await deployed({ backup });
    const [server, declared] = [site.server(3), site.server(3).backup];
    server.backup = declared.replace(/^schedule=.*/m, 'schedule=never');
    await world.start(site);
    expect(server.backup).toBe(declared);
  });

  it('corrects a password in secrets.json once a primary confirms another one', async () => {
    const { world, site } = await deployed();
    const path = secretsPath(site.prefix);
    const right = readSecrets(path);
    // after the pass has refreshed the file, as if no primary had been elected by then
    site.server(2).hasDamagedSettings = true;
    site.server(3).isConfigured = false;
    world.before(/db 2 settings/, () => {
      if (right !== undefined) writeSecrets(path, { ...right, application_password: 'wrong' });
    });
    await world.start(site);
    expect(readSecrets(path)?.application_password).toBe(passwords.app);
  });

  it('does not take a silent server for one that needs nothing', async () => {
    const { world, site } = await deployed();
    site.server(3).condition = 'silent';
    await expect(world.hook(site, 'protect')).rejects.toThrow('protectData cannot be applied: db-replica2');
  });

  it('does not take back a record that another hook has written since the observation', async () => {
    const { world, site } = await deployed();
    site.store(identityRecord, { id: 'former' });
    site.server(3).files.delete(recordFile(identityRecord.name));
    site.redeclare({ postgresSettings: { work_mem: '8MB' } });
    world.before(/db 3 settings/, () => {
      site.store(identityRecord, { id: 'newer' });
    });
    await world.hook(site, 'join', form);
    for (const { files } of site.servers) expect(files.get(recordFile(identityRecord.name))).toContain('newer');
  });
});
