/** Steps that the seed picks are made with the current code, and a .pgraft/ that is current, missing or old. */
import { afterAll, beforeAll, expect, it, onTestFailed } from 'vitest';
import { byDepth, depth } from '../../support/depth.js';
import { seed } from '../../support/seed.js';
import { dealSteps, stepText, type Folder } from './deal.js';
import { courseOf, firstDeploy, type Course, type Model } from './model.js';
import { Observer } from './observer.js';
import { Team } from './team.js';

const steps = dealSteps(seed, depth);
const timeout = byDepth({ small: 20, full: 90 }) * 60_000;

let team: Team;
let observer: Observer;
const begun: string[] = [];

beforeAll(async () => {
  team = await Team.open();
  observer = new Observer(team);
  await team.prepare();
});
afterAll(async () => {
  await (team as Team | undefined)?.close();
});

async function take(title: string, { loses, commands, after }: Course, folder: Folder): Promise<Model> {
  const start = performance.now();
  begun.push(title);
  if (loses) await team.loseMachine();
  team.checkOut(folder);
  for (const command of commands) {
    const { status, stdout, output } = await team.type(command);
    const verdict = /^\*\*(No change|Safe|Careful|Dangerous)\*\*/m.exec(stdout)?.[1];
    expect(status, output).toBe(command.status);
    // the later steps do not depend on it
    expect.soft(verdict, `${title}\n${stdout}`).toBe(command.verdict);
  }
  const rotated = commands.find(({ args }) => args[0] === 'rotate-password')?.args[1];
  if (rotated === 'postgres') observer.expectSuperuserInFolder(after);
  await Promise.all([
    observer.expectServers(after),
    observer.expectApplications(after),
    observer.expectArchives(after),
  ]);
  team.keepFolder();
  // a folder that is not current has missed this step
  team.checkOut(folder);
  const roles = ['app', ...after.code.roles];
  await observer.expectUrl(after, roles.find((role) => role === rotated) ?? roles[begun.length % roles.length] ?? '');
  console.info(`${title}: ${((performance.now() - start) / 1000).toFixed(0)} s`);
  return after;
}

it(`${steps.length} steps of seed ${seed} have the results of one current checkout`, { timeout }, async () => {
  onTestFailed(() => {
    console.error([`PGRAFT_TEST_SEED=${seed} PGRAFT_TEST_DEPTH=${depth} fails within:`, ...begun].join('\n  '));
  });
  let model = await take('the first deploy', firstDeploy, 'missing');
  for (const [index, step] of steps.entries())
    model = await take(`${index + 1}. ${stepText(step)}`, courseOf(step.kind, model, index), step.folder);
  const { status, output } = await team.type({ args: ['status'], code: model.code });
  expect(status, output).toBe(0);
});
