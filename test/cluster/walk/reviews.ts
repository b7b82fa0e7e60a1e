/** Holds reviews against the edit, and against what the deploy then does. */
import { expect } from 'vitest';
import type { Review } from '../../../scripts/plan/review.js';
import { containerUntruths, untruths } from '../../support/plan-truth.js';
import { containerEvents } from '../../support/planned.js';
import { observe } from '../review/observe.js';
import type { SiteName } from '../sites/two-sites.js';
import { features, type Feature } from './features.js';
import type { Team, Typing } from './team.js';

const statuses = { none: 0, safe: 2, careful: 2, dangerous: 3 };

export async function reviewOf(team: Team, how: Typing = {}, flags = ''): Promise<Review> {
  const { status, stdout, output } = await team.type(`plan --json ${flags}`, how);
  expect(status, output).not.toBe(1);
  const [review, ...others] = JSON.parse(stdout) as [Review, ...Review[]];
  expect([status, others]).toEqual([statuses[review.level], []]);
  return review;
}

/** It names each edit, and warns of what that weakens. */
export function expectNamed(team: Team, review: Review, toggles: readonly Feature[]): void {
  const named = review.edits.map(({ setting }) => `${setting}.`).join(' ');
  const risks = [...review.dangers, ...review.cares].join('\n');
  for (const feature of toggles) {
    const { setting, warnsOn, warnsOff } = features[feature];
    const warning = team.model.on.includes(feature) ? warnsOn : warnsOff;
    team.note(() => {
      expect(named, `the edits in the review of ${feature}`).toContain(`${setting}.`);
    });
    if (warning !== undefined)
      team.note(() => {
        expect(risks, `the risks in the review of ${feature}`).toMatch(warning);
      });
  }
}

/** Runs `deploy`, which must do what `review` says. */
export async function expectTrue(team: Team, site: SiteName, review: Review, deploy: () => Promise<unknown>) {
  expect(['succeeds', 'unknown'], review.verdict).toContain(review.outcome);
  const prefix = team.prefix(site);
  const before = await observe(prefix);
  const [, all] = await containerEvents({ prefix }, deploy);
  const after = await observe(prefix);
  const events = all.filter(({ container }) => before.containers.has(container) || after.containers.has(container));
  const judge = site === team.model.serving ? untruths : containerUntruths;
  team.note(() => {
    expect(judge(review, { before, after, events, gap: undefined }), `${site}: ${review.verdict}`).toEqual([]);
  });
}

/** Reviews the code of `site`, and deploys it. @param isDangerous whether the review is to say so @returns the review */
export async function deployReviewed(team: Team, how: Typing = {}, isDangerous = false): Promise<Review> {
  const review = await reviewOf(team, how);
  expect(review.level === 'dangerous', review.verdict).toBe(isDangerous);
  const deploy = async () => team.must(isDangerous ? 'deploy --allow-dangerous' : 'deploy', how);
  await expectTrue(team, how.site ?? team.model.serving, review, deploy);
  return review;
}

export async function expectNoChange(team: Team, site?: SiteName): Promise<void> {
  const { level, verdict } = await reviewOf(team, site && { site });
  team.note(() => {
    expect(level, verdict).toBe('none');
  });
}
