/** Applies a check that is written for one engine to each machine of `hosts`. */
import { machineIdOf } from '../../cluster/hosts.js';
import type { ClusterTopology } from '../../cluster/topology.js';
import { activeEngines, openEngines, type Engines } from '../access/engines.js';

/**
 * Calls `check` for all active machines at once, each time with that machine's part of the cluster and only its engine.
 *
 * @returns the messages, each beginning with its machine
 */
export async function onEachMachine<T extends ClusterTopology>(
  topology: T,
  docker: Engines,
  check: (part: T, docker: Engines) => Promise<string[]>,
): Promise<string[]> {
  const found = activeEngines(docker).engines.map(async (engine) => {
    const isHere = ({ container }: { container: string }) =>
      machineIdOf(topology.prefix, container) === engine.machine?.id;
    const { nodes, poolers, exporters } = topology;
    const part = {
      ...topology,
      nodes: nodes.filter(isHere),
      poolers: poolers?.filter(isHere),
      exporters: exporters?.filter(isHere),
    };
    return (await check(part, openEngines(engine))).map((message) => `on ${engine.name}, ${message}`);
  });
  return (await Promise.all(found)).flat();
}
