/**
 * The clusters that the running deploy deletes, as after a change of prefix. Terraform removes their containers while
 * the new cluster's guard runs, and cannot be told to order the two.
 */
import * as z from 'zod';
import { readHookStack } from '../../../cluster/hook-input.js';
import { clusterLabel, hostPorts, type ClusterTopology } from '../../../cluster/topology.js';
import { systemClock } from '../../lib/clock.js';
import { findPortObstacles, listPublishers } from '../../lib/guards.js';
import { terraformOfRun } from '../../lib/processes.mjs';
import { $, outcomeOf } from '../../lib/shell.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import type { Engines } from '../../access/engines.js';

const deadlines = {
  command: 30_000,
  state: 60_000,
  // a server has a minute to stop, and the resources that depend on it go first
  removal: 5 * 60_000,
};

/** The running Terraform truncates a local state for each write, so one empty reading proves nothing. */
const emptyReadings = 5;

const stateSchema = z.object({ resources: z.array(z.object({ instances: z.array(z.unknown()) })) });
const labelled = z.object({
  attributes: z.object({ labels: z.array(z.object({ label: z.string(), value: z.string() })) }),
});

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
  const deployed = await deployedPrefixes(terraform, directory);
  return [...new Set(undeclared)].filter((prefix) => deployed.has(prefix));
}

/** Asks Terraform, which knows the backend. */
async function deployedPrefixes(terraform: string, cwd: string): Promise<Set<string>> {
  // the user's arguments are meant for the apply
  const limited = $({ cwd, env: { ...process.env, TF_CLI_ARGS: '' }, timeout: deadlines.command, input: '' });
  let empty = 0;
  const probe = async () => {
    const output = await limited`${terraform} state pull`;
    const { ok, stdout, problem } = outcomeOf(output, 'terraform state pull', deadlines.command);
    if (!ok) return notYet(problem);
    const resources = stdout.trim() === '' ? [] : stateSchema.parse(JSON.parse(stdout)).resources;
    return resources.length === 0 && ++empty < emptyReadings ? notYet('it is empty') : found(resources);
  };
  const fix = 'some of the ports are in use by another cluster; deploy again when they are free';
  const resources = await waitUntil("Terraform's state", probe, { deadline: deadlines.state, fix, clock: systemClock });
  const labels = resources
    .flatMap(({ instances }) => instances)
    .flatMap((instance) => labelled.safeParse(instance).data?.attributes.labels ?? []);
  return new Set(labels.filter(({ label }) => label === clusterLabel).map(({ value }) => value));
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
    deadline: deadlines.removal,
    every: 500,
    fix: 'nothing was created; deploy again',
    clock: systemClock,
    progress: console.log,
  });
}
