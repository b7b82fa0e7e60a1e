import { describe, expect, it } from 'vitest';
import { drill } from '../../../../../scripts/operations/leader/drill.js';
import { switchover } from '../../../../../scripts/operations/leader/switchover.js';
import { liveWithSlots, type FakeSlots } from '../../fake-slots.js';
import { silentReport } from '../../fakes.js';

const report = silentReport();
const onThird = (id: number) => (id === 3 ? ['cdc'] : []);

describe('a switchover with logical slots', () => {
  it.each<[string, FakeSlots, number | null]>([
    ['leaves the choice to the leader if all standbys have them', {}, null],
    ['goes to the standby that has them', { copies: onThird }, 3],
    ['does not wait for an invalidated one', { slots: [{ invalidated: 'wal_removed' }], copies: () => [] }, null],
  ])('%s', async (_, fake, to) => {
    const { live, transfers } = liveWithSlots(fake);
    await switchover(live, { report });
    expect(transfers).toEqual([to]);
  });

  it('waits for the copy of a consumer that confirms once a minute', async () => {
    const { live, elapsed } = liveWithSlots({ copies: (_, ms) => (ms < 120_000 ? [] : ['cdc']) });
    await switchover(live, { report });
    expect(elapsed()).toBeGreaterThanOrEqual(120_000);
  });

  const apart = { slots: [{}, { name: 'other' }], copies: (id: number) => [id === 2 ? 'cdc' : 'other'] };

  it.each<[string, FakeSlots, string | undefined, RegExp]>([
    [
      'a slot lacks failover',
      { slots: [{ failover: false }] },
      undefined,
      /^a switchover would lose the slot cdc: it was made without/,
    ],
    ['the named server gets no copy', { copies: onThird }, '2', /^waited 2m 30s for pgraft-replica1 to have every/],
    ['no standby has all', apart, undefined, /no copy of the slot cdc: .*; nor of the slot other/],
    [
      'the consumer is stopped',
      { slots: [{ active: false }], copies: () => [] },
      undefined,
      /^waited 30.*none is connected; start it/,
    ],
  ])('is refused, even by force, when %s', async (_, fake, to, refusal) => {
    const { live, transfers } = liveWithSlots(fake);
    await expect(switchover(live, { to, report, force: true })).rejects.toThrow(refusal);
    expect(transfers).toEqual([]);
  });

  it('is refused in a drill too', async () => {
    const { live, transfers } = liveWithSlots({ slots: [{ failover: false }] });
    await expect(drill(live, report)).rejects.toThrow('would lose the slot cdc');
    expect(transfers).toEqual([]);
  });
});
