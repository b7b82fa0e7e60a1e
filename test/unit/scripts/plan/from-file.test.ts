import { afterEach, expect, it, vi } from 'vitest';

vi.mock('../../../../scripts/lib/command.js', () => ({ main: async (work: () => Promise<number>) => work() }));
vi.mock('../../../../scripts/operations/checks/plan-review.js', () => ({
  reviewsOf: () => ({
    reviews: ['shop', 'audit'].map((cluster) => ({ cluster, verdict: `sets key-of-${cluster}` })),
    secrets: ['key-of-shop', 'key-of-audit'],
  }),
}));

const { argv } = process;
afterEach(() => {
  process.argv = argv;
  vi.restoreAllMocks();
});

it('plan --from --json redacts the secrets of every cluster', async () => {
  const log = vi.spyOn(console, 'log').mockReturnValue();
  process.argv = ['node', 'plan', '--json', '--from', import.meta.filename];
  await import('../../../../scripts/plan.js');
  expect(JSON.parse(String(log.mock.lastCall?.[0]))).toEqual([
    { cluster: 'shop', verdict: 'sets (hidden)' },
    { cluster: 'audit', verdict: 'sets (hidden)' },
  ]);
});
