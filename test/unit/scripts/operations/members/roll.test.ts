import { describe, expect, it } from 'vitest';
import { limitChanges } from '../../../../../cluster/settings/postgres.js';
import { containerName } from '../../../../../cluster/topology.js';
import type { DepartureTools } from '../../../../../scripts/operations/members/departure-tools.js';
import {
  isPrimaryFirst,
  outdatedMembers,
  predecessors,
  whyNotStoppable,
} from '../../../../../scripts/operations/members/roll-plan.js';
import { prepareReplacement } from '../../../../../scripts/operations/members/roll.js';
import { declared, FakeGroup, fakeLock, type FakeLock } from '../../fake-group.js';
import { healthyView, silentReport, withNode } from '../../fakes.js';

const down = {
  docker: { status: 'exited', health: undefined, since: undefined, onNetwork: true },
  postgres: { accepting: false, problem: 'x' },
  raft: { available: false, problem: 'x' },
} as const;

describe('limitChanges', () => {
  const change = (name: string, from?: string, to?: string) => ({ name, from, to });

  it("are those of a standby's limits; what is not given has PostgreSQL's default", () => {
    const same = [change('max_connections', '100'), change('max_worker_processes', undefined, '9')];
    expect(limitChanges([...same, change('work_mem', '1', '2')])).toMatchObject({ lowered: [], raised: [] });
    expect(
      limitChanges([change('max_connections', '100', '50'), change('max_worker_processes', '16')]).lowered,
    ).toEqual([
      { name: 'max_connections', from: 100, to: 50 },
      { name: 'max_worker_processes', from: 16, to: 9 },
    ]);
    expect(limitChanges([change('max_connections', '100', 'many')])).toMatchObject({ lowered: [], raised: [] });
  });
});

describe('isPrimaryFirst (R20)', () => {
  const change = (name: string, from: string, to: string) => ({ name, from, to });

  it('when one is lowered, and not when one is raised or none changes', () => {
    expect(isPrimaryFirst(limitChanges([change('max_connections', '100', '50')]), 3)).toBe(true);
    expect(isPrimaryFirst(limitChanges([change('max_connections', '100', '200')]), 3)).toBe(false);
    expect(isPrimaryFirst(limitChanges([]), 3)).toBe(false);
  });

  it('has no answer to both at once', () => {
    const both = [change('max_connections', '100', '200'), change('max_worker_processes', '8', '4')];
    expect(() => isPrimaryFirst(limitChanges(both), 3)).toThrow(
      /^max_connections 100 -> 200 is raised, .* and max_worker_processes 8 -> 4 is lowered, .*two deploys: /,
    );
  });
});

describe('the order of a roll', () => {
  const view = healthyView(3);
  const ids = (id: number, given = view, outdated = [1, 2, 3], primaryFirst = false) =>
    predecessors(given, id, { outdated, primaryFirst }).map((node) => node.id);

  it('is the standbys, in any order, then the primary', () => {
    expect([1, 2, 3].map((id) => ids(id))).toEqual([[2, 3], [], []]);
  });

  it('is the primary, then the standbys, where a lowered setting asks for that', () => {
    expect([1, 2, 3].map((id) => ids(id, view, [1, 2, 3], true))).toEqual([[], [1], [1]]);
  });

  it('begins with the servers that do not serve', () => {
    const broken = withNode(view, 3, down);
    expect([1, 2, 3].map((id) => ids(id, broken))).toEqual([[2, 3], [3], []]);
  });

  it('does not wait for up-to-date servers', () => {
    expect(ids(1, view, [1])).toEqual([]);
  });

  it('counts members only, and those that are not made as they are declared', () => {
    const containers = [1, 2, 3, 4, 5].map((node) => ({ node, definition: node === 2 ? 'new' : 'old' }));
    const definitions = { '1': 'new', '2': 'new', '3': 'new', '4': 'new' };
    expect(outdatedMembers(view, containers, definitions)).toEqual([1, 3]);
    expect(outdatedMembers(view, [{ node: 3, definition: undefined }], definitions)).toEqual([3]);
  });
});

describe('whyNotStoppable', () => {
  it('lets a member of a healthy cluster go, and one that does not serve whatever the others do', () => {
    expect(whyNotStoppable(healthyView(3), 2)).toBeUndefined();
    const two = withNode(withNode(healthyView(3), 2, down), 3, down);
    expect(whyNotStoppable(two, 3)).toBeUndefined();
    expect(whyNotStoppable(two, 1)).toMatch(/pgraft-replica1: the container is exited/);
  });

  it('does not mind a newcomer that is no member yet', () => {
    const grown = healthyView(4);
    const three = { ...grown, members: grown.members.slice(0, 3) };
    expect(whyNotStoppable(withNode(three, 4, down), 2)).toBeUndefined();
  });

  it('lets the only server go', () => {
    expect(whyNotStoppable(healthyView(1), 1)).toBeUndefined();
  });
});

describe('prepareReplacement', () => {
  function rolling(group: FakeGroup, id: number, changes: Partial<DepartureTools> & { lock?: FakeLock } = {}) {
    const lock = changes.lock ?? fakeLock();
    const containerId = `id-${id}`;
    const about = { prefix: 'pgraft', node: id, container: containerName('pgraft', id) };
    const raftAddress = `${about.container}:${7000 + id}`;
    const input = { hook: 'roll', ...about, present: 'yes', containerId, raftAddress } as const;
    const tools: DepartureTools = {
      live: group.live,
      lock,
      report: silentReport(),
      cluster: declared(group.servers.length, {}, 'new'),
      expectRun: () => undefined,
      expectAgreement: async () => Promise.resolve(),
      now: () => Date.now(),
      ...changes,
    };
    return { lock, work: () => prepareReplacement(input, tools) };
  }

  /** What Terraform and Check do once a Roll has ended. */
  function replace(group: FakeGroup, id: number): void {
    Object.assign(group.server(id), { containerId: `new-${id}`, definition: 'new' });
  }

  it('takes the lock, and leaves it to the Check of the new container', async () => {
    const group = new FakeGroup(3);
    const lock = fakeLock();
    await rolling(group, 2, { lock }).work();
    expect(group.done).toEqual([]);
    expect(lock.log).toEqual(['take 2']);
    expect(lock.current).toMatchObject({ node: 2, what: 'is replaced' });
  });

  it('takes no lock and waits for no health while the first deploy has left servers without data', async () => {
    const group = new FakeGroup(3);
    for (const id of [2, 3]) Object.assign(group.server(id), { hasData: false, hasToken: true });
    group.leader = 0;
    const lock = fakeLock();
    for (const id of [1, 2, 3]) await rolling(group, id, { lock }).work();
    expect([lock.log, group.done]).toEqual([[], []]);
  });

  it('takes the lock beside a primary, although a server has a token', async () => {
    const group = new FakeGroup(3);
    Object.assign(group.server(3), { hasData: false, hasToken: true });
    const lock = fakeLock();
    await rolling(group, 3, { lock }).work();
    expect(lock.log).toEqual(['take 3']);
  });

  it('serializes three parallel hooks, with the primary last and after a switchover', async () => {
    const group = new FakeGroup(3);
    const lock = fakeLock();
    const order: number[] = [];
    const one = async (id: number) => {
      await rolling(group, id, { lock }).work();
      order.push(id);
      expect(lock.current?.node).toBe(id);
      expect(group.leader === id).toBe(false);
      replace(group, id);
      await Promise.resolve();
      lock.release(id);
    };
    await Promise.all([one(1), one(2), one(3)]);
    expect(order.at(-1)).toBe(1);
    expect(group.done).toHaveLength(1);
    expect(group.done[0]).toMatch(/^transfer 1 -> [23]$/);
  });

  it('keeps the container and the leader when the servers differ, and stops the other hooks', async () => {
    const group = new FakeGroup(3);
    for (const id of [2, 3]) replace(group, id);
    const expectAgreement = async (id?: number) => Promise.reject(new Error(`they differ, says ${id ?? ''}`));
    const { lock, work } = rolling(group, 1, { expectAgreement });
    await expect(work()).rejects.toThrow('they differ');
    expect(group.done).toEqual([]);
    expect(lock.current?.failed).toBe('they differ, says 1');
  });

  it('has nothing to do when its container is gone: it runs before the new one is made', async () => {
    const group = new FakeGroup(3);
    const { lock, work } = rolling(group, 2);
    replace(group, 2);
    await work();
    expect(lock.current).toBeUndefined();
  });

  it('has nothing to do for a container that was never started, and needs no secrets for that', async () => {
    const group = new FakeGroup(3);
    const found = await group.live.docker.objects('pgraft');
    const containers = found.containers.map((one) => ({ ...one, status: 'created' }));
    const docker = { ...group.live.docker, objects: async () => Promise.resolve({ ...found, containers }) };
    const { lock, work } = rolling(group, 2, { live: { ...group.live, docker, sql: undefined } });
    await work();
    expect(lock.current).toBeUndefined();
  });

  it('is refused where the others would not find the server any more', async () => {
    const group = new FakeGroup(3);
    const cluster = declared(3, {}, 'new');
    const nodes = cluster.nodes.map((node) => ({ ...node, raftAddress: `${node.container}:${8000 + node.id}` }));
    const { lock, work } = rolling(group, 2, { cluster: { ...cluster, nodes } });
    await expect(work()).rejects.toThrow(
      /^pgraft-replica1 is a member of the Raft group at pgraft-replica1:7002, and would come back at pgraft-replica1:8002, .* set raftPort back to 7001\. If that port is itself a mistake, .* remove the containers/,
    );
    expect(lock.log).toEqual([]);
  });

  it('stops waiting when its container goes meanwhile', async () => {
    const group = new FakeGroup(3);
    const { lock, work } = rolling(group, 1, {
      expectRun: () => {
        if (group.clock.slept.length > 2) replace(group, 1);
      },
    });
    await work();
    expect(lock.current).toBeUndefined();
  });

  it('has nothing to do for one that is no member', async () => {
    const group = new FakeGroup(3, 1);
    const { lock, work } = rolling(group, 4);
    await work();
    expect(lock.current).toBeUndefined();
  });

  it('keeps the container while another server is not healthy; its lock then says what went wrong', async () => {
    const group = new FakeGroup(3);
    group.server(3).up = false;
    group.server(3).definition = 'new';
    const { lock, work } = rolling(group, 2);
    await expect(work()).rejects.toThrow(
      /for the others to be healthy, before pgraft-replica1 goes; last seen: .*pgraft-replica2: the container is exited.*it was not replaced and keeps running/,
    );
    expect(lock.current?.failed).toContain('pgraft-replica2: the container is exited');
  });

  it('lets one go that does not serve, though another does not either', async () => {
    const group = new FakeGroup(5);
    group.server(3).up = false;
    group.server(4).up = false;
    const { lock, work } = rolling(group, 3);
    await work();
    expect(lock.current?.what).toBe('is replaced');
  });

  it('says that the servers before it never came', async () => {
    const group = new FakeGroup(3);
    await expect(rolling(group, 1).work()).rejects.toThrow(
      /^pgraft-primary waits for the rolling-update lock, which has been free for 60 s: pgraft-replica1, pgraft-replica2 first; .*-target/,
    );
  });

  it('touches nothing without a majority, and says what to do', async () => {
    const group = new FakeGroup(3);
    for (const id of [2, 3]) Object.assign(group.server(id), { up: false, definition: 'new' });
    const { lock, work } = rolling(group, 1);
    await expect(work()).rejects.toThrow(
      /^pgraft-primary waits .*: no server accepts writes \(1 of 3 voters answers, but a majority needs 2.*\); it was not replaced and keeps running; fix the cause/,
    );
    expect(lock.current).toBeUndefined();
  });

  it('stops when another has failed with the lock', async () => {
    const group = new FakeGroup(3);
    const lock = fakeLock();
    const about = { pid: 1, started: '1', node: 2, container: 'pgraft-replica1', until: 0 };
    lock.current = { ...about, what: 'was replaced,', failed: 'it does not start' };
    await expect(rolling(group, 3, { lock }).work()).rejects.toThrow(
      'pgraft-replica1 was replaced, and that failed: it does not start; pgraft-replica2 was not touched',
    );
  });

  it('stops when another holder of the lock is long overdue', async () => {
    const group = new FakeGroup(3);
    const lock = fakeLock();
    lock.current = { pid: 1, started: '1', node: 2, container: 'pgraft-replica1', until: 0, what: 'is replaced' };
    await expect(rolling(group, 3, { lock }).work()).rejects.toThrow('pgraft-replica1 is replaced and is overdue');
  });

  it('keeps the container of a primary whose switchover fails', async () => {
    const group = new FakeGroup(3);
    for (const id of [2, 3]) group.server(id).definition = 'new';
    group.broken.transfer = 'node 2 lacks entries of the Raft log';
    const { lock, work } = rolling(group, 1);
    await expect(work()).rejects.toThrow('node 2 lacks entries of the Raft log');
    expect(lock.current?.failed).toContain('pgraft-primary goes on as the primary');
  });

  it('needs no switchover for the only server', async () => {
    const group = new FakeGroup(1);
    const { lock, work } = rolling(group, 1);
    await work();
    expect(group.done).toEqual([]);
    expect(lock.current?.what).toBe('is replaced');
  });

  it('with a lowered setting is the primary first, in place, with failover paused (R20)', async () => {
    const group = new FakeGroup(3);
    const lock = fakeLock();
    const cluster = declared(3, { limits: { max_connections: '50' } }, 'new');
    const one = async (id: number) => {
      await rolling(group, id, { lock, cluster }).work();
      replace(group, id);
      if (id === 1) group.limits = { ...group.limits, max_connections: 50 };
      group.done.push(`replaced ${id}`);
      lock.release(id);
    };
    await Promise.all([one(2), one(3), one(1)]);
    expect(group.done.slice(0, 3)).toEqual(['pause 45', 'primary lower', 'replaced 1']);
    // the next hook enables failover if Check has not
    expect(group.done.slice(3)).toEqual(['pause 0', 'replaced 2', 'replaced 3']);
  });

  it('with a lowered setting is a standby first, where the servers could not end a pause (R49)', async () => {
    const group = new FakeGroup(3);
    group.pauseLimit = null;
    const lock = fakeLock();
    const cluster = declared(3, { limits: { max_connections: '50' } }, 'new');
    await rolling(group, 2, { lock, cluster }).work();
    expect(lock.current).toMatchObject({ node: 2, what: 'is replaced' });
  });

  it('leaves a pause alone that somebody else has made', async () => {
    const group = new FakeGroup(1);
    group.failoverEnabled = false;
    const cluster = declared(1, { limits: { max_connections: '50' } }, 'new');
    await rolling(group, 1, { cluster }).work();
    // the first command reads the servers' records, which have no such pause
    expect(group.done).toEqual(['primary -c', 'primary lower']);
  });

  it.each([1, 3])('raises and lowers at once on a single server, in a deploy that declares %i', async (servers) => {
    const group = new FakeGroup(1);
    const cluster = declared(servers, { limits: { max_connections: '50', max_worker_processes: '16' } }, 'new');
    await rolling(group, 1, { cluster }).work();
    expect(group.done).toContain('primary lower');
  });

  it('replaces nothing where settings are raised and lowered at once', async () => {
    const group = new FakeGroup(3);
    const cluster = declared(3, { limits: { max_connections: '50', max_worker_processes: '16' } }, 'new');
    await expect(rolling(group, 2, { cluster }).work()).rejects.toThrow('two deploys');
  });
});
