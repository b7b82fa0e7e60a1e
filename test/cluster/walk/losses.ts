/** The operations in which something dies or is lost. The way back is the printed advice, or for a site the guide. */
import { expect } from 'vitest';
import { emptyVolumeOf, removeObjectsWith } from '../../support/docker-objects.js';
import { docker, dockerLines } from '../../support/shell.js';
import type { SiteName } from '../sites/two-sites.js';
import { deployAsAdvised, repairAsAdvised } from './advice.js';
import { awaitArchived } from './archive.js';
import { sitesOf } from './model.js';
import { deployReviewed, expectNoChange } from './reviews.js';
import type { Takes, Taking } from './take.js';
import type { Team } from './team.js';

/** They start again with empty volumes. */
export async function loseDisks(servers: readonly string[]): Promise<void> {
  await docker('kill', ...servers);
  for (const server of servers) await emptyVolumeOf(server);
  await docker('start', ...servers);
}

/** As a power cut of their machine does. @returns them */
export async function killContainers(team: Team, site?: SiteName): Promise<string[]> {
  const running = await dockerLines('ps', '--quiet', '--filter', `label=pgraft.cluster=${team.prefix(site)}`);
  await docker('kill', ...running);
  return running;
}

async function loseSites({ team, application }: Taking, sites: readonly SiteName[]): Promise<void> {
  await application.surviving(async () => {
    await awaitArchived(team);
    for (const site of sites) {
      await killContainers(team, site);
      await team.store.leave(team.prefix(site));
      await removeObjectsWith(`name=${team.prefix(site)}`);
    }
  });
}

async function restore({ team, next }: Taking): Promise<void> {
  team.declare(next, { restoreFrom: { to: 'latest' } });
  await team.store.during(team.prefix(), async () => team.must('deploy', { env: team.keys }));
  team.declare(next);
  await deployReviewed(team);
}

export const losses = {
  async 'kill-primary'({ team, application }) {
    await docker('kill', await team.primary());
    if (team.model.on.includes('three')) await application.awaitWrite();
    await repairAsAdvised(team);
  },

  async 'kill-all'({ team }) {
    await killContainers(team);
    await repairAsAdvised(team);
  },

  async 'lose-disk'({ team, pick }) {
    await loseDisks([pick(await team.servers())]);
    await repairAsAdvised(team);
  },

  async 'lose-server'({ team, pick }) {
    const volume = `${pick(await team.servers())}-data`;
    await docker('rm', '--force', ...(await dockerLines('ps', '--all', '--quiet', '--filter', `volume=${volume}`)));
    await docker('volume', 'rm', volume);
    await repairAsAdvised(team);
  },

  async 'lose-majority'({ team }) {
    const survivor = await team.primary();
    await loseDisks(await team.standbys());
    await repairAsAdvised(team);
    expect(await team.primary()).toBe(survivor);
  },

  async 'lose-state'({ team }) {
    const servers = await team.app.servers(team.prefix());
    await team.backend.lose(team.model.serving);
    await deployAsAdvised(team, 'deploy');
    expect(await team.app.servers(team.prefix())).toEqual(servers);
    await expectNoChange(team);
  },

  async 'lose-site'(taking) {
    await loseSites(taking, [taking.team.model.serving]);
    await restore(taking);
  },

  /** Only the code, the store and one key are left. */
  async 'lose-all'(taking) {
    const { team } = taking;
    const sites = sitesOf(team.model);
    await loseSites(taking, sites);
    for (const site of sites) await team.backend.lose(site);
    team.checkOut('missing');
    await restore(taking);
  },
} satisfies Takes;
