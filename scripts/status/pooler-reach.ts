/**
 * Whether the poolers of `hosts` can connect to every server. A pooler that a firewall keeps from a standby serves well,
 * until that standby becomes the primary. The ports are tried from inside its container, which works with every release.
 */
import { commandName } from '../../base/commands.mjs';
import { machineIdOf } from '../../cluster/hosts.js';
import { networkName } from '../../cluster/topology.js';
import { answeringObjects, type Container } from '../access/docker.js';
import { runIn } from '../access/image/client.js';
import { snippets } from '../access/image/snippets.js';
import { readCluster, type Sources } from '../access/read.js';
import type { PoolerView, UnreachedServer } from '../access/view-details.js';
import { isReportReplica, type ClusterView } from '../access/view.js';
import { dockerRestartAdvice } from './firewall.js';

/** Seconds for the first try, which must not hold up the status and so proves nothing by failing. */
export const quickTry = 0.5;
/** Seconds, in which the kernel repeats a lost packet twice. */
const patientTry = 4;
/** Milliseconds; docker exec is slow to start a process. */
const deadline = 30_000;

/** The running servers of `hosts` with all the ports that a pooler needs. On one machine, no firewall is between them. */
export function serversToTry(containers: readonly Container[]): UnreachedServer[] {
  return containers.flatMap(({ container, status, machine, postgres, healthPort }) =>
    status !== 'running' || machine === undefined || postgres === undefined
      ? []
      : { container, host: postgres.host, ports: [postgres.port, ...(healthPort === undefined ? [] : [healthPort])] },
  );
}

export function addressesOf(servers: readonly UnreachedServer[]): string[] {
  return servers.flatMap(({ host, ports }) => ports.map((port) => `${host}:${port}`));
}

/** What is left of `servers` without the ports that snippets.tryPorts() has printed. Pure. */
export function unreachedIn(printed: string, servers: readonly UnreachedServer[]): UnreachedServer[] {
  const lines = printed.split('\n');
  return servers
    .map((server) => ({
      ...server,
      ports: server.ports.filter((port) => !lines.includes(`reached=${server.host}:${port}`)),
    }))
    .filter(({ ports }) => ports.length > 0);
}

type Tried = Pick<PoolerView, 'container' | 'problem' | 'unreached'>;

/**
 * Tries again, patiently, what the poolers have not reached. It asks nothing if they have reached all. A server counts
 * only if it answers us before and after that, so one that starts or stops is not blamed on a firewall.
 */
export async function confirmUnreached<T extends Tried>(
  sources: Sources,
  view: ClusterView,
  poolers: readonly T[],
): Promise<T[]> {
  const tried = await Promise.all(poolers.map(async (pooler) => tryPatiently(sources, onlyServing(view, pooler))));
  if (tried.every(({ unreached }) => unreached === undefined)) return tried;
  const after = await readCluster(sources, { askEntryPoint: false });
  return tried.map((pooler) => onlyServing(after ?? view, pooler));
}

async function tryPatiently<T extends Tried>({ docker }: Sources, pooler: T): Promise<T> {
  const { container, unreached } = pooler;
  if (unreached === undefined) return pooler;
  const command = snippets.tryPorts(addressesOf(unreached), patientTry);
  const { ok, problem, stdout } = await runIn(docker, container, command, { deadline });
  if (ok) return withUnreached(pooler, unreachedIn(stdout, unreached));
  const unknown = `could not check whether it reaches the servers: ${problem}`;
  return { ...withUnreached(pooler, []), problem: pooler.problem ?? unknown };
}

/** No pooler leads clients to a report replica. */
function onlyServing<T extends Tried>(view: ClusterView, pooler: T): T {
  const serving = view.nodes.filter(
    ({ id, postgres, raft }) => postgres.accepting && raft.available && !isReportReplica(view, id),
  );
  const left = (pooler.unreached ?? []).filter(({ container }) => serving.some((node) => node.container === container));
  return withUnreached(pooler, left);
}

function withUnreached<T extends Tried>(pooler: T, unreached: readonly UnreachedServer[]): T {
  return { ...pooler, unreached: unreached.length === 0 ? undefined : unreached };
}

/** For a deploy: what the status would say about the ports that these running poolers reach. */
export async function findUnreached(
  sources: Sources,
  poolers: readonly string[],
): Promise<{ pooler: string; problem: string }[]> {
  if (poolers.length === 0) return [];
  const objects = await answeringObjects(sources.prefix, sources.docker);
  const unreached = serversToTry(objects.containers);
  const view = unreached.length === 0 ? undefined : await readCluster(sources, { objects, askEntryPoint: false });
  if (view === undefined) return [];
  const suspects = poolers.map((container): Tried => ({ container, problem: undefined, unreached }));
  return (await confirmUnreached(sources, view, suspects)).flatMap((one) => {
    const problems = one.problem === undefined ? sentencesOf(view, one) : [`${one.container}: ${one.problem}`];
    return problems.map((problem) => ({ pooler: one.container, problem }));
  });
}

/** A pooler that misses the primary has a problem of its own. One that misses a standby serves its clients today. Pure. */
export function unreachedRemarks(view: ClusterView): string[] {
  return (view.poolers ?? []).flatMap((pooler) => sentencesOf(view, pooler));
}

function sentencesOf(view: ClusterView, { container, unreached = [] }: Tried): string[] {
  const { prefix } = view;
  const from = machineIdOf(prefix, container);
  return unreached.map(
    ({ container: server, host, ports }) =>
      `${container}: it does not reach ${server} at ${host}, port ${ports.join(' and ')}, so it cannot lead clients to that server; ` +
      (dockerRestartAdvice(view, from) ?? firewallAdvice(prefix, from, machineIdOf(prefix, server))),
  );
}

/** For a companion on machine `from` that does not reach the server of machine `to`. Pure. */
export function firewallAdvice(prefix: string, from: number | undefined, to: number | undefined): string {
  const source =
    from === to ? `its own containers, which are in the subnet of ${networkName(prefix)}` : `machine ${from ?? '?'}`;
  return (
    `check that the input rules of a firewall such as ufw on machine ${to ?? '?'} admit ${source} ` +
    `(docs/reference/machines.md#other-firewalls). If all rules of machine ${from ?? '?'} were flushed, ${commandName('provision')} restarts Docker there`
  );
}
