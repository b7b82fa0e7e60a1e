/** Removes Docker objects that an interrupted deploy created but did not record in Terraform's state. */
import { isFirstDeployUnfinished } from '../../state/deploy-record.js';
import { findUnmanaged, type NamedObject } from '../../preflight/guards.js';
import type { Docker } from '../../access/docker.js';
import { fromAll } from '../../access/engines.js';
import { startedAndUnformed } from '../members/unformed.js';

/**
 * Removes the leftovers of an unfinished first deploy; does nothing once the cluster has formed. Call it only under
 * Terraform's lock, because objects that another run is creating look the same.
 *
 * @param kinds a deploy omits volumes: Terraform adopts them with the data written so far
 */
export async function sweepFirstDeploy(
  prefix: string,
  kinds: readonly NamedObject['kind'][],
  docker: Docker,
): Promise<void> {
  if (!isFirstDeployUnfinished(prefix)) return;
  const unmanaged = await findUnmanaged(prefix, docker);
  const started = await startedAndUnformed(unmanaged, docker);
  await remove('container', started, docker, { force: true });
  await removeLeftovers(unmanaged, kinds, docker);
}

/**
 * Removes unused objects of the given kinds. A container that was ever started is no leftover and stays. So does an
 * object that Docker cannot remove; the preflight checks report it.
 *
 * @param unmanaged objects with the cluster's label that are not in Terraform's state
 * @throws UnreachableError, so that no caller forgets leftovers that it could not remove
 */
export async function removeLeftovers(
  unmanaged: readonly NamedObject[],
  kinds: readonly NamedObject['kind'][],
  docker: Docker,
): Promise<void> {
  const created = await fromAll(docker, async (engine) => engine.containers({ status: ['created'] }));
  const neverStarted = new Set(created.map(({ id }) => id));
  // containers go first, because Docker refuses to remove networks and volumes in use
  for (const kind of ['container', 'volume', 'network'] as const) {
    const unused = unmanaged.filter(
      (object) => object.kind === kind && (kind !== 'container' || neverStarted.has(object.id)),
    );
    if (kinds.includes(kind)) await remove(kind, unused, docker);
  }
}

async function remove(
  kind: NamedObject['kind'],
  objects: readonly NamedObject[],
  docker: Docker,
  { force = false } = {},
): Promise<void> {
  // a network's name does not tell its machine, and the others take its id for gone
  const removals = docker.engines.map(async (engine) => {
    const ids = objects
      .filter(({ name }) => kind === 'network' || docker.engineOf(name) === engine)
      .map(({ id }) => id);
    if (ids.length > 0) await engine.remove(kind, ids, { force });
  });
  await Promise.all(removals);
}
