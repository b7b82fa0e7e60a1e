/** Starts and removes the holders of a cluster's volumes (decision 0032). */
import { definitionHash } from '../../../cluster/container-definition.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { backupsVolume, hostPorts, volumeName } from '../../../cluster/topology.js';
import type { PartAnswer } from '../../access/image/volume-reading.js';
import { answersIn, askParts, type Observation } from '../../access/observation.js';
import { holderLabels, readProtection, type Holder } from '../../access/protection.js';
import { required } from '../../lib/shell.js';
import type { Docker } from '../../access/docker.js';
import type { Engine } from '../../access/engine.js';
import { onTheirEngines, type Engines } from '../../access/engines.js';
import { runIn } from '../../access/image/client.js';
import { snippets } from '../../access/image/snippets.js';
import type { Tools } from '../shared/tools.js';

const deadline = 60_000;
const fix = 'fix that, then deploy again';

/**
 * Brings the holders and the servers' markers in line with `protectData`. Call it once the declared servers run and are
 * the only members. An interrupted call never leaves a volume less protected than both before and after.
 *
 * @throws UserError when Docker or a server fails
 */
export async function applyProtection(cluster: HookCluster, tools: Tools): Promise<void> {
  const { docker, report } = tools;
  const reading = readProtection(cluster.prefix, docker);
  if (cluster.protectData) {
    await hold(cluster, (await reading).holders, tools);
    await markServers(cluster, docker);
    return;
  }
  const [{ holders }] = await Promise.all([reading, markServers(cluster, docker)]);
  if (holders.length > 0) await report.step('the data is no longer protected', async () => remove(holders, docker));
}

/** Whether applyProtection() would change nothing. Pure. */
export function isProtectionApplied(
  cluster: HookCluster,
  seen: Observation<'protection'>,
  holders: readonly Holder[],
): boolean {
  const wanted = cluster.protectData ? wantedHolders(cluster).map(({ container }) => container) : [];
  const markers = answersIn(
    seen,
    'protection',
    cluster.nodes.map(({ container }) => container),
  );
  return (
    holders.length === wanted.length &&
    holders.every(({ container, running }) => running && wanted.includes(container)) &&
    markers.every((marker) => isMarked(marker, cluster))
  );
}

function isMarked(marker: PartAnswer, { protectData }: HookCluster): boolean {
  return marker.ok && (marker.stdout !== '') === protectData;
}

function wantedHolders(cluster: HookCluster) {
  const ofBackups = cluster.machines === undefined ? [backupsVolume(cluster.prefix)] : [];
  const volumes = [...cluster.nodes.map(({ volume }) => volume), ...ofBackups];
  return volumes.map((volume) => ({ volume, ...holderOf(volume, cluster) }));
}

/** Lets Terraform delete the volume of a server that has left for good. A declared server keeps its holder. */
export async function releaseVolume(
  id: number,
  { prefix, nodes }: Pick<HookCluster, 'prefix' | 'nodes'>,
  docker: Engines,
): Promise<void> {
  if (nodes.some((node) => node.id === id)) return;
  const { holders } = await readProtection(prefix, docker);
  const own = holders.filter(({ volume }) => volume === volumeName(prefix, id));
  await remove(own, docker);
}

/** Starts a holder for each of the cluster's volumes, and then removes the other `holders`. */
export async function hold(cluster: HookCluster, holders: readonly Holder[], { docker, report }: Tools): Promise<void> {
  const wanted = wantedHolders(cluster);
  const starts = wanted.flatMap(({ volume, container, run }) => {
    const present = holders.find((holder) => holder.container === container);
    if (present === undefined) return [{ volume, args: run }];
    return present.running ? [] : [{ volume, args: ['start', container] }];
  });
  if (starts.length > 0) {
    await report.step('the data is protected', async () =>
      Promise.all(starts.map(async ({ volume, args }) => change(args, docker.engineOf(volume)))),
    );
  }
  const outdated = holders.filter((holder) => !wanted.some(({ container }) => container === holder.container));
  await remove(outdated, docker);
}

/** Labels and image cannot be changed. With their hash in its name, a new holder can start before the old one goes. */
function holderOf(volume: string, cluster: HookCluster): { container: string; run: string[] } {
  // the machines of hosts all have the same ones
  const ports = [...new Set(hostPorts(cluster).map(({ port }) => port))];
  const labels = { prefix: cluster.prefix, volume, ports: ports.join(',') };
  const definition = [
    ...(['prefix', 'volume', 'ports'] as const).flatMap((key) => ['--label', `${holderLabels[key]}=${labels[key]}`]),
    ...['--mount', `type=volume,source=${volume},target=/held,readonly,volume-nocopy`],
    // with `always`, the engine's next start also brings back a holder that was stopped by hand
    ...['--restart', 'always', '--stop-signal', 'SIGKILL', '--no-healthcheck', '--log-driver', 'none'],
    ...['--network', 'none', '--read-only', '--cap-drop', 'ALL', '--user', 'nobody', '--workdir', '/'],
    // With live-restore, systemd ends the holder at a shutdown, and as process 1 `sleep` would ignore its SIGTERM.
    ...['--entrypoint', 'tini', cluster.server.image, '--', 'sleep', 'infinity'],
  ];
  const container = `${volume}-protected-${definitionHash(definition).slice(0, 6)}`;
  return { container, run: ['run', '--detach', '--name', container, ...definition] };
}

async function remove(holders: readonly Holder[], docker: Engines): Promise<void> {
  await onTheirEngines(
    docker,
    holders,
    ({ volume }) => volume,
    async (engine, own) => change(['rm', '--force', ...own.map(({ container }) => container)], engine),
  );
}

async function change(args: readonly string[], engine: Engine): Promise<void> {
  const what = `docker ${args[0] ?? ''}`;
  const where = engine.machine === undefined ? '' : ` on ${engine.name}`;
  required(await engine.run(args, { deadline }, what), `protectData cannot be applied: ${what}${where}`, fix);
}

async function markServers(cluster: HookCluster, docker: Docker): Promise<void> {
  const { nodes, protectData } = cluster;
  const command = snippets.protect(protectData);
  await Promise.all(
    nodes.map(async ({ container }) => {
      const { protection } = await askParts(docker, container, ['protection'], { deadline });
      if (isMarked(protection, cluster)) return;
      const outcome = await runIn(docker, container, command, { deadline });
      required(outcome, `protectData cannot be applied: ${container}`, fix);
    }),
  );
}
