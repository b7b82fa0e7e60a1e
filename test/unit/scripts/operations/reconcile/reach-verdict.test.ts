import { describe, expect, it } from 'vitest';
import type { Companion } from '../../../../../cluster/image-tag.js';
import { reachVerdict } from '../../../../../scripts/operations/reconcile/reach-verdict.js';
import type { ClusterView } from '../../../../../scripts/access/view.js';
import { fakeClock, healthyView } from '../../fakes.js';

const healthy = healthyView(3);
const poolers = [{ container: 'pgraft-rw', leads: 'primary', port: 6432, to: [], problem: 'it is dead' }] as const;
const exporter = { container: 'pgraft-exporter', status: 'running', host: 'x', port: 9187, problem: 'it is dead' };
const backups = { made: [], underWay: undefined, gaps: [], archivedAt: undefined, schedule: 'never', failure: 'full' };

/** The cluster is what `at` says for the time since the beginning and the repairs so far. Resolves to the repairs. */
async function repairs(at: (ms: number, repaired: readonly Companion[]) => ClusterView): Promise<Companion[]> {
  const clock = fakeClock();
  const start = clock.now();
  const repaired: Companion[] = [];
  const repair = (companion: Companion) => Promise.resolve(void repaired.push(companion));
  await reachVerdict({ look: () => Promise.resolve(at(clock.now() - start, repaired)), repair, clock });
  return repaired;
}

describe('the verdict of npm start', () => {
  it('repairs nothing that only takes a moment to start', async () => {
    expect(await repairs((ms) => (ms < 1_000 ? { ...healthy, poolers, exporter } : healthy))).toEqual([]);
  });

  it.each([
    [{ poolers }, ['pooler']],
    [{ exporter }, ['exporter']],
    [{ poolers, exporter }, ['pooler', 'exporter']],
  ])('repairs what status names, once (%#)', async (broken, expected) => {
    expect(await repairs((_, done) => (done.length === 0 ? { ...healthy, ...broken } : healthy))).toEqual(expected);
  });

  it('fails when the repair does not help', async () => {
    await expect(repairs(() => ({ ...healthy, poolers }))).rejects.toThrow('last seen: pgraft-rw: it is dead');
  });

  it('fails at once on a lost slot, which no wait mends', async () => {
    const lost = [{ name: 'cdc', database: 'app', reason: 'invalidated', lostAt: healthy.takenAt }];
    await expect(repairs(() => ({ ...healthy, logicalSlots: { slots: [], unasked: [], lost } }))).rejects.toThrow(
      /^all servers run, but the logical slot cdc of database app was lost/,
    );
  });

  it('fails on any other problem of status that lasts', async () => {
    await expect(repairs(() => ({ ...healthy, backups }))).rejects.toThrow('last seen: backups are failing: full');
    expect(await repairs((ms) => (ms < 60_000 ? { ...healthy, backups } : healthy))).toEqual([]);
  });
});
