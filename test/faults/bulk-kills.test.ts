import { expect, it } from 'vitest';
import { killUnderBulkWrites } from './bulk/kills.js';
import { roundsOf } from './bulk/schedule.js';

const kills = 3;
const seed = 2;
/** Beside other tests, on a machine that they share: WAL is always being sent, but never more than is replayed in time. */
const manner = { rows: 5_000, pause: 100 };

it('a primary that is killed under bulk writes is followed at once, and comes back without a copy of the whole data', async () => {
  const result = await killUnderBulkWrites({
    rounds: roundsOf(seed, kills, 'single'),
    gigabytes: 0.05,
    manner,
    checkpointed: true,
    signal: new AbortController().signal,
    tell: (line) => {
      console.info(line);
    },
  });
  expect(result.lost).toEqual([]);
  expect(result.kills).toHaveLength(kills);
  for (const { outage, healthy, ways } of result.kills) {
    expect([outage, healthy]).toEqual([expect.any(Number), expect.any(Number)]);
    const back = [...ways].map(([name, { way, reasons, panics }]) => ({
      name,
      copied: way === 'copied whole',
      reasons,
      panics,
    }));
    expect(back).toEqual([...ways.keys()].map((name) => ({ name, copied: false, reasons: [], panics: [] })));
  }
});
