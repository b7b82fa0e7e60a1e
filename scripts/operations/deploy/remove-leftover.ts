/** Removes a container that a killed deploy has left. By its id, since the name may be another container's by now. */
import { dockerOn } from '../../access/engine.js';
import type { Engines } from '../../access/engines.js';
import { required } from '../../lib/shell.js';
import type { NamedObject } from '../../preflight/guards.js';

/** @throws UserError that ends with `retry` */
export async function removeLeftover(
  { name, id }: Pick<NamedObject, 'name' | 'id'>,
  docker: Engines,
  { force, retry }: { readonly force: boolean; readonly retry: string },
): Promise<void> {
  const engine = docker.engineOf(name);
  const outcome = await engine.remove('container', [id], { force });
  required(outcome, `docker container rm ${name}`, `see ${dockerOn(engine)} ps --all, then ${retry}`);
}
