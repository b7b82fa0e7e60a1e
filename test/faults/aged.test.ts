import { expect, it } from 'vitest';
import { campaign } from './campaign/campaign.js';

/** Its first rounds are short ones, and have what is expected below. The nightly campaigns draw new seeds. */
const seed = 9440;

it('an aged cluster loses nothing in a short campaign with a power cut of all its servers', async () => {
  const totals = await campaign({
    seed,
    mix: 'all',
    servers: 3,
    backups: true,
    goals: { rounds: 2 },
    signal: new AbortController().signal,
    tell: (line) => {
      console.info(line);
    },
  });
  console.info(totals.summary.join('\n'));
  expect(totals.findings).toEqual([]);
  expect(totals).toMatchObject({ clusters: 1, verifications: 1, restores: 1, powerCuts: [{ all: true }] });
  expect(totals.promotions).toBeGreaterThanOrEqual(2);
  expect(totals.recycled).toBeGreaterThan(60);
  expect(totals.snapshots).toBeGreaterThan(0);
  expect(totals.standbyReads).toBeGreaterThan(0);
  expect(totals.rewrites).toBeGreaterThan(0);
  expect(totals.operations).toBeGreaterThan(20);
  expect(totals.cancels).toBeGreaterThan(0);
  expect(totals.sums).toBeGreaterThan(5);
  expect(totals.transfers).toBeGreaterThan(50);
});
