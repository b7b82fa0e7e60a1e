/** Servers join and leave a cluster whose ids have gaps, and whose machines may be lost. */
import { describe, expect, it } from 'vitest';
import { containerName } from '../../../../../cluster/topology.js';
import { Engine } from '../../../../../scripts/access/engine.js';
import type { Live } from '../../../../../scripts/access/open.js';
import { absentTransport } from '../../../../../scripts/access/ssh-transport.js';
import { generateSecrets } from '../../../../../scripts/state/secrets.js';
import { addMember } from '../../../../../scripts/operations/members/add-member.js';
import { bootstrap } from '../../../../../scripts/operations/members/bootstrap.js';
import type { DepartureTools } from '../../../../../scripts/operations/members/departure-tools.js';
import { isMember } from '../../../../../scripts/operations/members/departure.js';
import { whyMarkedMustStay } from '../../../../../scripts/operations/members/remove-member-plan.js';
import { removeMember } from '../../../../../scripts/operations/members/remove-member.js';
import { prepareReplacement } from '../../../../../scripts/operations/members/roll.js';
import { sendSecrets } from '../../../../../scripts/operations/shared/node-commands.js';
import { readExistingCluster } from '../../../../../scripts/access/read.js';
import { fakeCluster } from '../../fake-cluster.js';
import { FakeGroup, fakeLock } from '../../fake-group.js';
import { declaredOn, machinesIn, three, viewOn, withSilentMachine, type States } from '../../fake-machines.js';
import { failed, fakeClock, silentReport } from '../../fakes.js';

/** The servers of lost machines are down, and their engines are not asked. */
function toolsOn(
  group: FakeGroup,
  states: States,
  definition?: string,
): DepartureTools & { lock: ReturnType<typeof fakeLock> } {
  const isLost = (id: number) => states[id] === 'lost';
  for (const server of group.servers) if (isLost(server.id)) server.up = false;
  const { docker, ...rest } = group.live;
  const objects: Live['docker']['objects'] = async (prefix) => {
    const { containers, ...others } = await docker.objects(prefix);
    return { ...others, containers: containers.filter(({ node }) => !isLost(node)), machines: machinesIn(states) };
  };
  return {
    live: { ...rest, docker: { ...docker, objects } },
    lock: fakeLock(),
    report: silentReport(),
    cluster: declaredOn(states, {}, definition),
    expectRun: () => undefined,
    expectAgreement: async () => Promise.resolve(),
    now: () => Date.now(),
  };
}

const slot = (node: number) =>
  ({ prefix: 'pgraft', node, container: containerName('pgraft', node), present: 'yes' }) as const;
const roll = (node: number) =>
  ({ hook: 'roll', ...slot(node), containerId: `id-${node}`, raftAddress: `192.0.2.${node}:7001` }) as const;

describe('a cluster with gaps in its ids', () => {
  const gaps: States = { 2: 'active', 3: 'active' };

  it('tells a server of empty places, so that positions are ids', async () => {
    const { docker, inputs } = fakeCluster([{}, {}]);
    const { nodes } = declaredOn({ 2: 'active', 3: 'lost', 4: 'active' });
    await sendSecrets('pgraft-replica1', { docker, secrets: generateSecrets(), nodes });
    expect(inputs.get('pgraft-replica1')).toContain(
      'initial_cluster=,replica1=192.0.2.2:7001,,replica3=192.0.2.4:7001\n',
    );
  });

  it('has the lowest id create the data, and the others copy it from that address', async () => {
    const { docker, sql, orders } = fakeCluster([{ data: 'present' }, {}, {}]);
    const secrets = { load: () => undefined, save: () => undefined, recover: async () => Promise.resolve(undefined) };
    const tools = { docker, openSql: () => sql, clock: fakeClock(), report: silentReport(), secrets };
    await bootstrap(declaredOn(gaps, { postgresPort: 6000 }), tools);
    expect(orders.filter((order) => /initialize|clone/.test(order))).toEqual([
      'replica1 initialize',
      'replica2 clone 192.0.2.2 6000',
    ]);
  });

  it('adds a member by the address of its machine', async () => {
    const group = new FakeGroup(3, 1);
    group.server(4).hasData = true;
    const { live } = group;
    const [node] = declaredOn({ 4: 'active' }).nodes;
    if (live.sql === undefined || node === undefined) throw new Error('the fake has both');
    const real = live.sql;
    const added: unknown[] = [];
    const sql: Live['sql'] = {
      query: async (endpoint, text, options) => {
        if (text.includes('pgraft_add_node')) added.push(options.values);
        return real.query(endpoint, text, options);
      },
      close: () => undefined,
    };
    await addMember(node, { ...live, sql, report: silentReport(), look: async () => readExistingCluster(live) });
    expect(added).toEqual([[4, '192.0.2.4', 7001]]);
  });
});

describe('a lost machine', () => {
  const replaced: States = { ...three, 3: 'lost', 4: 'active' };

  it('is removed from the Raft group without being asked', async () => {
    const group = new FakeGroup(3);
    await removeMember({ hook: 'leave', ...slot(3) }, toolsOn(group, replaced));
    expect(group.done).toEqual(['remove 3']);
  });

  it('is not removed with a majority, whatever shrinkBelowMajority says: recover comes first', async () => {
    const group = new FakeGroup(3);
    const tools = toolsOn(group, { 1: 'active', 2: 'lost', 3: 'lost' });
    const allowed = { ...tools, cluster: { ...tools.cluster, shrinkBelowMajority: true } };
    await expect(removeMember({ hook: 'leave', ...slot(3) }, allowed)).rejects.toThrow(
      /marked lost \(2, 3\).*recover first/,
    );
    expect(group.done).toEqual([]);
  });

  it('is refused before a deploy if its server leads, or is part of a majority that is marked lost', () => {
    const seen = (states: States, isHeard: boolean) =>
      whyMarkedMustStay(
        [1, 2, 3]
          .filter((id) => states[id] === 'lost')
          .reduce((view, id) => withSilentMachine(view, id, { isHeard }), viewOn(states)),
        { shrinkBelowMajority: false },
      );
    const most: States = { 1: 'active', 2: 'lost', 3: 'lost' };
    expect(seen({ ...three, 1: 'lost' }, true)).toContain(
      'machine 1 (root@192.0.2.1) is marked lost, but its server runs',
    );
    expect(seen(most, true)).toContain('machine 2 (root@192.0.2.2) is marked lost, but its server runs');
    expect(seen(most, false)).toContain('recover first');
    for (const isHeard of [true, false]) expect(seen(replaced, isHeard)).toBeUndefined();
  });

  it('is no member of the group that a restore begins on other machines, whose servers do not answer yet', async () => {
    const group = new FakeGroup(1);
    const tools = toolsOn(group, { 1: 'active', 2: 'lost' });
    const silent = async () => Promise.resolve(failed('not yet'));
    const live = {
      ...tools.live,
      sql: undefined,
      secrets: generateSecrets(),
      docker: { ...tools.live.docker, exec: silent },
    };
    await expect(removeMember({ hook: 'leave', ...slot(2) }, { ...tools, live })).resolves.toBeUndefined();
  });

  it('is no member from a checkout without secrets either, if a restore is requested and no volume has data', async () => {
    const tools = toolsOn(new FakeGroup(1), { 1: 'active', 2: 'lost' });
    const leave = async (props: object, volumes: string[] = []) => {
      const docker: Live['docker'] = {
        ...tools.live.docker,
        objects: async (prefix) => ({ ...(await tools.live.docker.objects(prefix)), volumes }),
        exec: async () => Promise.resolve(failed('not yet')),
        engineOf: () => new Engine('Docker', absentTransport('its volume cannot be read')),
      };
      const live = { ...tools.live, sql: undefined, secrets: undefined, docker };
      return removeMember({ hook: 'leave', ...slot(2) }, { ...tools, live, cluster: { ...tools.cluster, ...props } });
    };
    const restore = { restoreFrom: { to: 'latest' } };
    await expect(leave(restore)).resolves.toBeUndefined();
    await expect(leave({ beginEmpty: 'all machines are gone' })).resolves.toBeUndefined();
    await expect(leave({})).rejects.toThrow('cannot leave');
    await expect(leave(restore, ['pgraft-primary-data'])).rejects.toThrow('cannot be read');
  });

  it('has no container to roll', async () => {
    const tools = toolsOn(new FakeGroup(3), replaced);
    const objects = async () => Promise.reject(new Error('an engine was asked'));
    await prepareReplacement(roll(3), { ...tools, live: { ...tools.live, docker: { ...tools.live.docker, objects } } });
    expect(tools.lock.log).toEqual([]);
  });

  it('is removed before another server takes the lock for a roll', async () => {
    const tools = toolsOn(new FakeGroup(3), replaced, 'new');
    await expect(prepareReplacement(roll(2), tools)).rejects.toThrow('pgraft-replica2 first');
    expect(tools.lock.log).toEqual([]);
  });
});

describe('machines that are leaving', () => {
  it('are refused before a deploy if they are a majority, unless that is allowed', () => {
    const view = viewOn({ 1: 'active', 2: 'leaving', 3: 'leaving' });
    expect(whyMarkedMustStay(view, { shrinkBelowMajority: false })).toContain('2 of 3 voters');
    expect(whyMarkedMustStay(view, { shrinkBelowMajority: true })).toBeUndefined();
  });
});

describe('a machine that does not answer', () => {
  it('is not taken for one whose server never formed a group', () => {
    const view = withSilentMachine(viewOn({ 1: 'active' }, 1), 1);
    expect(isMember({ ...view, members: [] }, 1, false)).toBe(true);
  });
});
