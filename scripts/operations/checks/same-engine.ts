/**
 * Where hooks cannot follow the provider, the docker command may reach another engine. There a hook would find no
 * server, and let Terraform replace all at once. Or it would find another cluster of that name, and change that.
 */
import { chosenEngine } from '../../../cluster/docker-engine.js';
import type { Engines } from '../../access/engines.js';
import { UserError } from '../../lib/errors.js';
import { listObjects } from '../../preflight/guards.js';
import type { StateObject } from './stack-state.js';

/** The engine of the docker command, for messages. */
export function engineText(): string {
  const engine = chosenEngine();
  return engine === undefined ? 'the default Docker engine' : `the Docker engine ${engine.host} (${engine.source})`;
}

/**
 * Only the ids of networks and containers tell engines apart, so a state without them proves nothing.
 *
 * @returns whether the engine is known to be the provider's
 * @throws UserError when it is another one, or does not answer
 */
export async function expectSameEngine(
  prefix: string,
  deployed: readonly StateObject[],
  docker: Engines,
): Promise<boolean> {
  const ids = deployed
    .filter(({ cluster, id }) => cluster === prefix && !id.startsWith(`${prefix}-`))
    .map(({ id }) => id);
  if (ids.length === 0) return false;
  if ((await listObjects(docker)).some(({ id }) => ids.includes(id))) return true;
  throw new UserError(
    `${engineText()} has neither the network nor a container that Terraform's state has for cluster ${prefix}; set DOCKER_HOST to ` +
      "the engine of the stack's Docker provider. If the engine is right, and the network and the containers were removed, run terraform apply -refresh-only first",
  );
}
