import { describe, expect, it } from 'vitest';
import type { Preference } from '../../../../scripts/access/preference.js';
import type { ClusterView, RaftView } from '../../../../scripts/access/view.js';
import { lostAdvice } from '../../../../scripts/status/machine-advice.js';
import { statusJson, statusPage } from '../../../../scripts/status/status-page.js';
import { zonesThatMayFail } from '../../../../scripts/status/zones.js';
import { machinesAcross, three, viewOn, withSilentMachine } from '../fake-machines.js';
import { healthyView } from '../fakes.js';

const across = (zones: string): ClusterView => ({ ...healthyView(zones.length), machines: machinesAcross(zones) });

function withRaft(view: ClusterView, changes: Partial<Extract<RaftView, { available: true }>>): ClusterView {
  const nodes = view.nodes.map((node) =>
    node.raft.available ? { ...node, raft: { ...node.raft, ...changes } } : node,
  );
  return { ...view, nodes };
}

describe('the status of zones', () => {
  it('says of each whether it may fail', () => {
    expect(statusPage(across('aabbc'))).toContain(
      [
        'Zone a : machines 1 and 2, may fail: another zone takes over',
        'Zone b : machines 3 and 4, may fail: writes go on',
        'Zone c : machine 5, may fail: writes go on',
      ].join('\n'),
    );
    expect(statusPage(across('abb'))).toContain('Zone b : machines 2 and 3, must not fail: writes would stop');
    expect(JSON.parse(statusJson(across('abb')))).toMatchObject({ healthy: true, zonesThatMayFail: ['a'] });
  });

  it('is absent without zones', () => {
    expect(statusPage(viewOn(three)) + statusJson(viewOn(three))).not.toMatch(/zone/i);
  });

  it('counts a server that is away, and none that does not vote yet', () => {
    const view = across('aabbc');
    expect(zonesThatMayFail(withSilentMachine(view, 3))).toEqual(['b', 'c']);
    const members = view.members.map((member) => ({ ...member, voter: member.id !== 5 }));
    expect(zonesThatMayFail({ ...view, members })).toEqual([]);
  });

  it("needs the primary's zone while failover is paused, or the others do not reach each other", () => {
    expect(zonesThatMayFail(withRaft(across('aabbc'), { failoverEnabled: false }))).toEqual(['b', 'c']);
    const broken = [3, 4].map((from) => ({ from, to: 5, port: 'raft' as const }));
    expect(zonesThatMayFail(withRaft(across('aabbc'), { network: { broken, unchecked: [] } }))).not.toContain('a');
  });

  it('keeps them in the hosts that it advises for a dead machine', () => {
    expect(lostAdvice(machinesAcross('abc'), [3])).toContain('"1":{"ssh":"root@192.0.2.1","zone":"a"}');
  });
});

describe('the status of a preferred primary', () => {
  const line = (changes: Partial<Preference>) => {
    const preference = { ids: [2, 3], rests: false, returns: 0, state: 'due', candidate: 3, seconds: 0, ...changes };
    return /^Preferred primary: (.*)/m.exec(statusPage(withRaft(healthyView(3), { preference })))?.[1];
  };

  it.each([
    [{ ids: [1] }, 'pgraft-primary; pgraft-primary leads'],
    [{ state: 'rests' }, 'leads after a manual switchover, until npm start or a deploy that changes the cluster'],
    [
      { state: 'lacks_slots' },
      'leads until pgraft-replica2 has a copy of every logical slot, but a slot that was made without failover is never copied',
    ],
    [
      { state: 'waits', seconds: 100, returns: 1 },
      'pgraft-replica1 or pgraft-replica2; pgraft-primary leads for another 1m 40s, if pgraft-replica2 stays healthy; the wait is longer after 1 recent return',
    ],
  ])('tells what the return waits for with %j', (changes, ending) => {
    expect(line(changes)?.slice(-ending.length)).toBe(ending);
  });

  it('is absent without one', () => {
    expect(statusPage(healthyView(3))).not.toContain('Preferred');
  });
});
