/** Does what the commands advise, as a user without the manual would. */
import { expect } from 'vitest';
import { rerunAsAdvised } from '../../support/cancelled/advice.js';
import { eventually } from '../../support/eventually.js';
import type { Ended } from '../../support/shell.js';
import type { SiteName } from '../sites/two-sites.js';
import type { Team } from './team.js';

const deadline = 150_000;
const mostRounds = 3;
/** Within a sentence. Its arguments are flags and servers. */
const repair =
  /npx --no-install pgraft-cluster (?:start|deploy|follow|recover|reinit|backup)\b(?: (?:--[a-z-]+|\S*(?:primary|replica\d)))*/;
const restart = /docker start \S+(?= brings it back)/g;

/** Waits for the status to be healthy, without any help. */
export async function awaitHealth(team: Team, site: SiteName): Promise<void> {
  const status = async () => team.type('status', { site });
  await eventually(`${site} to be healthy`, status, ({ status }) => status === 0, deadline);
}

/** The status must be unhealthy, and the commands that it names must end that. */
export async function repairAsAdvised(team: Team, site = team.model.serving): Promise<void> {
  const env = site === team.model.serving ? {} : team.keys;
  const status = async () => team.type('status', { site });
  let ended = await eventually(`advice for ${site}`, status, (one) => repairsIn(one).length > 0, deadline);
  for (let round = 1; ended.status !== 0; round += 1) {
    const line = repairsIn(ended).join(' && ');
    expect(line !== '' && round <= mostRounds, `the advice leads nowhere:\n${ended.output.slice(-3_000)}`).toBe(true);
    ended = await team.run(line, { site, env });
  }
  await awaitHealth(team, site);
}

/** Runs a deploy, and the commands that it prints if it fails, until it succeeds. */
export async function deployAsAdvised(team: Team, words: string): Promise<void> {
  await rerunAsAdvised(
    team.model.serving,
    async () => team.type(words),
    async (line) => team.run(line),
  );
}

/** What precedes the problems names commands too, such as one that verifies the backups. */
function repairsIn({ status, output }: Ended): string[] {
  const problems = /^(Cluster is not healthy|error: )[^]*/m.exec(output)?.[0];
  if (status !== 1 || problems === undefined) return [];
  return [...(problems.match(repair) ?? problems.match(restart) ?? [])];
}
