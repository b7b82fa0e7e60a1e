/**
 * The session port among several clusters of one app. They may have got their ports before there was a session address,
 * so one that is not declared yields to them. Pure.
 */
import { defaultSessionPort, type PoolerSpec } from './pooler.js';
import {
  clusterTopology,
  hostPorts,
  maximumNodes,
  sharedPorts,
  type ClusterTopology,
  type TopologyProps,
} from './topology.js';

export interface Neighbour {
  readonly settings: TopologyProps;
  /** The ports that it does not yield. */
  readonly claimed: ClusterTopology;
}

/** Whether the session port of a cluster yields. No cluster with `hosts` is older than the session address. */
export function yieldsSessionPort({ pooler, hosts }: TopologyProps): boolean {
  return pooler !== undefined && pooler.sessionPort === undefined && hosts === undefined;
}

export function withoutSessionPort(topology: ClusterTopology): ClusterTopology {
  return withWriter(topology, () => ({ sessionPort: undefined }));
}

/** The cluster with its default session port, or with a free one if a neighbour claims that. */
export function withFreeSessionPort(settings: TopologyProps, neighbours: readonly Neighbour[]): ClusterTopology {
  const topology = clusterTopology(settings);
  if (neighbours.every(({ claimed }) => sharedPorts(topology, claimed).length === 0))
    return withWriter(topology, () => ({ sessionChoice: 'default' }));
  // of all slots, so that it stays free when a cluster grows
  const grown = [settings, ...neighbours.map((one) => one.settings)].map((one) =>
    clusterTopology({ ...one, nodes: maximumNodes }),
  );
  const reserved = [...grown, ...neighbours.map(({ claimed }) => claimed)].flatMap(hostPorts).map(({ port }) => port);
  return withWriter(topology, ({ port }) => ({
    sessionPort: defaultSessionPort(port, reserved),
    sessionChoice: 'free',
  }));
}

function withWriter(topology: ClusterTopology, change: (writer: PoolerSpec) => Partial<PoolerSpec>): ClusterTopology {
  return {
    ...topology,
    poolers: topology.poolers?.map((one) => (one.leads === 'primary' ? { ...one, ...change(one) } : one)),
  };
}
