/** The operations of the second site, by the commands of its guide. */
import { expect } from 'vitest';
import { awaitUnlocked, objectsWith } from '../../support/docker-objects.js';
import { eventually, wide } from '../../support/eventually.js';
import { pollArchive } from '../../support/poll-archive.js';
import { docker } from '../../support/shell.js';
import { repairAsAdvised } from './advice.js';
import { awaitArchived } from './archive.js';
import { killContainers, loseDisks } from './losses.js';
import { deployReviewed } from './reviews.js';
import type { Takes } from './take.js';
import type { Team } from './team.js';

/** Brings the standby cluster to the source's new archive, as its status advises. */
export async function followNewArchive(team: Team): Promise<void> {
  await awaitArchived(team);
  await pollArchive(await team.servers(team.standbySite), 'survey');
  await repairAsAdvised(team, team.standbySite);
}

/** Makes the site that has served a standby cluster. Its code says so already. */
async function turnAround(team: Team, follow: string): Promise<void> {
  const how = { site: team.standbySite, env: team.keys };
  await awaitArchived(team);
  await team.must('deploy', how);
  await team.must(follow, how);
}

export const sites = {
  async 'second-site'({ team, next }) {
    team.declare(next);
    const site = team.standbySite;
    await team.store.during(team.prefix(site), async () => deployReviewed(team, { site, env: team.keys }));
  },

  async 'standby-routine'({ team, pick }) {
    const site = team.standbySite;
    await team.must('maintain --all', { site });
    expect(JSON.parse(await team.must('verify --json', { site }))).toMatchObject({ findings: [] });
    expect(await team.must('backups', { site, env: team.keys })).toMatch(/^\d{8}-\d{6}F /m);
    const servers = await team.servers(site);
    if (servers.length > 1) await loseDisks([pick(servers)]);
    else await killContainers(team, site);
    await repairAsAdvised(team, site);
  },

  async promote({ team, next }) {
    await team.must('promote', { site: team.standbySite });
    team.declare(next);
    const { status, output } = await team.type('start', { site: team.standbySite });
    expect([status, output]).toEqual([1, expect.stringContaining('demoted')]);
    await turnAround(team, 'follow');
  },

  async fence({ team, next, application }) {
    let killed: string[] = [];
    await application.surviving(async () => {
      await awaitArchived(team);
      killed = await killContainers(team);
    });
    await team.must('promote --force --fence', { site: team.standbySite });
    team.declare(next);
    await docker('start', ...killed);
    const status = async () => (await team.type('status', { site: team.standbySite })).output;
    await eventually('the fence', status, (text) => text.includes(`fenced by cluster ${team.prefix()}`), wide);
    await turnAround(team, 'follow --allow-dangerous');
  },

  async 'destroy-standby'({ team }) {
    const site = team.standbySite;
    const destroy = async () => team.run(`npx cdktf destroy ${site} --auto-approve`, { site });
    const { status, output } = await team.store.until(team.prefix(site), destroy);
    expect(status, output.slice(-3_000)).toBe(0);
    await awaitUnlocked(team.prefix(site));
    expect(await objectsWith(`name=${team.prefix(site)}`)).toEqual([]);
  },
} satisfies Takes;
