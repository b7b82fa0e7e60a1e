/** Removes Docker objects that an interrupted deploy created but did not record in Terraform's state. */
import { isFirstDeployUnfinished } from '../../lib/deploy-record.js';
import { findUnmanaged, type NamedObject } from '../../lib/guards.js';
import type { Shell } from '../../lib/shell.js';
import { openDocker } from '../../access/docker.js';
import { askState } from '../../access/node-state.js';

const limit = 30_000;
const answerLimit = 5_000;

/**
 * Removes the leftovers of an unfinished first deploy; does nothing once the cluster has formed. Call it only under
 * Terraform's lock, because objects that another run is creating look the same.
 *
 * @param kinds a deploy omits volumes: Terraform adopts them with the data written so far
 */
export async function sweepFirstDeploy(prefix: string, kinds: readonly NamedObject['kind'][], $: Shell): Promise<void> {
  if (!isFirstDeployUnfinished(prefix)) return;
  const unmanaged = await findUnmanaged(prefix, $);
  const started = await startedAndUnformed(unmanaged, $);
  if (started.length > 0) await $({ timeout: limit, input: '' })`docker container rm --force ${started}`;
  await removeLeftovers(unmanaged, kinds, $);
}

/** Running containers that report that they never belonged to a formed cluster. */
async function startedAndUnformed(unmanaged: readonly NamedObject[], $: Shell): Promise<string[]> {
  const docker = openDocker($);
  const containers = unmanaged.filter(({ kind }) => kind === 'container');
  const asked = containers.map(async ({ id, name }) => {
    const answer = await askState(docker, name, answerLimit);
    return answer.asked && answer.state.formation !== 'consumed' ? [id] : [];
  });
  return (await Promise.all(asked)).flat();
}

/**
 * Removes unused objects of the given kinds. A container that was ever started is no leftover and stays. So does an
 * object that Docker cannot remove; the preflight checks report it.
 *
 * @param unmanaged objects with the cluster's label that are not in Terraform's state
 */
export async function removeLeftovers(
  unmanaged: readonly NamedObject[],
  kinds: readonly NamedObject['kind'][],
  $: Shell,
): Promise<void> {
  const quick = $({ timeout: limit, input: '' });
  const listed = await quick`docker ps --all --quiet --no-trunc --filter status=created`;
  const neverStarted = new Set(listed.stdout.split('\n'));
  // containers go first, because Docker refuses to remove networks and volumes in use
  for (const kind of ['container', 'volume', 'network'] as const) {
    const ids = unmanaged
      .filter((object) => object.kind === kind && (kind !== 'container' || neverStarted.has(object.id)))
      .map(({ id }) => id);
    if (kinds.includes(kind) && ids.length > 0) await quick`docker ${kind} rm ${ids}`;
  }
}
