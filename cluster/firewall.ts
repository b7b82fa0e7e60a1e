/** Whom the machines' firewall admits at the ports of a cluster with `hosts`. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { normalized } from './address-ranges.js';
import { isActive, withoutLost } from './hosts.js';
import { hostPorts, type ClusterTopology } from './topology.js';

/** The setting `firewall`: the networks of the clients, or `own` if the team has a firewall of its own. */
export type Firewall = readonly string[] | 'own';

export interface Admission {
  /** The addresses of the cluster's machines, which reach every port. */
  readonly machines: readonly string[];
  /** The networks of the clients, as the fewest CIDR ranges. */
  readonly networks: readonly string[];
  readonly clientPorts: readonly number[];
  /** The ports that admit no client, which are Raft's. */
  readonly machinePorts: readonly number[];
  /**
   * The addresses of lost machines, which reach only Raft's ports. Servers that return after a recovery learn there that
   * they are replaced, and would otherwise accept writes for ever (safety.md R38). @default - there are none
   */
  readonly lost?: readonly string[] | undefined;
}

/**
 * What the rules are once the deploy of `cluster` is done; undefined unless it has `hosts` and names networks.
 *
 * @param withLeaving also admits the machines that are marked `leaving`, whose servers take part until they have left
 */
export function admissionOf(
  cluster: Pick<ClusterTopology, 'nodes' | 'machines' | 'poolers' | 'exporter' | 'exporters'> & {
    readonly firewall?: Firewall | undefined;
  },
  { withLeaving = false } = {},
): Admission | undefined {
  const { machines, firewall } = cluster;
  if (machines === undefined || firewall === undefined || firewall === 'own') return undefined;
  const ports = hostPorts(cluster);
  return canonical({
    machines: (withLeaving ? withoutLost(machines) : machines.filter(isActive)).map(({ address }) => address),
    networks: firewall,
    clientPorts: ports.filter(({ use }) => use !== 'Raft').map(({ port }) => port),
    machinePorts: ports.filter(({ use }) => use === 'Raft').map(({ port }) => port),
  });
}

/** Covers the ports of both, and admits whomever either admits. A port that is Raft's in either admits no client. */
export function widened(one: Admission, other: Admission = one): Admission {
  return canonical({
    machines: [...one.machines, ...other.machines],
    networks: [...one.networks, ...other.networks],
    clientPorts: [...one.clientPorts, ...other.clientPorts],
    machinePorts: [...one.machinePorts, ...other.machinePorts],
    lost: [...(one.lost ?? []), ...(other.lost ?? [])],
  });
}

/** Whatever the order and the spelling. Undefined stands for no rules. */
export function isSameAdmission(one: Admission | undefined, other: Admission | undefined): boolean {
  return isDeepStrictEqual(one && canonical(one), other && canonical(other));
}

function canonical({ machines, networks, clientPorts, machinePorts, lost = [] }: Admission): Admission {
  const sorted = (addresses: readonly string[]) =>
    [...new Set(addresses)].sort(new Intl.Collator('en', { numeric: true }).compare);
  const onlyLost = lost.filter((address) => !machines.includes(address));
  const rising = (ports: readonly number[]) => [...new Set(ports)].sort((one, other) => one - other);
  return {
    machines: sorted(machines),
    networks: normalized(networks),
    clientPorts: rising(clientPorts.filter((port) => !machinePorts.includes(port))),
    machinePorts: rising(machinePorts),
    ...(onlyLost.length > 0 && { lost: sorted(onlyLost) }),
  };
}
