/** When `promote --force --allow-partial` gives up the rest of the archive. */
import { expect, it } from 'vitest';
import { systemClock } from '../../../../../scripts/lib/clock.js';
import { twoSites } from '../sites/two-sites.js';

const newerArchive = 'its source has begun archive east-20261201-000000';
const hole = 'WAL segment 7 is missing';
const request = { force: true, allowPartial: true };

it.each([
  { problem: newerArchive, stall: 60_000, isWhole: true },
  { problem: newerArchive, stall: Infinity, isWhole: false },
  { problem: hole, stall: 15_000, isWhole: true },
  { problem: hole, stall: 30_000, isWhole: false },
])('with $problem, a stall of $stall ms leaves it all listed WAL: $isWhole', async ({ problem, stall, isWhole }) => {
  const { world, west, archive, promote } = twoSites({ nodes: 1 });
  const server = Object.assign(west.server(1), { isStuck: true });
  Object.assign(server.follower ?? {}, { problem });
  const replayed = server.wal;
  const end = replayed + 0x1000000;
  world.archive(archive).end = end;
  const endStall = () => {
    if (systemClock.now() < stall) world.before(/follow status/, endStall);
    else Object.assign(server, { isStuck: false, wal: end });
  };
  endStall();
  await promote(request);
  expect(west.begunAt).toBe(isWhole ? end : replayed);
});

it('a server that has replayed all listed WAL does not hold it up', async () => {
  const { west, promote } = twoSites({ nodes: 1 });
  Object.assign(west.server(1).follower ?? {}, { problem: newerArchive });
  await promote(request);
  expect(systemClock.now()).toBeLessThan(10_000);
});

it('a slow first poll does not use up the time for the standstill', async () => {
  const { world, west, archive, promote } = twoSites({ nodes: 1 });
  const server = Object.assign(west.server(1), { isStuck: true });
  Object.assign(server.follower ?? {}, { problem: newerArchive });
  world.archive(archive).end += 0x1000000;
  world.before(/follow set/, () => {
    // the played clock moves at once
    world.before(/follow poll/, () => void systemClock.sleep(60_000));
  });
  await promote(request);
  expect(west.primary?.id).toBe(1);
});
