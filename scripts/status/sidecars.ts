/** Status of the containers that run beside the servers: the poolers and the exporter. */
import { commandName } from '../../base/commands.mjs';
import type { Companion } from '../../cluster/image-tag.js';
import type { Leads } from '../../cluster/pooler.js';
import type { ClusterObjects, Docker, Exporter } from '../access/docker.js';
import { whyNoLogin, whyNoMetrics } from './sidecar-probes.js';
import { primaryOf, type ClusterView } from '../access/view.js';

export interface PoolerView {
  readonly container: string;
  readonly leads: Leads;
  /** Host port; undefined when not published. */
  readonly port: number | undefined;
  /** Containers that clients are routed to; empty while clients wait for a server. */
  readonly to: readonly string[];
  /** Why clients cannot connect, and what to do; undefined when they can. */
  readonly problem: string | undefined;
}

export interface ExporterView extends Exporter {
  /** Why Prometheus gets no metrics, and what to do; undefined when it does. */
  readonly problem: string | undefined;
}

/** Milliseconds. The exporter adds up the sizes of all databases. */
const scrapeDeadline = 5_000;
const unpublished = 'its port is not published';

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

/** Asks each pooler for its targets, and tries a login; undefined if the cluster has no poolers. */
export async function readPoolers(
  docker: Docker,
  { poolers = [] }: Pick<ClusterObjects, 'poolers'>,
  deadline: number,
): Promise<PoolerView[] | undefined> {
  if (poolers.length === 0) return undefined;
  return Promise.all(
    poolers.map(async ({ container, leads, postgres, status }) => {
      const seen = { container, leads, port: postgres?.port };
      if (status !== 'running') return { ...seen, to: [], problem: stoppedProblem({ container, status }) };
      const { ok, problem, stdout } = await docker.exec(container, ['pgraft-pooler', 'state'], { deadline });
      const to = /^target=(.+)$/m.exec(stdout)?.[1]?.split(' ') ?? [];
      if (!ok) return { ...seen, to, problem: brokenProblem(container, problem) };
      // a login would wait, as it should
      if (to.length === 0 || stdout.includes('held=yes')) return { ...seen, to, problem: undefined };
      const why = postgres === undefined ? unpublished : await whyNoLogin(postgres, deadline);
      return { ...seen, to, problem: why && brokenProblem(container, `clients cannot log in: ${why}`) };
    }),
  );
}

/** The Poolers block of the status page. Pure. */
export function poolerLines(poolers: readonly PoolerView[]): string[] {
  const width = Math.max(...poolers.map(({ container }) => container.length));
  return poolers.map(({ container, leads, port, to, problem }) => {
    const use = leads === 'primary' ? 'writes' : 'reads';
    const where = problem ?? (to.length === 0 ? 'clients wait for a server' : `leads to ${to.join(', ')}`);
    return `${container.padEnd(width)} : port ${port ?? 'unknown'} for ${use}, ${where}`;
  });
}

/** Problems that keep clients from connecting. Without a primary, it is no pooler's fault that they wait. Pure. */
export function poolerProblems(view: ClusterView): string[] {
  const hasPrimary = primaryOf(view) !== undefined;
  return (view.poolers ?? []).flatMap(({ container, to, problem }) => {
    const why = problem ?? (to.length === 0 && hasPrimary ? brokenProblem(container, 'it finds no server') : undefined);
    return why === undefined ? [] : [`${container}: ${why}`];
  });
}

/** Asks the exporter for the primary's metrics; undefined if the cluster has no exporter. */
export async function readExporter(
  { exporter }: Pick<ClusterObjects, 'exporter'>,
  view: ClusterView,
): Promise<ExporterView | undefined> {
  if (exporter === undefined) return undefined;
  const { container, status, host, port } = exporter;
  if (status !== 'running') return { ...exporter, problem: stoppedProblem(exporter) };
  const why =
    host === undefined || port === undefined
      ? unpublished
      : await whyNoMetrics({ host, port }, primaryOf(view)?.container, scrapeDeadline);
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

/** The companions that the status page names as not working. Pure. */
export function brokenCompanions(view: ClusterView): Companion[] {
  const named = { pooler: poolerProblems(view), exporter: exporterRemarks(view) };
  return (['pooler', 'exporter'] as const).filter((companion) => named[companion].length > 0);
}
