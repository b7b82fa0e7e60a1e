/** How a team gets to each stage. The steps go the same ways, and check more. */
import { fillLivedIn } from '../../support/lived-in/contents.js';
import { lastRelease } from '../../support/releases.js';
import type { Stage } from './step.js';
import type { Team } from './team.js';

/** With the package that is installed. */
async function deployFirst(team: Team): Promise<void> {
  const { sites } = team;
  team.edit('east', {});
  await sites.store.during(sites.prefix('east'), async () => team.must('deploy'));
  await fillLivedIn(team.sqlIn('shop'), 'basic');
  await team.clients.begin();
  await team.clients.expectShop();
}

export async function deployRelease(team: Team): Promise<void> {
  await team.sites.app.withRelease(lastRelease.commit, async () => deployFirst(team));
}

/** Of one server, because two cores are too few for six beside another test. */
export async function deployStandby(team: Team): Promise<void> {
  const { sites } = team;
  team.edit('west', { nodes: 1, ...sites.standby('west') });
  await sites.store.during(sites.prefix('west'), async () =>
    team.type(0, ['deploy'], { site: 'west', env: team.ageKey }),
  );
}

export async function move(team: Team): Promise<void> {
  await team.clients.dropSlot();
  await team.type(0, ['promote'], { site: 'west' });
  team.serving = 'west';
}

/** The shortest ways from nothing. */
export const ways: Readonly<Record<Stage, readonly ((team: Team) => Promise<void>)[]>> = {
  nothing: [],
  released: [deployRelease],
  serving: [deployFirst],
  following: [deployFirst, deployStandby],
  moved: [deployFirst, deployStandby, move],
};
