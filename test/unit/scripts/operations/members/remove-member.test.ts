import { describe, expect, it } from 'vitest';
import { containerName } from '../../../../../cluster/topology.js';
import type { DepartureTools } from '../../../../../scripts/operations/members/departure-tools.js';
import {
  candidateFor,
  majorityGuard,
  whyNotRemovable,
} from '../../../../../scripts/operations/members/remove-member-plan.js';
import { removeMember } from '../../../../../scripts/operations/members/remove-member.js';
import { declared, FakeGroup, fakeLock } from '../../fake-group.js';
import { healthyView, silentReport, withNode } from '../../fakes.js';

const down = {
  docker: { status: 'exited', health: undefined, since: undefined, onNetwork: true },
  postgres: { accepting: false, problem: 'x' },
  raft: { available: false, problem: 'x' },
} as const;
const without = (count: number, ...ids: number[]) =>
  ids.reduce((view, id) => withNode(view, id, down), healthyView(count));

describe('whyNotRemovable', () => {
  it('lets one of three, of two and of five go', () => {
    for (const count of [2, 3, 5]) expect(whyNotRemovable(healthyView(count), count)).toBeUndefined();
  });

  it('lets a server go that is down, where the others are a majority of themselves', () => {
    expect(whyNotRemovable(without(3, 3), 3)).toBeUndefined();
  });

  it('keeps it while the live voters that remain are no majority of the new membership', () => {
    expect(whyNotRemovable(without(5, 2, 3), 5)).toMatch(
      /^2 of the 4 voters that remain are healthy, and 3 must be: pgraft-replica1: the container is exited.*pgraft-replica2: /,
    );
  });

  it('keeps it while there is no primary, and when it is the only voter', () => {
    expect(whyNotRemovable(without(3, 1), 3)).toMatch(/^no server accepts writes: /);
    expect(whyNotRemovable(healthyView(1), 1)).toMatch(/^it is the only voter; npm run destroy/);
  });

  it('allows the removal of a learner regardless of the others', () => {
    const five = without(5, 2, 3);
    const members = five.members.map((member) => ({ ...member, voter: member.id !== 5 }));
    expect(whyNotRemovable({ ...five, members }, 5)).toBeUndefined();
  });
});

describe('majorityGuard', () => {
  const ids = (count: number) => Array.from({ length: count }, (_, index) => index + 1);
  const guard = (from: number, to: number, shrinkBelowMajority = false) =>
    majorityGuard(healthyView(from), ids(to), { shrinkBelowMajority });

  it.each([
    [5, 3],
    [4, 2],
    [3, 2],
    [2, 1],
    [9, 5],
    [3, 3],
  ])('lets %i become %i', (from, to) => {
    expect(guard(from, to)).toBeUndefined();
  });

  it.each([
    [5, 2, 3],
    [3, 1, 2],
    [9, 4, 5],
  ])('refuses %i to %i, with the steps and the way to allow it', (from, to, step) => {
    expect(guard(from, to)).toContain(`which are ${from - to} of ${from} voters: a majority`);
    expect(guard(from, to)).toContain(`nodes = ${step} first`);
    expect(guard(from, to)).toContain('PGRAFT_SHRINK_BELOW_MAJORITY=true');
    expect(guard(from, to, true)).toBeUndefined();
  });

  it('is not got around by a replaced set of the same size', () => {
    expect(majorityGuard(healthyView(3), [1, 4, 5], { shrinkBelowMajority: false })).toContain('2 of 3 voters');
  });
});

describe('candidateFor', () => {
  it('is the remaining voter with the least lag', () => {
    const group = healthyView(5);
    expect(candidateFor(group, 1, [2, 3])?.id).toBe(2);
    expect(candidateFor(withNode(group, 2, down), 1, [2, 3])?.id).toBe(3);
    expect(candidateFor(group, 1, [1])).toBeUndefined();
  });
});

describe('removeMember', () => {
  function leaving(group: FakeGroup, id: number, to: number, changes: Partial<DepartureTools> = {}) {
    const lock = fakeLock();
    const input = {
      hook: 'leave',
      prefix: 'pgraft',
      node: id,
      container: containerName('pgraft', id),
      present: 'yes',
    } as const;
    const tools: DepartureTools = {
      live: group.live,
      lock,
      report: silentReport(),
      cluster: declared(to),
      expectRun: () => undefined,
      expectAgreement: async () => Promise.resolve(),
      now: () => Date.now(),
      ...changes,
    };
    return { lock, work: () => removeMember(input, tools) };
  }

  it('removes the member with the lock, and releases the lock', async () => {
    const group = new FakeGroup(3);
    const { lock, work } = leaving(group, 3, 2);
    await work();
    expect(group.done).toEqual(['remove 3']);
    expect(lock.log).toEqual(['take 3', 'release 3']);
  });

  it('first transfers leadership to a server that stays', async () => {
    const group = new FakeGroup(5);
    group.leader = 5;
    group.server(1).lag = 4096;
    await leaving(group, 5, 3).work();
    expect(group.done).toEqual(['transfer 5 -> 2', 'remove 5']);
  });

  it.each([true, false])('keeps a member while the servers differ: it may be right (up: %s)', async (up) => {
    const group = new FakeGroup(5);
    group.server(5).up = up;
    const expectAgreement = async () => Promise.reject(new Error('they differ'));
    await expect(leaving(group, 5, 3, { expectAgreement }).work()).rejects.toThrow('they differ');
    expect(group.done).toEqual([]);
  });

  it('has nothing to do for one that is no member', async () => {
    const group = new FakeGroup(3, 1);
    const { lock, work } = leaving(group, 4, 3);
    await work();
    expect(group.done).toEqual([]);
    expect(lock.log).toEqual([]);
  });

  it('removes a server that is down, and a learner', async () => {
    const group = new FakeGroup(4);
    group.server(4).up = false;
    group.server(3).member = 'spare';
    await leaving(group, 4, 2).work();
    await leaving(group, 3, 2).work();
    expect(group.done).toEqual(['remove 4', 'remove 3']);
  });

  it('stops immediately, without the lock, where those that remain are no majority and were stopped', async () => {
    const group = new FakeGroup(5);
    group.server(2).up = false;
    group.server(3).up = false;
    const { lock, work } = leaving(group, 5, 4);
    await expect(work()).rejects.toThrow(
      /^pgraft-replica4 cannot leave: 2 of the 4 voters that remain are healthy.*it was not removed and keeps running\. Nobody has started pgraft-replica1, pgraft-replica2 meanwhile/,
    );
    expect(group.clock.now()).toBeLessThan(30_000);
    expect(group.done).toEqual([]);
    expect(lock.log).toEqual([]);
  });

  it('stops immediately where the majority is lost', async () => {
    const group = new FakeGroup(3);
    group.server(1).up = false;
    group.server(2).up = false;
    await expect(leaving(group, 3, 2).work()).rejects.toThrow(
      /^pgraft-replica2 cannot leave: no server accepts writes: .*Nobody has started pgraft-primary, pgraft-replica1 meanwhile/,
    );
  });

  it('waits for one that is being replaced', async () => {
    const group = new FakeGroup(3);
    group.server(2).up = false;
    const lock = fakeLock();
    lock.current = {
      pid: 1,
      started: '1',
      node: 2,
      container: 'pgraft-replica1',
      what: 'is replaced',
      until: Infinity,
    };
    const { work } = leaving(group, 3, 2, {
      lock,
      expectRun: () => {
        if (group.clock.now() < 60_000) return;
        group.server(2).up = true;
        lock.current = undefined;
      },
    });
    await work();
    expect(group.done).toEqual(['remove 3']);
  });

  it('continues once the others are back', async () => {
    const group = new FakeGroup(5);
    group.server(2).up = false;
    group.server(3).up = false;
    const { work } = leaving(group, 5, 4, {
      expectRun: () => {
        if (group.clock.slept.length > 3) group.server(2).up = true;
      },
    });
    await work();
    expect(group.done).toEqual(['remove 5']);
  });

  it('asks again where the leader could not, and releases the lock when it gives up', async () => {
    const group = new FakeGroup(3);
    group.broken.remove = 'a change of the membership is under way';
    const { lock, work } = leaving(group, 3, 2);
    await expect(work()).rejects.toThrow('last seen: pgraft_remove_node: a change of the membership is under way');
    expect(lock.current).toBeUndefined();
  });

  it('refuses to take the data of a majority before anything is removed', async () => {
    const group = new FakeGroup(3);
    await expect(leaving(group, 3, 1).work()).rejects.toThrow('a majority of the data at once; nothing was removed');
    expect(group.done).toEqual([]);
    const cluster = declared(1, { shrinkBelowMajority: true });
    await leaving(group, 3, 1, { cluster }).work();
    await leaving(group, 2, 1, { cluster }).work();
    expect(group.done).toEqual(['remove 3', 'remove 2']);
  });

  it('waits for the lock of another, and stops when that has failed', async () => {
    const group = new FakeGroup(3);
    const { lock, work } = leaving(group, 3, 2);
    const failed = 'waited 2m for pgraft-replica1 to be healthy';
    lock.current = {
      pid: 1,
      started: '1',
      node: 2,
      container: 'pgraft-replica1',
      what: 'was replaced,',
      until: 0,
      failed,
    };
    await expect(work()).rejects.toThrow(
      `pgraft-replica1 was replaced, and that failed: ${failed}; pgraft-replica2 was not touched and keeps running`,
    );
    expect(group.done).toEqual([]);
    expect(lock.current.node).toBe(2);
  });

  it('starts no new work after the deploy has ended', async () => {
    const group = new FakeGroup(3);
    const { UserError } = await import('../../../../../scripts/lib/errors.js');
    const { work } = leaving(group, 3, 2, {
      expectRun: () => {
        throw new UserError('the deploy was ended');
      },
    });
    await expect(work()).rejects.toThrow('the deploy was ended');
    expect(group.done).toEqual([]);
  });

  it('enables failover again that a killed run of ours left paused', async () => {
    const group = new FakeGroup(3);
    group.failoverEnabled = false;
    group.pauseLimit = 45;
    await leaving(group, 3, 2).work();
    expect(group.done).toEqual(['pause 0', 'remove 3']);
  });
});
