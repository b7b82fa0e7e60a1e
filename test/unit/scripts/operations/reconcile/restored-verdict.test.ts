import { describe, expect, it } from 'vitest';
import type { ClusterView } from '../../../../../scripts/access/view.js';
import { reachVerdict } from '../../../../../scripts/operations/reconcile/reach-verdict.js';
import { fakeClock, healthyView } from '../../fakes.js';

const lost = [{ name: 'audit', database: 'app', reason: 'invalidated', lostAt: '2026-01-02T03:04:05Z' }];
const restored: ClusterView = { ...healthyView(3), logicalSlots: { slots: [], unasked: [], lost } };
const backups = { made: [], underWay: undefined, gaps: [], archivedAt: undefined, schedule: 'never', failure: 'full' };

/** @param until milliseconds for which its backups fail */
async function verdict(until: number) {
  const clock = fakeClock();
  const end = clock.now() + until;
  const look = () => Promise.resolve(clock.now() < end ? { ...restored, backups } : restored);
  return reachVerdict({ look, repair: () => Promise.resolve(), clock, isRestored: true });
}

describe('the verdict of a restore that has lost a logical slot', () => {
  it.each([0, 5_000])('is good if all else is after %d ms, and still tells of the slot', async (until) => {
    expect((await verdict(until)).logicalSlots?.lost).toEqual(lost);
  });

  it('fails for another problem', async () => {
    await expect(verdict(Infinity)).rejects.toThrow(/last seen: backups are failing: full; see/);
  });
});
