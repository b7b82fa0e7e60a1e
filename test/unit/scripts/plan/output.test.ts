/** What the commands print around a review. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { UserError } from '../../../../scripts/lib/errors.js';
import { deployed, plannedFrom } from './worlds.js';

const mistakes = 'nodes = 12: above 9\nmemory = 1: below 256';

vi.mock('../../../../scripts/app/find-cluster.js', () => ({ isAboutApp: () => true }));
vi.mock('../../../../scripts/app/deploy.js', () => ({
  deploy: async ({ approve }: { approve: () => Promise<unknown> }) => approve(),
}));
vi.mock('../../../../scripts/app/plan-app.js', () => ({
  reviewAppPlan: () => ({
    stack: { clusters: [] },
    unproven: [],
    reviews: [plannedFrom({ ...deployed, nodes: 1 })],
    text: 'the raw plan',
    secrets: [],
    others: [],
  }),
}));
vi.mock('../../../../scripts/operations/checks/plan-review.js', () => ({
  reviewsOf() {
    throw new UserError(mistakes);
  },
}));

afterEach(() => {
  vi.restoreAllMocks();
});

it("deploy prints the review, and then Terraform's plan, also if it stops", async () => {
  const log = vi.spyOn(console, 'log').mockReturnValue();
  vi.spyOn(console, 'error').mockReturnValue();
  const { command, run } = await import('../../../../scripts/commands/deploy.js');
  command.parse([], { from: 'user' });
  expect(await run()).toBe(3);
  expect(log.mock.calls.join('\n')).toMatch(/^## Plan for cluster `pgraft`\n\n\*\*Dangerous[^]*\nthe raw plan\n$/);
});

it('plan gives each mistake a line of the comment', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-comment-'));
  onTestFinished(() => {
    rmSync(directory, { recursive: true });
  });
  const { command, run } = await import('../../../../scripts/commands/plan.js');
  command.parse(['--from', import.meta.filename, '--markdown', join(directory, 'plan.md')], { from: 'user' });
  await expect(run()).rejects.toThrow(mistakes);
  expect(readFileSync(join(directory, 'plan.md'), 'utf8')).toContain(`\n${mistakes}\n`);
});
