/** Tries the ports of new machines with something listening on them, which takes the image. */
import { once } from 'node:events';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import { activeEngines } from '../../access/engines.js';
import { reachFrom } from '../../access/ssh-reach.js';
import { runArguments } from '../../access/temporary-container.js';
import { collectErrors } from '../../lib/child-errors.js';
import { within } from '../../lib/clock.js';
import { messageOf } from '../../lib/errors.js';
import { merged, type Findings } from '../../preflight/findings.js';
import { findBlockedPorts, serverPorts, type End } from './reachability.js';

/** Milliseconds. */
const deadlines = { start: 60_000, end: 30_000 };

/** The kernel accepts the connections by itself. It ends with its input, or by the alarm if its caller was cut off. */
const listener = String.raw`
  use strict; use Socket;
  my ($address, @ports) = @ARGV;
  my @sockets = map {
    my $socket;
    socket($socket, PF_INET, SOCK_STREAM, 0) && setsockopt($socket, SOL_SOCKET, SO_REUSEADDR, 1)
      && bind($socket, sockaddr_in($_, inet_aton($address))) && listen($socket, 64) or die "$address:$_: $!\n";
    $socket
  } @ports;
  $SIG{ALRM} = sub { exit }; alarm 180;
  syswrite(STDOUT, "listening\n");
  1 while <STDIN>;`;

/** The active machines, and whether they lack their server and its volume; empty without `hosts`. */
export function endsOf({ nodes }: HookCluster, { containers, volumes }: ClusterObjects, docker: Docker): End[] {
  return activeEngines(docker).engines.flatMap((engine) => {
    const { machine } = engine;
    const node = nodes.find(({ id }) => id === machine?.id);
    if (machine === undefined || node === undefined) return [];
    return {
      engine,
      machine,
      isNew: !volumes.includes(node.volume) && !containers.some((one) => one.node === node.id),
    };
  });
}

/** Call before a volume is made on a new machine. It leaves nothing behind. */
export async function tryPorts(
  cluster: Pick<HookCluster, 'prefix' | 'nodes' | 'server'>,
  ends: readonly End[],
  reach = reachFrom,
): Promise<Findings> {
  const listeners = ends.filter(({ isNew }) => isNew).map((end) => listenOn(end, cluster));
  try {
    const problems = (await Promise.all(listeners.map(async ({ problem }) => problem))).flatMap((one) => one ?? []);
    return problems.length > 0 ? merged({ refusals: problems }) : await findBlockedPorts(cluster, ends, reach);
  } finally {
    await Promise.all(listeners.map(async ({ stop }) => stop()));
  }
}

function listenOn({ engine, machine }: End, cluster: Pick<HookCluster, 'nodes' | 'server'>) {
  const ports = serverPorts(cluster, machine).map(({ port }) => String(port));
  const command = ['-e', listener, machine.address, ...ports];
  const child = engine.spawn(
    runArguments({ image: cluster.server.image, entrypoint: 'perl', network: 'host', command }),
  );
  const errors = collectErrors(child);
  child.stdin.on('error', () => undefined);
  const ended = once(child, 'close').then(() => messageOf(errors()), messageOf);
  const listening = once(child.stdout, 'data').then(() => undefined);
  const problem = within(deadlines.start, 'docker run', Promise.race([listening, ended]))
    .catch(messageOf)
    .then((cause) =>
      cause === undefined ? undefined : `a container on ${engine.name} cannot listen on its server's ports: ${cause}`,
    );
  const stop = async () => {
    child.stdin.end();
    await within(deadlines.end, engine.name, ended).catch(() => child.kill());
  };
  return { problem, stop };
}
