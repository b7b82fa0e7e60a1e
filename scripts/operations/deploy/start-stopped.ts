/** Starts the stopped containers of a cluster, and connects those that run without its network. */
import { commandName } from '../../../base/commands.mjs';
import { engineFix } from '../../access/docker-errors.js';
import { containersOf, needsStart, type ClusterObjects, type Container, type Docker } from '../../access/docker.js';
import { dockerOn } from '../../access/engine.js';
import { onTheirEngines } from '../../access/engines.js';
import { deniedSignalsText, trySignals } from '../../access/signals.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { required } from '../../lib/shell.js';
import type { Tools } from '../shared/tools.js';

/**
 * Terraform would recreate a stopped container because it publishes no ports (provider/README.md).
 *
 * @param spared containers that are left as they are
 * @returns the names of those that it has started
 */
export async function startStopped(
  objects: ClusterObjects,
  docker: Docker,
  report: Report,
  spared: readonly { readonly name: string }[] = [],
): Promise<string[]> {
  const containers = containersOf(objects).filter(({ container }) => !spared.some(({ name }) => name === container));
  const paused = containers.filter(({ status }) => status === 'paused').map(({ container }) => container);
  if (paused.length > 0) {
    const commands = await onTheirEngines(docker, paused, String, async (engine, own) =>
      Promise.resolve(`${dockerOn(engine)} unpause ${own.join(' ')}`),
    );
    throw new UserError(
      `${paused.join(', ')}: paused in Docker, and this command does not unpause containers; run ${commands.join(' && ')}, then ${commandName('start')}`,
    );
  }
  // a container that never started is left for Terraform to recreate, possibly with other settings
  const stopped = containers.filter(({ status }) => status === 'exited');
  const stranded = stopped.filter(({ lostNetwork }) => lostNetwork).map(({ container }) => container);
  if (stranded.length > 0) {
    // Terraform recreates them with their volumes
    await report.step(
      `their network is gone, so they are recreated with their data: ${stranded.join(', ')}`,
      async () =>
        onTheirEngines(docker, stranded, String, async (engine, own) =>
          required(await engine.remove('container', own), 'docker container rm', engineFix),
        ),
    );
  }
  const due = containers.filter(needsStart).map(({ container }) => container);
  const names = await withoutDeniedServers(due, objects.containers, { docker, report });
  if (names.length > 0) await report.step(`started again: ${names.join(', ')}`, async () => docker.start(names));
  return names;
}

/** A server without signals could win an election, and then never be promoted. With `hosts`, others can serve instead. */
export async function withoutDeniedServers(
  names: readonly string[],
  servers: readonly Container[],
  { docker, report }: Tools,
): Promise<string[]> {
  const kept = names.map(async (name) => {
    const { status, image } = servers.find(({ container }) => container === name) ?? {};
    if (docker.machines === undefined || status !== 'exited' || image === undefined) return [name];
    const engine = docker.engineOf(name);
    const signals = await trySignals(engine, image);
    if (signals.kind !== 'denied' || signals.scope !== 'container') return [name];
    report.note(`warning: ${name} stays stopped: ${deniedSignalsText(engine, 'container')}`);
    return [];
  });
  return (await Promise.all(kept)).flat();
}
