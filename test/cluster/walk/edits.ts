/** The operations that edit the code. */
import { expect } from 'vitest';
import type { Review } from '../../../scripts/plan/review.js';
import type { Cancel, Moment } from '../../support/cancelled/moments.js';
import { fillLivedIn } from '../../support/lived-in/contents.js';
import { reviewerLogin } from '../../support/state-backend.js';
import { deployAsAdvised } from './advice.js';
import { features, type Feature } from './features.js';
import { toggled } from './model.js';
import { deployReviewed, expectNamed, expectNoChange, expectTrue, reviewOf } from './reviews.js';
import type { Takes, Taking } from './take.js';
import type { Team } from './team.js';

/** Writes the edit. @returns whether it is Dangerous */
function propose({ team, toggles }: Taking): boolean {
  const isShrink = toggles.includes('three') && team.model.on.includes('three');
  team.declare(toggled(team.model, toggles), isShrink ? { shrinkBelowMajority: true } : {});
  return isShrink;
}

/** The guide has both sites declare the same. */
async function deployStandby(team: Team, toggles: readonly Feature[]): Promise<void> {
  if (team.model.standby !== undefined && toggles.some((feature) => features[feature].isOwn !== true))
    await deployReviewed(team, { site: team.standbySite });
}

async function deploy(taking: Taking, isDangerous: boolean): Promise<void> {
  const { team, toggles } = taking;
  expectNamed(team, await deployReviewed(team, {}, isDangerous), toggles);
  await deployStandby(team, toggles);
}

function momentsIn({ nodes, reloads, edits: made }: Review): Moment[] {
  const count = (...actions: string[]) => nodes.filter(({ action }) => actions.includes(action)).length;
  const each = (event: Moment[1], times: number) =>
    Array.from({ length: times }, (_, index): Moment => ['server', event, index + 1]);
  const isEdited = (pattern: RegExp) => made.some(({ setting }) => pattern.test(setting));
  const runsJoin = reloads.length + count('added', 'removed') > 0 || isEdited(/^(backup|tls|requireTls)\b/);
  // every model declares roles, and Catalog follows Join
  const runsCatalog = runsJoin || isEdited(/^(roles|databases|allowFrom)\b/);
  const after = (hook: Moment[0], runs: boolean): Moment[] => (runs ? [[hook, 'Creation complete']] : []);
  return [
    ['anything', 'Creating'],
    ...each('Destruction complete', count('replaced', 'removed')),
    ...each('Creation complete', count('replaced', 'added')),
    ...after('Join', runsJoin),
    ...after('Catalog', runsCatalog),
    // every feature is a part of the declaration, whose hash is a trigger
    ['Version', 'Creating'],
  ];
}

/** The next job has the edit too, unless it is to be undone. */
async function cancel(taking: Taking, signal: Cancel['signal']): Promise<void> {
  const { team, toggles, next, pick } = taking;
  const words = propose(taking) ? 'deploy --allow-dangerous' : 'deploy';
  const moment = pick(momentsIn(await reviewOf(team)));
  const { cancelled } = await team.type(words, { cancel: { moment, signal } });
  expect(cancelled, `the time of the cancel at ${moment.join(' ')}`).toBeDefined();
  const isUndone = team.model.on.join() !== next.on.join();
  if (isUndone) team.declare(next);
  await deployAsAdvised(team, words);
  await expectNoChange(team);
  if (!isUndone) await deployStandby(team, toggles);
}

/** The deploy ends with that status, and has touched no server. */
async function expectStopped(team: Team, words: string, status: number): Promise<string> {
  const before = await team.app.servers(team.prefix());
  const ended = await team.type(words);
  expect(ended.status, ended.output).toBe(status);
  expect(await team.app.servers(team.prefix())).toEqual(before);
  return ended.output;
}

export const edits = {
  async 'first-deploy'({ team, next }) {
    team.declare(next);
    await team.store.during(team.prefix(), async () => deployReviewed(team, { env: team.s3Keys }));
    await fillLivedIn(team.sqlIn('shop'), 'whole');
  },

  async deploy(taking) {
    await deploy(taking, propose(taking));
  },

  async 'pull-request'(taking) {
    const { team, toggles } = taking;
    const isDangerous = propose(taking);
    const review = await reviewOf(team, { env: reviewerLogin }, '--state-only');
    team.note(() => {
      expect(review.level, review.verdict).toBe(isDangerous ? 'dangerous' : 'careful');
    });
    expectNamed(team, review, toggles);
    await deploy(taking, isDangerous);
  },

  async cdktf(taking) {
    const { team, toggles, next } = taking;
    propose(taking);
    await expectTrue(team, next.serving, await reviewOf(team), async () => {
      const { status, output } = await team.run(`npx cdktf deploy ${next.serving} --auto-approve`);
      expect(status, output.slice(-3_000)).toBe(0);
    });
    await deployStandby(team, toggles);
  },

  'cancel-deploy': async (taking) => cancel(taking, 'SIGTERM'),
  'kill-deploy': async (taking) => cancel(taking, 'SIGKILL'),
  'kill-and-revert': async (taking) => cancel(taking, 'SIGKILL'),

  async typo({ team, next }) {
    team.declare(next, { postgresSettings: { ...team.props().postgresSettings, work_mme: '16MB' } });
    expect(await expectStopped(team, 'deploy', 1)).toContain('work_mme');
    team.declare(next);
    await expectNoChange(team);
  },

  async 'drop-database'({ team, next }) {
    const exists = async () => team.sqlIn('app')("select count(*) from pg_database where datname = 'crm'");
    const isProtected = team.model.on.includes('protect');
    team.declare(toggled(team.model, ['crm']), { dropDatabases: ['crm'] });
    expect(await expectStopped(team, 'deploy', 3)).toContain('**Dangerous**');
    expect(await exists()).toBe('1');
    await expectStopped(team, 'deploy --allow-dangerous', Number(isProtected));
    expect(await exists()).toBe(isProtected ? '1' : '0');
    team.declare(next);
    await deployReviewed(team);
    await deployStandby(team, isProtected ? [] : ['crm']);
  },
} satisfies Takes;
