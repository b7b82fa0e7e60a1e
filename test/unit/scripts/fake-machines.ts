/** The fakes of a cluster, moved to the machines of `hosts`. Machine i is root@192.0.2.i, which nothing is sent to. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { machinesOf, type Hosts, type HostState } from '../../../cluster/hosts.js';
import { clusterTopology, type TopologyProps } from '../../../cluster/topology.js';
import type { ClusterView, MachineView } from '../../../scripts/access/view.js';
import { declared } from './fake-group.js';
import { healthyView, withNode } from './fakes.js';

export type States = Readonly<Record<number, HostState>>;

export const three: States = { 1: 'active', 2: 'active', 3: 'active' };

export function hostsIn(states: States): Hosts {
  return Object.fromEntries(
    Object.entries(states).map(([id, state]) => [
      id,
      { ssh: `root@192.0.2.${id}`, address: `192.0.2.${id}`, ...(state !== 'active' && { state }) },
    ]),
  );
}

export function machinesIn(states: States): MachineView[] {
  return (machinesOf({ hosts: hostsIn(states) }) ?? []).map((machine) =>
    machine.state === 'lost' ? { ...machine, problem: `machine ${machine.id} is marked lost` } : machine,
  );
}

/** The hook input. */
export function declaredOn(states: States, props: Partial<TopologyProps> = {}, definition = 'old'): HookCluster {
  const ports = { postgresPort: 5432, raftPort: 7001, bindAddress: '127.0.0.1' };
  const topology = clusterTopology({ nodes: 3, prefix: 'pgraft', ...ports, hosts: hostsIn(states), ...props });
  const definitions = Object.fromEntries(topology.nodes.map(({ id }) => [String(id), definition]));
  return declared(1, { ...topology, definitions });
}

/** Healthy servers 1 to `count`, of which the first leads. */
export function viewOn(states: States, count = 3): ClusterView {
  return { ...healthyView(count), machines: machinesIn(states) };
}

/** @param isHeard the leader still has its heartbeats */
export function withSilentMachine(view: ClusterView, id: number, { isHeard = false } = {}): ClusterView {
  const problem = view.machines?.find((machine) => machine.id === id)?.problem ?? `machine ${id} does not answer`;
  const heartbeat = isHeard
    ? { state: 'follower', lastHeartbeatMs: 20 }
    : { state: 'unreachable', lastHeartbeatMs: 6e4 };
  return {
    ...withNode(view, id, {
      unreachable: true,
      docker: { status: 'unreachable', health: undefined, since: undefined, onNetwork: false },
      endpoint: undefined,
      postgres: { accepting: false, problem },
      raft: { available: false, problem },
    }),
    machines: view.machines?.map((machine) => (machine.id === id ? { ...machine, problem } : machine)),
    members: view.members.map((member) => (member.id === id ? { ...member, ...heartbeat } : member)),
  };
}
