/** Machines of `hosts` without SSH or Docker. Machine i is root@192.0.2.i, which nothing is sent to. */
import { hookCluster } from '../../../cluster/container-definition.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hostsOf, machineName, machinesOf, type Hosts, type HostState, type Machine } from '../../../cluster/hosts.js';
import { parseSettings } from '../../../cluster/settings/sources.js';
import { clusterTopology, type TopologyProps } from '../../../cluster/topology.js';
import { UnreachableError } from '../../../scripts/access/docker-errors.js';
import { openDocker, type Docker } from '../../../scripts/access/docker.js';
import { enginesFor } from '../../../scripts/access/engines.js';
import type { Transport } from '../../../scripts/access/transport.js';
import type { ClusterView, MachineView } from '../../../scripts/access/view.js';
import type { Ended } from '../../../scripts/lib/shell.js';
import { declared } from './fake-group.js';
import { healthyView, withNode } from './fakes.js';

/** No checkout has a cluster of this name, so no record or state is found. */
export const prefix = 'pgunit';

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

/** Machines from 1 on, each in the zone of its letter. */
export function machinesAcross(zones: string, states: States = {}): MachineView[] {
  const all = Object.fromEntries(Array.from(zones, (_, index) => [index + 1, 'active' as const]));
  return machinesIn({ ...all, ...states }).map((machine) => ({ ...machine, zone: zones.charAt(machine.id - 1) }));
}

export const threeMachines = machinesIn(three);

/** The hook input that settings give. */
export function clusterOn(machines: readonly Machine[], context: Readonly<Record<string, unknown>> = {}): HookCluster {
  return hookCluster(parseSettings({ context: { prefix, hosts: hostsOf(machines), ...context } }), 'image:1');
}

/** The hook input for FakeGroup. */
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

/** @param command the arguments of docker, or `sh` and a script, joined by spaces @returns undefined if the machine is dead */
export type Answer = (machine: Machine, command: string) => string | Partial<Ended> | undefined;

/** It starts no process and opens no connection. */
export function dockerOver(machines: readonly Machine[], answer: Answer): Docker {
  const refuse = () => {
    throw new Error('a fake machine only runs commands');
  };
  const transportTo = (machine: Machine): Transport => {
    const ask = async (command: string) => {
      const given = await Promise.resolve(answer(machine, command));
      if (given === undefined) throw new UnreachableError(`${machineName(machine)} does not answer`);
      const ended = typeof given === 'string' ? { stdout: given } : given;
      return { exitCode: 0, signal: null, stdout: '', stderr: '', duration: 1, ...ended };
    };
    return {
      run: async (args) => ask(args.join(' ')),
      shell: async (script) => ({ ok: true, problem: '', stdout: (await ask(`sh ${script}`)).stdout }),
      spawn: refuse,
      connect: refuse,
    };
  };
  return openDocker(enginesFor(prefix, machines, transportTo));
}

/** A line of /proc/net/tcp for a listener. */
export function listenerLine(address: string, port: number): string {
  const hex = Buffer.from(address.split('.').map(Number).reverse()).toString('hex');
  return `   0: ${`${hex}:${port.toString(16).padStart(4, '0')}`.toUpperCase()} 00000000:0000 0A 00000000:00000000\n`;
}
