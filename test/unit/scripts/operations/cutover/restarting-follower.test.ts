/** A poll that finds a failover or a raised limit of the source restarts the server's PostgreSQL. */
import { expect, it } from 'vitest';
import { systemClock } from '../../../../../scripts/lib/clock.js';
import { grave, restartFollowers, twoSites } from '../sites/two-sites.js';

it.each([false, true])('a promotion waits for the restart that its own poll has caused (force: %s)', async (force) => {
  const { world, west, promote } = twoSites();
  world.before(/follow poll/, () => {
    restartFollowers(west.servers, 2_000);
  });
  await promote({ force });
  expect(west.primary?.founders).toEqual([1, 2, 3]);
});

it.each([2_000, 50_000])('a forced promotion has all of the archive after a restart of %i ms', async (duration) => {
  const { world, east, west, archive, promote } = twoSites({ nodes: 1 });
  const end = world.archive(archive).end + 0x1000000;
  world.before(/follow set/, () => {
    world.archive(archive).end = end;
    for (const server of east.servers) server.condition = 'silent';
    restartFollowers(west.servers, duration);
  });
  await promote({ force: true });
  expect(west.begunAt).toBe(end);
});

it('a forced promotion is refused if the restart shows that a server has replayed abandoned WAL', async () => {
  const { world, west, promote } = twoSites();
  world.before(/west 3 follow poll/, () => {
    restartFollowers([west.server(3)], 2_000);
    world.before(/west 3/, () => Object.assign(west.server(3).follower ?? {}, { fault: 'abandoned' }));
  });
  await expect(promote({ force: true })).rejects.toThrow('west-replica2 cannot be promoted: abandoned');
  expect(world.changes).toEqual([]);
});

it.each([
  { isCrash: false, limit: 60_000 },
  { isCrash: true, limit: 0 },
])('a server that stays down refuses a planned promotion within $limit ms', async ({ isCrash, limit }) => {
  const { world, west, promote } = twoSites();
  restartFollowers([west.server(3)], Infinity, { isCrash });
  await expect(promote()).rejects.toThrow('it needs 3 servers: west-replica2 has not reported its replay position');
  expect(systemClock.now()).toBeLessThanOrEqual(limit);
  expect(world.changesLike(grave)).toEqual([]);
});

it('a long shutdown leaves the start its time', async () => {
  const { world, west, promote } = twoSites({ nodes: 1 });
  world.before(/follow poll/, () => {
    // the played clock moves at once
    void systemClock.sleep(45_000);
    restartFollowers(west.servers, 2_000);
  });
  await promote({ force: true });
  expect(west.primary?.id).toBe(1);
});

it('--allow-partial does not take the pause for a raised limit for the end of the archive', async () => {
  const { world, west, archive, promote } = twoSites({ nodes: 1 });
  const end = world.archive(archive).end + 0x1000000;
  const change = (facts: object) => Object.assign(west.server(1).follower ?? {}, facts);
  const restartAt = (time: number) => {
    world.before(/follow (poll|status)/, () => {
      change({ isPaused: systemClock.now() < time });
      if (systemClock.now() < time) restartAt(time);
      else restartFollowers(west.servers, 2_000);
    });
  };
  change({ problem: 'its source has begun archive east-20261201-000000' });
  world.before(/follow set/, () => {
    world.before(/follow poll/, () => (world.archive(archive).end = end));
    restartAt(systemClock.now() + 10_000);
  });
  await promote({ force: true, allowPartial: true });
  expect(west.begunAt).toBe(end);
});
