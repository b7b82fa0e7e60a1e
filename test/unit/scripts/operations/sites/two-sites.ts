/** Cluster east, its standby cluster west, and the commands that move between them. */
import { siteRecord, type Site } from '../../../../../scripts/access/site.js';
import { systemClock } from '../../../../../scripts/lib/clock.js';
import { follow, type FollowRequest } from '../../../../../scripts/operations/cutover/follow.js';
import { promote, undoPromotion, type PromoteRequest } from '../../../../../scripts/operations/cutover/promote.js';
import type { Context, FakeServer, FakeSite } from '../../fake-site.js';
import { backup, FakeWorld, type Point } from '../../fake-world.js';

const place = { hidden: [] };

export function twoSites(ofWest: Context = {}, ofEast: Context = {}) {
  const world = new FakeWorld();
  const east = world.addCluster('east', { backup, standbyOf: { cluster: 'west' }, ...ofEast });
  const west = world.addStandby('west', east, ofWest);
  const { report } = world;
  return {
    world,
    east,
    west,
    /** That of east. */
    archive: east.server(1).archive ?? '',
    promote: async (request: Partial<PromoteRequest> = {}, site = west) => {
      world.allowsTwoWriters ||= request.force === true;
      return world.command(site, async (live) =>
        promote(live, { force: false, allowPartial: false, place, ...request }, report),
      );
    },
    undo: async () => world.command(west, async (live) => undoPromotion(live, place)),
    follow: async (site: FakeSite, request: Partial<FollowRequest> = {}) =>
      world.command(site, async (live) => follow(live, { again: false, allowDangerous: false, ...request }, report)),
  };
}

export type TwoSites = ReturnType<typeof twoSites>;

/** Moments of a promotion at which the target has not accepted it. */
export const beforeAcceptance: [string, Point][] = [
  ['a minority has the request', /west 2 record site/],
  ['a minority has the demotion', /east 2 record site/],
  ['one standby has stopped', /east 3 demotion stop/],
  ['a minority has the end of the WAL', [/demotion stop/, /east 2 record site/]],
  ['all is archived', [/store .*demoted/, /record site/]],
];

export const afterAcceptance: [string, Point][] = [
  ['a minority has the acceptance', [/store .*demoted/, /west 2 record site/]],
  ['one server has ended its recovery', /west 2 promotion end/],
  ['a minority has the donor', [/promotion end/, /west 2 record site/]],
  ['one server has joined', /west 3 promotion join/],
  ['all but the donor have joined', /west 1 promotion join/],
  ['a minority has its end', [/record followed/, /west 2 record site/]],
  ['the source does not know of it', [/record followed/, /east . record site/]],
  ['the target has no backups yet', /backup-settings/],
];

/** What a majority of its volumes has. */
export function recordOf(site: FakeSite): Site {
  return site.durable(siteRecord) ?? {};
}

/** Has their PostgreSQL be down for `duration` milliseconds from now. */
export function restartFollowers(servers: readonly FakeServer[], duration: number, { isCrash = false } = {}): void {
  for (const { follower } of servers) if (follower) follower.restart = { until: systemClock.now() + duration, isCrash };
}

/** The changes that take a server out of service, or give up or promote its data. */
export const grave = /record site|demotion (stop|archive)|promotion (end|seed|join)/;
