/** Which rules the firewall of a machine needs for a cluster, as that is declared and as it runs now. Pure. */
import { admissionOf, widened, type Admission } from '../../../cluster/firewall.js';
import { isActive, isLost, machineIdOf, type Machine } from '../../../cluster/hosts.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { containersOf, type ClusterObjects } from '../../access/docker.js';

export type Declared = Parameters<typeof admissionOf>[0] & Pick<HookCluster, 'prefix'>;

/** Whether a server, a pooler or an exporter of the cluster is there. One that is stopped may start again. */
export function hasContainers(prefix: string, objects: ClusterObjects, { id }: Pick<Machine, 'id'>): boolean {
  return containersOf(objects).some(({ container }) => machineIdOf(prefix, container) === id);
}

/**
 * The declared rules. They also admit the machines and cover the ports of containers that are still to be removed, and
 * they let lost machines reach Raft's port.
 *
 * @returns undefined if no networks are named, or the machine has no part in the cluster
 */
export function neededRules(cluster: Declared, objects: ClusterObjects, machine: Machine): Admission | undefined {
  const declared = admissionOf(cluster);
  const { prefix, machines = [] } = cluster;
  const isDeclared = machines.some((one) => one.id === machine.id && isActive(one));
  if (declared === undefined || !(isDeclared || hasContainers(prefix, objects, machine))) return undefined;
  const { poolers = [], exporters = [], machines: found = [] } = objects;
  const published = [...poolers.flatMap(({ postgres, session }) => [postgres, session]), ...exporters];
  return widened(declared, {
    ...declared,
    machines: found.filter((one) => hasContainers(prefix, objects, one)).map(({ address }) => address),
    clientPorts: published.flatMap((endpoint) => endpoint?.port ?? []),
    // the stored declaration, which `start` applies, has no lost machines
    lost: found.filter(isLost).map(({ address }) => address),
  });
}

/** @returns `rules`, which then admit these addresses as machines too */
export function admitting(rules: Admission, machines: readonly string[]): Admission {
  return widened(rules, { ...rules, machines });
}
