/** Which roles the reconciler has locked out. What a lock does is in extension/server/open-sessions.test.ts. */
import { beforeEach, expect, it, vi } from 'vitest';
import { applyCatalog } from '../../../../../scripts/catalog/apply.js';
import { FakeWorld } from '../../fake-world.js';
import { twoSites } from '../sites/two-sites.js';

vi.mock('../../../../../scripts/catalog/apply.js');

const apply = vi.mocked(applyCatalog);
const roles = { shop: {}, analyst: {} };
const lockedOut = () => apply.mock.calls.flatMap(([{ removed = [] }]) => removed);

beforeEach(() => {
  apply.mockReset();
});

async function deployed() {
  const world = new FakeWorld();
  const site = world.addCluster('db', { roles });
  await world.hook(site, 'catalog');
  return { world, site };
}

it('locks out a removed role once, although an earlier hook has stored the new declaration', async () => {
  const { world, site } = await deployed();
  site.redeclare({ roles: { shop: {} } });
  for (const hook of ['join', 'catalog', 'version'] as const) await world.hook(site, hook);
  await world.start(site);
  expect(lockedOut()).toEqual(['analyst']);
});

it('locks out the last roles, for which the hook Catalog no longer runs', async () => {
  const { world, site } = await deployed();
  site.redeclare({ roles: undefined });
  await world.hook(site, 'version');
  expect(lockedOut()).toEqual(['analyst', 'shop']);
});

it('remembers the role after a failed deploy, also for a repair from the stored declaration', async () => {
  const { world, site } = await deployed();
  site.redeclare({ roles: { shop: {} } });
  apply.mockRejectedValueOnce(new Error('a standby does not answer'));
  await expect(world.hook(site, 'catalog')).rejects.toThrow('a standby');
  apply.mockClear();
  await world.start(site, '0.1.0');
  expect(lockedOut()).toEqual(['analyst']);
});

it('keeps the former declaration until a majority has the removed roles', async () => {
  const { world, site } = await deployed();
  site.redeclare({ roles: { shop: {} } });
  world.fail(/db [23] record removed-roles/);
  const before = world.changesLike(/record declaration/);
  await expect(world.hook(site, 'catalog')).rejects.toThrow('cannot be written on a majority');
  expect(world.changesLike(/record declaration/)).toEqual(before);
});

it('spares a role that is declared again before it has lost its login', async () => {
  const { world, site } = await deployed();
  site.redeclare({ roles: { shop: {} } });
  await world.hook(site, 'join');
  site.redeclare({ roles });
  await world.start(site);
  expect(lockedOut()).toEqual([]);
});

it("locks out nobody in or after a promotion, for a role that was removed from the standby cluster's code", async () => {
  const { world, west, promote } = twoSites({ roles });
  west.redeclare({ roles: { shop: {} } });
  await world.hook(west, 'catalog');
  await promote();
  await world.start(west);
  expect(apply).toHaveBeenCalled();
  expect(lockedOut()).toEqual([]);
});
