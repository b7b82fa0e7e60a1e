/** The steps of the second site. */
import { expect } from 'vitest';
import { outcomeOf } from '../../support/declared-roles.js';
import { expectOneWriter, otherSite, type SiteName } from '../sites/two-sites.js';
import { deployStandby, move } from './stages.js';
import type { Step } from './step.js';
import type { Team } from './team.js';

/** It gets a commit of the other site, serves that to the same clients, and takes no write. */
async function expectFollowing(team: Team, site: SiteName): Promise<void> {
  const { sites, clients, ports } = team;
  await team.sql(`create table for_${site} as select 'followed'`);
  await sites.archive(otherSite(site));
  await sites.awaitAnswer(site, `table for_${site}`, 'followed');
  const shop = clients.login('shop', ports[site].postgres);
  expect(await outcomeOf(shop, 'select count(*) > 0 from orders')).toBe('true');
  expect(await outcomeOf(shop, 'delete from orders')).toContain('read-only transaction');
  await sites.awaitStatus(site, 'Cluster is healthy: a standby of cluster');
}

export const standby: Step = {
  title: 'deploys a standby cluster at a second site',
  commands: ['deploy'],
  needs: 'serving',
  leaves: 'following',
  async take(team) {
    const starts = await team.starts();
    await deployStandby(team);
    await expectFollowing(team, 'west');
    expect(await team.starts()).toBe(starts);
  },
};

export const promote: Step = {
  title: 'promote moves to the second site, once the slot is dropped, and the first stays demoted',
  commands: ['promote'],
  needs: 'following',
  leaves: 'moved',
  async take(team) {
    expect((await team.type(1, ['promote'], { site: 'west' })).stderr).toContain('has logical slots (audit)');
    await team.clients.expectRows();
    const began = performance.now();
    await move(team);
    expect((await team.type(1, ['start'], { site: 'east' })).output).toContain('demoted');
    // it would go on with a promotion that is not finished
    expect((await team.type(1, ['promote'])).stderr).toContain('nothing to promote');
    await expectOneWriter('west', team.clients.load, began);
  },
};

export const follow: Step = {
  title: 'follow makes the first site a standby of the second',
  commands: ['follow'],
  needs: 'moved',
  async take(team) {
    team.edit('east', team.sites.standby('east'));
    const atEast = { site: 'east', env: team.ageKey } as const;
    await team.type(0, ['deploy'], atEast);
    team.sites.app.checkOutAgain();
    await team.type(0, ['follow'], atEast);
    await expectFollowing(team, 'east');
    // a copy that the cluster has not recorded as such would be restored again
    const started = async () => team.askEach('select pg_postmaster_start_time()', 'east');
    const before = await started();
    await team.type(0, ['follow'], atEast);
    expect(await started()).toEqual(before);
  },
};
