/** Status of the containers that run beside the servers: the poolers and the exporter. */
import { commandName } from '../../base/commands.mjs';
import { machineIdOf } from '../../cluster/hosts.js';
import type { Companion } from '../../cluster/image-tag.js';
import type { ClusterObjects, Docker, Exporter, Pooler } from '../access/docker.js';
import { whyNoLogin, whyNoMetrics, whyNoSession } from '../access/sidecar-probes.js';
import { dockerOn, type Engine } from '../access/engine.js';
import { answeringServers, primaryOf, type ClusterView } from '../access/view.js';
import type { Engines } from '../access/engines.js';
import { declaredMachines } from '../access/declared-machines.js';
import { creatingCommand } from '../lib/own-stack.js';
import { dockerRestartAdvice } from './firewall.js';
import { dockerFor } from './machine-advice.js';
import { addressesOf, firewallAdvice, quickTry, serversToTry, unreachedIn } from './pooler-reach.js';
import type { ExporterView, PoolerView, UnreachedServer } from '../access/view-details.js';
import { dockerAt } from '../access/docker-errors.js';
import { runIn } from '../access/image/client.js';
import { snippets } from '../access/image/snippets.js';

/** Milliseconds. The exporter adds up the sizes of all databases. */
const scrapeDeadline = 5_000;
const unpublished = 'its port is not published';
/** PostgreSQL's words, because an error that PgBouncer remembers has lost its SQLSTATE. */
const fullServer = /too many clients|remaining connection slots/;
const fullProblem =
  'the server is full, so no new connection to it opens; end sessions there, or raise max_connections';

const lateAddressFix =
  'The machine did not have that address when Docker started. Set the sysctl net.ipv4.ip_nonlocal_bind=1 there';

/** The problem of a pooler or exporter that runs without the cluster's network, and so without its ports. */
function cutOffProblem({ offNetwork, lostNetwork }: Pick<Exporter, 'offNetwork' | 'lostNetwork'>): string | undefined {
  if (offNetwork === true) return `cut off from the cluster's network; ${commandName('start')} connects it again`;
  if (lostNetwork !== true) return undefined;
  return `its network was removed; ${creatingCommand(declaredMachines().prefix)} recreates the network and the container`;
}

/** The problem of a pooler or exporter that is not running. */
function stoppedProblem(
  { container, status, startError }: Pick<Exporter, 'container' | 'status' | 'startError'>,
  engine: Engine,
): string {
  if (startError !== undefined) {
    const fix = /cannot assign requested address/i.test(startError) ? lateAddressFix : 'Fix that';
    return `the container is ${status}, because Docker could not start it: ${startError}. ${fix}, and run ${commandName('start')}`;
  }
  const remedy =
    status === 'paused'
      ? `${dockerOn(engine)} unpause ${container} brings it back`
      : `${commandName('start')} starts it`;
  return `the container is ${status}; ${remedy}`;
}

/** For a pooler or exporter that runs and does not serve. */
function brokenAdvice(container: string, docker: string): string {
  const firewallFix =
    ". Check that the input rules of the machine's firewall, such as ufw, admit its own containers. " +
    `If all rules were flushed, ${commandName('provision')} restarts Docker there`;
  // only a machine of hosts is expected to have a firewall
  const flushed = docker === dockerAt(undefined) ? '' : firewallFix;
  return `${commandName('start')} configures it again, and ${docker} logs ${container} tells more${flushed}`;
}

/** The companions are read before the firewall. Where Docker's rules are gone, that replaces the guesses at a cause. Pure. */
export function withDockerRestarts(view: ClusterView): ClusterView {
  const { prefix, poolers, exporters } = view;
  const corrected = <T extends Pick<PoolerView, 'problem'>>(container: string, one: T): T => {
    const id = machineIdOf(prefix, container);
    const advice = dockerRestartAdvice(view, id);
    if (advice === undefined) return one;
    const guesses = [brokenAdvice(container, dockerFor(view, id)), firewallAdvice(prefix, id, id)];
    return { ...one, problem: guesses.reduce((text, guess) => text?.replace(guess, advice), one.problem) };
  };
  const ofPooler = (one: PoolerView) => ({
    ...corrected(one.container, one),
    ...(one.session && { session: corrected(one.container, one.session) }),
  });
  const ofExporters = exporters?.map((one) => corrected(one.container, one));
  return {
    ...view,
    ...(poolers && { poolers: poolers.map(ofPooler) }),
    ...(ofExporters && { exporter: ofExporters[0], exporters: ofExporters }),
  };
}

/**
 * Asks each pooler for its targets, and logs in through each address; undefined if the cluster has no poolers.
 * Their `unreached` are only suspicions, which confirmUnreached() has to check.
 */
export async function readPoolers(
  docker: Docker,
  { poolers = [], containers = [] }: Partial<Pick<ClusterObjects, 'poolers' | 'containers'>>,
  deadline: number,
): Promise<PoolerView[] | undefined> {
  if (poolers.length === 0) return undefined;
  const servers = serversToTry(containers);
  const views = await Promise.all(poolers.map(async (pooler) => readPooler(docker, pooler, servers, deadline)));
  // with hosts, poolers know the servers by address
  const nameOf = (host: string) =>
    containers.find(({ machine, postgres }) => machine !== undefined && postgres?.host === host)?.container ?? host;
  return views.map((view) => ({ ...view, to: view.to.map(nameOf) }));
}

async function readPooler(
  docker: Docker,
  pooler: Pooler,
  servers: readonly UnreachedServer[],
  deadline: number,
): Promise<PoolerView> {
  const { container, leads, postgres, session, status } = pooler;
  const viewOf = (to: readonly string[], ofPool: string | undefined, ofSession: string | undefined): PoolerView => ({
    ...{ container, leads, port: postgres?.port, to, problem: ofPool },
    ...(session && { session: { port: session.port, problem: ofSession } }),
  });
  const engine = docker.engineOf(container);
  if (status !== 'running') return viewOf([], stoppedProblem(pooler, engine), stoppedProblem(pooler, engine));
  const cutOff = cutOffProblem(pooler);
  if (cutOff !== undefined) return viewOf([], cutOff, cutOff);
  const before = await readPoolerState(docker, container, deadline, servers);
  const { serves, password, unreached } = before;
  const [ofPool, ofSession] = await Promise.all([
    serves ? (postgres ? whyNoLogin(engine, postgres, password, deadline) : unpublished) : undefined,
    serves && session ? whyNoSession(engine, { container, endpoint: session }, password, deadline) : undefined,
  ]);
  const atPool = ofPool && `clients cannot log in: ${ofPool}`;
  const atSession = ofSession && `clients of the session address cannot log in: ${ofSession}`;
  // a login waits, as it should, if a switchover or a failover has begun since
  const now = (atPool ?? atSession) === undefined ? before : await readPoolerState(docker, container, deadline);
  const isUnchanged = now.serves && String(now.to) === String(before.to);
  const problemOf = (atLogin: string | undefined) => {
    const why = now.failure ?? (isUnchanged ? atLogin : undefined);
    return why && (fullServer.test(why) ? fullProblem : `${why}; ${brokenAdvice(container, dockerOn(engine))}`);
  };
  return {
    ...viewOf(now.to, problemOf(atPool), problemOf(atSession)),
    ...(unreached.length > 0 && { unreached }),
    // during a switchover or without a server, clients are meant to wait
    ...(now.serves && now.waiting && { waiting: now.waiting }),
  };
}

/** @param servers those whose ports the same command tries */
export async function readPoolerState(
  docker: Docker,
  container: string,
  deadline: number,
  servers: readonly UnreachedServer[] = [],
) {
  const command =
    servers.length === 0
      ? snippets.poolerStateAndPassword
      : snippets.poolerStateAndPorts(addressesOf(servers), quickTry);
  const { ok, problem, stdout } = await runIn(docker, container, command, { deadline });
  const to = /^target=(.+)$/m.exec(stdout)?.[1]?.split(' ') ?? [];
  const queue = /^waiting=(\d+) (\d+)$/m.exec(stdout);
  return {
    to,
    waiting: queue === null ? undefined : { clients: Number(queue[1]), longestSeconds: Number(queue[2]) },
    serves: ok && to.length > 0 && !stdout.includes('held=yes'),
    password: /:pgraft_pooler:(.+)$/m.exec(stdout)?.[1] ?? '',
    failure: ok ? undefined : problem,
    unreached: unreachedIn(stdout, servers),
  };
}

/** The Poolers block of the status page. Pure. */
export function poolerLines(poolers: readonly PoolerView[]): string[] {
  const width = Math.max(...poolers.map(({ container }) => container.length));
  return poolers.flatMap((pooler) => {
    const { container, leads, to, session } = pooler;
    const line = (use: string, { port, problem }: Pick<PoolerView, 'port' | 'problem'>) => {
      const where = problem ?? (to.length === 0 ? 'clients wait for a server' : `leads to ${to.join(', ')}`);
      return `${container.padEnd(width)} : port ${port ?? 'unknown'} for ${use}, ${where}`;
    };
    return [...(session ? [line('sessions', session)] : []), line(leads === 'primary' ? 'writes' : 'reads', pooler)];
  });
}

/** Problems that keep clients from connecting. Without a primary, it is no pooler's fault that they wait. Pure. */
export function poolerProblems(view: ClusterView): string[] {
  return problemsOfPoolers(view).map(({ container, why }) => `${container}: ${why}`);
}

function problemsOfPoolers(view: ClusterView): { container: string; why: string }[] {
  const hasPrimary = primaryOf(view) !== undefined;
  return (view.poolers ?? []).flatMap(({ container, to, problem, session }) => {
    const id = machineIdOf(view.prefix, container);
    const advice = dockerRestartAdvice(view, id) ?? brokenAdvice(container, dockerFor(view, id));
    const why = problem ?? (to.length === 0 && hasPrimary ? `it finds no server; ${advice}` : undefined);
    return [...new Set([why, session?.problem])].flatMap((one) => (one === undefined ? [] : [{ container, why: one }]));
  });
}

/** The view's fields for the exporter, or with `hosts` for that of each machine. */
export async function readExporters(
  docker: Engines,
  objects: Pick<ClusterObjects, 'exporter' | 'exporters'>,
  view: ClusterView,
): Promise<Pick<ClusterView, 'exporter' | 'exporters'>> {
  if (objects.exporters === undefined) return { exporter: await readExporter(docker, objects, view) };
  const read = await Promise.all(objects.exporters.map(async (exporter) => readExporter(docker, { exporter }, view)));
  const exporters = read.filter((exporter) => exporter !== undefined);
  return { exporter: exporters[0], exporters };
}

/** Asks the exporter for the primary's metrics, or for those of its machine's server; undefined if there is none. */
export async function readExporter(
  { engineOf }: Engines,
  { exporter }: Pick<ClusterObjects, 'exporter'>,
  view: ClusterView,
): Promise<ExporterView | undefined> {
  if (exporter === undefined) return undefined;
  const { container, status, host, port, machine } = exporter;
  const engine = engineOf(container);
  if (status !== 'running') return { ...exporter, problem: stoppedProblem(exporter, engine) };
  const cutOff = cutOffProblem(exporter);
  if (cutOff !== undefined) return { ...exporter, problem: cutOff };
  const server =
    machine === undefined
      ? primaryOf(view)?.container
      : answeringServers(view).find(({ id }) => id === machine)?.endpoint.host;
  const why =
    host === undefined || port === undefined
      ? unpublished
      : await whyNoMetrics(engine, { host, port }, server, scrapeDeadline);
  if (why === undefined) return { ...exporter, problem: undefined };
  const cause = `Prometheus gets no metrics: ${why}`;
  // The exporter shares its network with the poolers of its machine, so what keeps them from the server keeps it too.
  const isBlocked = view.poolers?.some(
    (pooler) =>
      machineIdOf(view.prefix, pooler.container) === machine && pooler.unreached?.some((one) => one.host === server),
  );
  const problem =
    isBlocked === true
      ? `${cause}; ${firewallAdvice(view.prefix, machine, machine)}`
      : `${cause}; ${brokenAdvice(container, dockerOn(engine))}`;
  return { ...exporter, problem };
}

/** The exporters that were read, with or without `hosts`. Pure. */
export function exportersIn({
  exporter,
  exporters,
}: Pick<ClusterView, 'exporter' | 'exporters'>): readonly ExporterView[] {
  return exporters ?? (exporter === undefined ? [] : [exporter]);
}

/** The Monitoring block of the status page. Pure. */
export function exporterLine({ container, port, problem }: ExporterView): string {
  return `${container} : port ${port ?? 'unknown'}, ${problem ?? 'metrics for Prometheus'}`;
}

/** A broken exporter is only a remark: the cluster is healthy without it. Pure. */
export function exporterRemarks(view: Pick<ClusterView, 'exporter' | 'exporters'>): string[] {
  return exportersIn(view).flatMap(({ container, problem }) =>
    problem === undefined ? [] : [`${container}: ${problem}`],
  );
}

/** The companions that the status page names as not working. A full server is not their fault. Pure. */
export function brokenCompanions(view: ClusterView): Companion[] {
  const pooler = problemsOfPoolers(view).filter(({ why }) => why !== fullProblem);
  const named = { pooler, exporter: exporterRemarks(view) };
  return (['pooler', 'exporter'] as const).filter((companion) => named[companion].length > 0);
}
