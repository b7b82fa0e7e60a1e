/** Status of the containers that run beside the servers: the poolers and the exporter. */
import { commandName } from '../../base/commands.mjs';
import type { Endpoint } from '../../cluster/endpoints.js';
import type { Companion } from '../../cluster/image-tag.js';
import type { Leads } from '../../cluster/pooler.js';
import type { ClusterObjects, Docker, Exporter, Pooler } from '../access/docker.js';
import { whyNoLogin, whyNoMetrics } from '../access/sidecar-probes.js';
import { primaryOf, type ClusterView } from '../access/view.js';
import type { Engines } from '../access/engines.js';

export interface PoolerView {
  readonly container: string;
  readonly leads: Leads;
  /** Host port; undefined when not published. */
  readonly port: number | undefined;
  /** Containers that clients are routed to; empty while clients wait for a server. */
  readonly to: readonly string[];
  /** Why clients cannot connect, and what to do; undefined when they can. */
  readonly problem: string | undefined;
  /** The same for the session address. @default - it is for reads, or an older version created it */
  readonly session?: Pick<PoolerView, 'port' | 'problem'>;
}

export interface ExporterView extends Exporter {
  /** Why Prometheus gets no metrics, and what to do; undefined when it does. */
  readonly problem: string | undefined;
}

/** Milliseconds. The exporter adds up the sizes of all databases. */
const scrapeDeadline = 5_000;
const unpublished = 'its port is not published';
/** PostgreSQL's words, because an error that PgBouncer remembers has lost its SQLSTATE. */
const fullServer = /too many clients|remaining connection slots/;
const fullProblem =
  'the server is full, so no new connection to it opens; end sessions there, or raise max_connections';

/** The problem of a pooler or exporter that is not running. */
function stoppedProblem({ container, status }: Pick<Exporter, 'container' | 'status'>): string {
  const remedy =
    status === 'paused' ? `docker unpause ${container} brings it back` : `${commandName('start')} starts it`;
  return `the container is ${status}; ${remedy}`;
}

/** The problem of a pooler or exporter that runs and does not serve. */
function brokenProblem(container: string, why: string): string {
  return `${why}; ${commandName('start')} configures it again, and docker logs ${container} tells more`;
}

/** Asks each pooler for its targets, and logs in through each address; undefined if the cluster has no poolers. */
export async function readPoolers(
  docker: Docker,
  { poolers = [] }: Pick<ClusterObjects, 'poolers'>,
  deadline: number,
): Promise<PoolerView[] | undefined> {
  if (poolers.length === 0) return undefined;
  return Promise.all(poolers.map(async (pooler) => readPooler(docker, pooler, deadline)));
}

async function readPooler(docker: Docker, pooler: Pooler, deadline: number): Promise<PoolerView> {
  const { container, leads, postgres, session, status } = pooler;
  const viewOf = (to: readonly string[], ofPool: string | undefined, ofSession: string | undefined): PoolerView => ({
    ...{ container, leads, port: postgres?.port, to, problem: ofPool },
    ...(session && { session: { port: session.port, problem: ofSession } }),
  });
  if (status !== 'running') return viewOf([], stoppedProblem(pooler), stoppedProblem(pooler));
  const before = await readState(docker, container, deadline);
  const logIn = async (address: Endpoint | undefined, what: string) => {
    const why =
      address === undefined
        ? unpublished
        : await whyNoLogin(docker.engineOf(container), address, before.password, deadline);
    return why && `${what}: ${why}`;
  };
  const [atPool, atSession] = await Promise.all([
    before.serves ? logIn(postgres, 'clients cannot log in') : undefined,
    before.serves && session ? logIn(session, 'clients of the session address cannot log in') : undefined,
  ]);
  // a login waits, as it should, if a switchover or a failover has begun since
  const now = (atPool ?? atSession) === undefined ? before : await readState(docker, container, deadline);
  const isUnchanged = now.serves && String(now.to) === String(before.to);
  const problemOf = (atLogin: string | undefined) => {
    const why = now.failure ?? (isUnchanged ? atLogin : undefined);
    return why && (fullServer.test(why) ? fullProblem : brokenProblem(container, why));
  };
  return viewOf(now.to, problemOf(atPool), problemOf(atSession));
}

/** One docker exec, which is what takes the time. The poolers of all versions have the password in this file. */
async function readState(docker: Docker, container: string, deadline: number) {
  const command = ['sh', '-c', 'pgraft-pooler state && cat /var/lib/pgraft-pooler/pgpass'];
  const { ok, problem, stdout } = await docker.exec(container, command, { deadline });
  const to = /^target=(.+)$/m.exec(stdout)?.[1]?.split(' ') ?? [];
  return {
    to,
    serves: ok && to.length > 0 && !stdout.includes('held=yes'),
    password: /:pgraft_pooler:(.+)$/m.exec(stdout)?.[1] ?? '',
    failure: ok ? undefined : problem,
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
  const hasPrimary = primaryOf(view) !== undefined;
  return (view.poolers ?? []).flatMap(({ container, to, problem, session }) => {
    const why = problem ?? (to.length === 0 && hasPrimary ? brokenProblem(container, 'it finds no server') : undefined);
    return [...new Set([why, session?.problem])].flatMap((one) => (one === undefined ? [] : [`${container}: ${one}`]));
  });
}

/** Asks the exporter for the primary's metrics; undefined if the cluster has no exporter. */
export async function readExporter(
  { engineOf }: Engines,
  { exporter }: Pick<ClusterObjects, 'exporter'>,
  view: ClusterView,
): Promise<ExporterView | undefined> {
  if (exporter === undefined) return undefined;
  const { container, status, host, port } = exporter;
  if (status !== 'running') return { ...exporter, problem: stoppedProblem(exporter) };
  const why =
    host === undefined || port === undefined
      ? unpublished
      : await whyNoMetrics(engineOf(container), { host, port }, primaryOf(view)?.container, scrapeDeadline);
  return { ...exporter, problem: why && brokenProblem(container, `Prometheus gets no metrics: ${why}`) };
}

/** The Monitoring block of the status page. Pure. */
export function exporterLine({ container, port, problem }: ExporterView): string {
  return `${container} : port ${port ?? 'unknown'}, ${problem ?? 'metrics for Prometheus'}`;
}

/** A broken exporter is only a remark: the cluster is healthy without it. Pure. */
export function exporterRemarks({ exporter }: Pick<ClusterView, 'exporter'>): string[] {
  return exporter?.problem === undefined ? [] : [`${exporter.container}: ${exporter.problem}`];
}

/** The companions that the status page names as not working. A full server is not their fault. Pure. */
export function brokenCompanions(view: ClusterView): Companion[] {
  const pooler = poolerProblems(view).filter((problem) => !problem.endsWith(fullProblem));
  const named = { pooler, exporter: exporterRemarks(view) };
  return (['pooler', 'exporter'] as const).filter((companion) => named[companion].length > 0);
}
