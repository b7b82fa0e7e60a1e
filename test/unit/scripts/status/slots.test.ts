import { describe, expect, it } from 'vitest';
import { readExistingCluster } from '../../../../scripts/access/read.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { readSlots } from '../../../../scripts/status/slots.js';
import { statusJson, statusPage } from '../../../../scripts/status/status-page.js';
import { liveWithSlots, type FakeSlots } from '../fake-slots.js';
import { healthyView } from '../fakes.js';

async function viewWith(fake: FakeSlots) {
  const { live } = liveWithSlots(fake);
  const view = await readExistingCluster(live);
  return { ...view, logicalSlots: await readSlots(live.sql, view, 1_000) };
}

const onlyOn = (holder: number) => (id: number) => (id === holder ? ['cdc'] : []);
const silentThird = (others: string[]) => (id: number) => {
  if (id === 3) throw new Error('timed out');
  return others;
};

describe('the status of a logical slot', () => {
  it.each<[FakeSlots, boolean | null, string]>([
    [{}, true, 'yes'],
    [{ copies: onlyOn(2) }, false, 'no, there is no copy yet on pgraft-replica2'],
    [{ slots: [{ failover: false }] }, false, 'no, it was made without failover'],
    [{ copies: silentThird(['cdc']) }, null, 'not known, no answer from pgraft-replica2'],
    [
      { slots: [{ twoPhase: true }] },
      null,
      'not known, a copy omits a transaction that was prepared before two-phase decoding began',
    ],
    [{ copies: silentThird([]) }, false, 'no, there is no copy yet on pgraft-replica1'],
  ])('has its lag, and whether it would survive (%#)', async (fake, survives, text) => {
    const view = await viewWith(fake);
    expect(statusPage(view)).toContain(`cdc (app): connected, lag 2.0 KiB, survives a failover now: ${text}\n`);
    expect(JSON.parse(statusJson(view))).toMatchObject({
      healthy: true,
      logicalSlots: { slots: [{ name: 'cdc', lagBytes: 2048, survives }] },
    });
  });

  it('has a remark only if waiting brings no copy', async () => {
    expect(remarksOf(await viewWith({ copies: onlyOn(2) }))).toEqual([]);
    expect(remarksOf(await viewWith({ copies: onlyOn(2), slots: [{ active: false }] }))).toEqual([
      expect.stringMatching(/^a failover can lose the logical slot cdc: .* none is connected/),
    ]);
  });

  it.each<[FakeSlots, RegExp]>([
    [
      { lost: [{ name: 'cdc', database: 'app', reason: 'not_synchronized', lostAt: new Date(0) }] },
      /lost at 1970-01-01 00:00:00 UTC: the next primary had no copy .*"delete from pgraft_lost_slots where slot_name = 'cdc'"$/,
    ],
    [
      { slots: [], lost: [{ name: 'cdc', database: 'app', reason: null, lostAt: null }] },
      /cdc of database app is gone/,
    ],
    [
      { lost: [{ name: 'cdc', database: 'app', reason: 'restored', lostAt: new Date(0) }] },
      /UTC: the cluster was restored from a backup/,
    ],
    [{ slots: [{ invalidated: 'wal_removed' }] }, /cdc is invalidated/],
  ])('is unhealthy when it was lost (%#)', async (fake, problem) => {
    expect(problemsOf(await viewWith(fake))).toEqual([expect.stringMatching(problem)]);
  });

  it('is unknown, and not sound, when the primary does not tell', async () => {
    const { live } = liveWithSlots({});
    const failing = { ...live.sql, query: async () => Promise.reject(new Error('timed out')) };
    const unknown: unknown[] = [];
    await readSlots(failing, healthyView(3), 1_000, (...told) => unknown.push(told));
    expect(unknown, 'without the setting').toEqual([]);
    await readSlots(failing, await readExistingCluster(live), 1_000, (...told) => unknown.push(told));
    expect(unknown).toEqual([[1, 'timed out']]);
  });
});
