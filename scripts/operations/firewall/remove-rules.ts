/** Removes the rules of a cluster that is gone. */
import { isLost } from '../../../cluster/hosts.js';
import type { Tools } from '../shared/tools.js';
import { putRules } from './change-rules.js';
import { hasContainers } from './needed-rules.js';

/**
 * A machine that still has a container of the cluster keeps its rules. It does not ask the declaration, which may no
 * longer name the networks. A firewall that fails only gets a warning, or the destroy could never end.
 *
 * @throws UnreachableError if a machine does not answer
 */
export async function removeUnusedRules(prefix: string, { docker, report }: Tools): Promise<void> {
  if (docker.machines?.every(isLost) ?? true) return;
  const objects = await docker.objects(prefix);
  const removals = docker.engines.map(async (engine) => {
    if (engine.machine === undefined || hasContainers(prefix, objects, engine.machine)) return;
    const problem = await putRules(engine, prefix, undefined);
    if (problem === undefined) return;
    await engine.expectReachable();
    report.note(`warning: the ports that cluster ${prefix} had may stay closed: ${problem}`);
  });
  await Promise.all(removals);
}
