import { afterEach, expect, it, vi } from 'vitest';

vi.mock('../../../../scripts/operations/checks/plan-review.js', () => ({
  reviewsOf: () => ({
    reviews: ['shop', 'audit'].map((cluster) => ({ cluster, verdict: `sets key-of-${cluster}` })),
    secrets: ['key-of-shop', 'key-of-audit'],
  }),
}));

afterEach(() => {
  vi.restoreAllMocks();
});

it('plan --from --json redacts the secrets of every cluster', async () => {
  const log = vi.spyOn(console, 'log').mockReturnValue();
  const { command, run } = await import('../../../../scripts/commands/plan.js');
  command.parse(['--json', '--from', import.meta.filename], { from: 'user' });
  await run();
  expect(JSON.parse(String(log.mock.lastCall?.[0]))).toEqual([
    { cluster: 'shop', verdict: 'sets (hidden)' },
    { cluster: 'audit', verdict: 'sets (hidden)' },
  ]);
});
