/**
 * Takes the steps of a journey, with a new folder for each. A step that is run alone (`-t <its title>`), or after
 * a failed one, gets a new cluster at the stage that it needs.
 */
import { afterAll, expect, it, vi } from 'vitest';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { expectWhole } from '../../support/lived-in/check.js';
import { ways } from './stages.js';
import type { Stage, Step } from './step.js';
import { Team } from './team.js';

let team: Team | undefined;
/** Undefined while a step is under way, and after its failure. */
let reached: Stage | undefined;
/** Trying these again would take minutes for each step, and show the same. */
const brokenWays = new Map<unknown, unknown>();

async function teamAt(stage: Stage): Promise<Team> {
  if (team !== undefined && reached === stage) return team;
  const cause = ways[stage].map((way) => brokenWays.get(way)).find(Boolean);
  if (cause !== undefined) throw new Error(`the stage ${stage} could not be set up for an earlier step`, { cause });
  await team?.close();
  team = await Team.open();
  for (const way of ways[stage]) {
    await way(team).catch((error: unknown) => {
      brokenWays.set(way, error);
      throw error;
    });
  }
  return team;
}

async function take(step: Step): Promise<void> {
  const { commands, needs, leaves = needs } = step;
  const current = await teamAt(needs).finally(() => (reached = undefined));
  const { sites, clients, succeeded } = current;
  sites.app.checkOutAgain();
  succeeded.clear();
  await step.take(current);
  expect([...succeeded]).toEqual(expect.arrayContaining([...commands]));
  if (leaves !== 'nothing') {
    await clients.expectRows();
    await Promise.all([
      clients.expectShop(),
      expectWhole(current.sqlIn('shop'), { part: 'basic' }),
      sites.awaitStatus(current.serving, 'Cluster is healthy'),
    ]);
  }
  reached = leaves;
}

/** Declares a test for each step. A test file calls it once. */
export function testJourney(steps: readonly Step[]): void {
  // the first step may build the images of the last release
  vi.setConfig({ testTimeout: 15 * 60_000 });
  showLogsOfFailed(() => ({ logs: async () => team?.logs() ?? '' }));
  afterAll(async () => {
    await team?.close();
  });
  it.each(steps.map((step) => [step.title, step] as const))('%s', async (_, step) => take(step));
}
