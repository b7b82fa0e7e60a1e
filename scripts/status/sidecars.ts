/** Status of the containers that run beside the servers: the poolers and the exporter. */
import type { Leads } from '../../cluster/pooler.js';
import type { ClusterObjects, Docker, Exporter } from './docker.js';
import type { ClusterView } from './view.js';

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

/** The problem of a pooler or exporter that is not running. */
function stoppedProblem(status: string): string {
  return `the container is ${status}; npm start starts it`;
}

/** Asks each pooler for its targets; undefined if the cluster has no poolers. */
export async function readPoolers(
  docker: Docker,
  { poolers = [] }: Pick<ClusterObjects, 'poolers'>,
  deadline: number,
): Promise<PoolerView[] | undefined> {
  if (poolers.length === 0) return undefined;
  return Promise.all(
    poolers.map(async ({ container, leads, postgres, status }) => {
      const seen = { container, leads, port: postgres?.port };
      if (status !== 'running') return { ...seen, to: [], problem: stoppedProblem(status) };
      const { ok, problem, stdout } = await docker.exec(container, ['pgraft-pooler', 'state'], { deadline });
      const to = /^target=(.+)$/m.exec(stdout)?.[1]?.split(' ') ?? [];
      return { ...seen, to, problem: ok ? undefined : `${problem}; see docker logs ${container}` };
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

/** Problems that keep clients from connecting. Pure. */
export function poolerProblems(poolers: readonly PoolerView[] = []): string[] {
  return poolers.flatMap(({ container, problem }) => (problem === undefined ? [] : [`${container}: ${problem}`]));
}

/** The Monitoring block of the status page. Pure. */
export function exporterLine({ container, port, status }: Exporter): string {
  const what = status === 'running' ? 'metrics for Prometheus' : stoppedProblem(status);
  return `${container} : port ${port ?? 'unknown'}, ${what}`;
}

/** A stopped exporter is only a remark: the cluster is healthy without it. Pure. */
export function exporterRemarks({ exporter }: Pick<ClusterView, 'exporter'>): string[] {
  if (exporter === undefined || exporter.status === 'running') return [];
  return [`${exporter.container}: ${stoppedProblem(exporter.status)}`];
}
