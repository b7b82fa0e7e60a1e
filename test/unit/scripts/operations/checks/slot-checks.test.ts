import { describe, expect, it } from 'vitest';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import { limitChanges } from '../../../../../cluster/settings/postgres.js';
import type { ServerFacts } from '../../../../../scripts/access/server-facts.js';
import { findServerObstacles } from '../../../../../scripts/operations/checks/obstacles.js';
import { settingChanges } from '../../../../../scripts/plan/causes.js';
import { failed, fakeDocker, ok } from '../../fakes.js';
import { declare, deployed, entry, facts, running } from '../server-facts.js';

type Slot = ServerFacts['slots'][number];

const logical = { postgresSettings: { wal_level: 'logical' } };
const on = { logicalReplication: true };
const slot = (changes: Partial<Slot> = {}): Slot => ({
  name: 'cdc',
  logical: true,
  valid: true,
  synced: false,
  twoPhase: false,
  ...changes,
});
const limit = (consumers: number) => ({ 'pgraft.max_consumers': running(String(consumers)) });

/** @param answers by node; a server without one is an idle standby */
async function find(from: HookCluster, to: HookCluster, answers: Record<number, Partial<ServerFacts> | 'hangs'>) {
  const servers = Object.keys(from.definitions).map((node) => deployed(from, Number(node)));
  const docker = fakeDocker([], (name) => {
    const answer = answers[servers.find(({ container }) => container === name)?.node ?? 0] ?? { standby: true };
    return answer === 'hangs'
      ? { ...failed('took too long'), timedOut: true }
      : ok(JSON.stringify(facts({ running: limit(20), ...answer })));
  });
  return findServerObstacles(servers, to, docker);
}

describe('a deploy names a slot that it can lose', () => {
  it.each<[string, HookCluster, HookCluster, Slot, string]>([
    ['logicalReplication is turned on', declare(logical), declare(on), slot(), 'lose the logical slot cdc of'],
    ['it is off in a roll', declare(logical), declare(logical, 'i:2'), slot(), 'lose the logical slot cdc of'],
    [
      'the slot is physical',
      declare(on),
      declare(on, 'i:2'),
      slot({ logical: false }),
      'lose the physical slot cdc of',
    ],
    ['the slot is two-phase', declare(on), declare(on, 'i:2'), slot({ twoPhase: true }), 'cdc: a copy omits'],
  ])('when %s', async (_, from, to, one, warning) => {
    const found = await find(from, to, { 1: { slots: [one] } });
    expect(found).toMatchObject({ refusals: [], warnings: [expect.stringContaining(warning)] });
  });

  it('when the server that has it is removed', async () => {
    const shrunk = async (answers: Parameters<typeof find>[2]) =>
      find(declare(logical), declare({ ...logical, nodes: 2 }), answers);
    expect((await shrunk({ 3: { slots: [slot()] } })).warnings).toEqual([
      expect.stringContaining('cdc of pgraft-replica2'),
    ]);
    expect(
      (await shrunk({ 1: {}, 3: { standby: true, slots: [slot(), slot({ name: 'copy', synced: true })] } })).warnings,
    ).toEqual(['The deploy loses the replication slot cdc of pgraft-replica2: it removes that server.']);
    expect(await shrunk({ 1: {}, 3: 'hangs' })).toMatchObject({
      unanswered: [],
      unchecked: [expect.stringContaining('The slots of pgraft-replica2')],
    });
  });

  it("when a standby's own logical slot gives way to copies", async () => {
    const { warnings } = await find(declare(logical), declare(on), { 1: {}, 2: { standby: true, slots: [slot()] } });
    expect(warnings).toEqual([expect.stringContaining('loses the replication slot cdc of pgraft-replica1')]);
  });

  it.each<[string, HookCluster, HookCluster, Slot]>([
    ['the primary stays', declare(logical), declare({ ...logical, nodes: 5 }), slot()],
    ['there is one server', declare({ ...logical, nodes: 1 }), declare({ ...on, nodes: 1 }), slot()],
    ['the slot is kept', declare(on), declare(on, 'i:2'), slot()],
    ['the slot is invalidated already', declare(logical), declare(on), slot({ valid: false })],
  ])('and none if %s', async (_, from, to, one) => {
    expect((await find(from, to, { 1: { slots: [one] } })).warnings).toEqual([]);
  });
});

describe('maxConsumers', () => {
  const slots = (count: number) => Array.from({ length: count }, (_, i) => slot({ name: `s${i}`, logical: false }));
  const refusals = async (maxConsumers: number | undefined, primary: Partial<ServerFacts>) =>
    (
      await find(declare({ maxConsumers: 50 }), declare(maxConsumers === undefined ? {} : { maxConsumers }), {
        1: { running: limit(50), ...primary },
      })
    ).refusals.join();

  it('leaves no mark unless it is declared', () => {
    expect(JSON.stringify(declare())).not.toMatch(/CONSUMERS|max_wal_senders/);
    expect(declare({ maxConsumers: 50 }).limits).toEqual({ max_wal_senders: '74' });
  });

  it('is not lowered below the slots or the origins in use', async () => {
    expect(await refusals(2, { slots: slots(3) })).toContain(
      'from 50 to 2 while it has 3 replication slots (s0, s1, s2)',
    );
    expect(await refusals(undefined, { slots: slots(21) })).toContain('from 50 to 20');
    expect(await refusals(2, { origins: 27 })).toContain('27 replication origins; drop some, or set maxConsumers to 3');
    expect(await refusals(3, { slots: slots(3), origins: 27 })).toBe('');
  });

  it('is not declared in the upgrade from a version whose standbys cannot follow', async () => {
    expect(await refusals(60, { running: {} })).toContain('upgrade without that setting');
    expect(await refusals(undefined, { running: {}, slots: slots(20) })).toBe('');
  });

  it('is declared for a standby cluster, whose servers run without pgraft', async () => {
    const files = [entry('pgraft.max_consumers', '20', 'postgresql.conf')];
    expect(await refusals(30, { standby: true, running: {}, files })).toBe('');
  });

  it('warns of connections that no longer fit', async () => {
    const grown = async (consumers: number) =>
      (await find(declare(), declare({ nodes: 5 }), { 1: { consumers } })).warnings;
    expect(await grown(17)).toEqual([expect.stringContaining('leaves room for 16')]);
    expect(await grown(16)).toEqual([]);
  });

  it.each([
    ['unset', '1', false],
    ['50', '30', true],
    ['1', 'unset', true],
  ])('from %s to %s reaches the primary first: %s', (from, to, primaryFirst) => {
    const changes = limitChanges(settingChanges([{ setting: 'maxConsumers', from, to }]));
    expect([changes.primaryFirst, changes.raised.length > 0]).toEqual([primaryFirst, !primaryFirst]);
  });
});
