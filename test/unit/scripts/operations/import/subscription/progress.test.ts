import { describe, expect, it } from 'vitest';
import { reduceLag } from '../../../../../../scripts/operations/import/subscription/cut-over.js';
import {
  expectIntact,
  movement,
  progressLine,
  withoutSlot,
} from '../../../../../../scripts/operations/import/subscription/progress.js';
import type {
  Slots,
  Subscription,
  Unfinished,
} from '../../../../../../scripts/operations/import/subscription/progress.js';

const subscription = (own: Partial<Subscription> = {}): Subscription => ({
  isEnabled: true,
  isPaused: false,
  slotName: 'pg_9_sync_%s_77',
  tables: 4,
  ready: 1,
  unfinished: [],
  errors: 0,
  received: '0/10',
  isApplying: false,
  waitsForRoom: false,
  isStandby: false,
  now: 0,
  ...own,
});
const table = (oid: number, state: Unfinished['state'], rows: number | null = null): Unfinished => ({
  oid,
  name: `public.t${oid}`,
  state,
  rows,
  received: null,
});
const slots = (own: Partial<Slots> = {}): Slots => ({ confirmed: '0/10', names: [], blockers: [], ...own });

describe('a subscription goes on', () => {
  it('after the import itself has paused it, but not after a restore has disabled it', () => {
    expect(() => expectIntact(subscription({ isEnabled: false, isPaused: true }), slots())).not.toThrow();
    expect(() => expectIntact(subscription({ isEnabled: false }), slots())).toThrow(/after a restore.*--abandon/);
  });

  it('only with its slot', () => {
    expect(() => expectIntact(subscription(), slots({ confirmed: null }))).toThrow(/lost.*--subscribe again/);
  });
});

it('only a table that has to catch up needs its slot', () => {
  const unfinished = [table(1, 'copying'), table(2, 'copied'), table(3, 'copied'), table(4, 'caught up')];
  expect(withoutSlot(subscription({ unfinished }), slots({ names: ['pg_9_sync_2_77'] }))).toEqual(['public.t3']);
});

it('the progress says what the copy waits for', () => {
  const unfinished = [table(1, 'copying', 500), table(2, 'copying')];
  expect(progressLine(subscription({ unfinished }), slots({ blockers: ['process 5 of web'] }))).toBe(
    "1 of 4 tables are copied; public.t1 has 500 rows so far; the copy waits for the old server's process 5 of web",
  );
});

describe('a wait sees movement', () => {
  const moves = (before: Partial<Subscription>, after: Partial<Subscription>) =>
    movement(subscription(before)) !== movement(subscription({ ...before, ...after }));

  it("in the rows of a copy, and not in the application's writes beside a copy that stands still", () => {
    const copying = { unfinished: [table(1, 'copying', 5)] };
    expect(moves(copying, { unfinished: [table(1, 'copying', 6)] })).toBe(true);
    expect(moves(copying, { received: '0/20', isApplying: true, now: 1 })).toBe(false);
  });

  it('in a backlog and in one long transaction, and not in the passing of time', () => {
    expect(moves({ ready: 4 }, { received: '0/20' })).toBe(true);
    expect(moves({ ready: 4, isApplying: true }, { now: 1 })).toBe(true);
    expect(moves({ ready: 4 }, { now: 1 })).toBe(false);
  });
});

describe('before the outage', () => {
  async function roundsOf(...seconds: number[]): Promise<number> {
    let [now, rounds] = [0, 0];
    const round = async () => {
      now += 1000 * (seconds[rounds++] ?? 0);
      await Promise.resolve();
    };
    await reduceLag(round, { now: () => now });
    return rounds;
  }

  it('a backlog is worked off until a round is short', async () => {
    expect(await roundsOf(1)).toBe(1);
    expect(await roundsOf(600, 100, 10, 1)).toBe(4);
  });

  it('a small lag that does not shrink is accepted', async () => {
    expect(await roundsOf(30, 4, 4)).toBe(3);
  });

  it('a cluster that does not keep up is refused', async () => {
    await expect(roundsOf(100, 120)).rejects.toThrow('the cluster stays 2m behind');
  });
});
