/**
 * The clusters that the running deploy deletes, as after a change of prefix. Terraform removes their containers while
 * the new cluster's guard runs, and cannot be told to order the two.
 */
import { readHookStack } from '../../../cluster/hook-input.js';
import { hostPorts, type ClusterTopology } from '../../../cluster/topology.js';
import { systemClock } from '../../lib/clock.js';
import { findPortObstacles, listPublishers } from '../../preflight/guards.js';
import { terraformOfRun } from '../../lib/processes.mjs';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import type { Engines } from '../../access/engines.js';
import { pullObjects } from '../checks/stack-state.js';

/** Milliseconds. A server has a minute to stop, and the resources that depend on it go first. */
const removalDeadline = 5 * 60_000;

/**
 * The prefixes of the clusters that have ports of `topology`, and are in the state of this hook's stack but no longer in
 * its configuration.
 *
 * @throws UserError when the state cannot be read
 */
export async function findDeletedClusters(topology: ClusterTopology, docker: Engines): Promise<string[]> {
  const terraform = terraformOfRun()?.command[0];
  const stack = readHookStack(process.env);
  // a cluster with hosts cannot be deleted from the code in the deploy that removes it
  if (stack === undefined || terraform === undefined || topology.machines !== undefined) return [];
  const { directory, prefixes } = stack;
  const wanted = hostPorts(topology).map(({ port }) => port);
  const undeclared = (await listPublishers(docker))
    .filter(
      ({ cluster, ports }) =>
        cluster !== '' && !prefixes.includes(cluster) && ports.some((port) => wanted.includes(port)),
    )
    .map(({ cluster }) => cluster);
  if (undeclared.length === 0) return [];
  const fix = 'some of the ports are in use by another cluster; deploy again when they are free';
  const deployed = await pullObjects(terraform, directory, fix);
  return [...new Set(undeclared)].filter((prefix) => deployed.some(({ cluster }) => cluster === prefix));
}

/** Wait until the clusters `deleted` have left the ports of `topology`. @throws UserError when they do not */
export async function awaitPorts(
  topology: ClusterTopology,
  deleted: readonly string[],
  docker: Engines,
): Promise<void> {
  if (deleted.length === 0) return;
  const probe = async () => {
    const { length } = await findPortObstacles(topology, docker);
    return length === 0 ? found(true) : notYet(`${length} of them in use`);
  };
  await waitUntil(`this deploy to remove cluster ${deleted.join(', ')}, which has the same ports`, probe, {
    deadline: removalDeadline,
    every: 500,
    fix: 'nothing was created; deploy again',
    clock: systemClock,
    progress: console.log,
  });
}
