/** Where the poolers lead, by their own word. */
import type { Leads } from '../../cluster/pooler.js';
import type { ClusterObjects, Docker, Exporter } from './docker.js';
import type { ClusterView } from './view.js';

export interface PoolerView {
  readonly container: string;
  readonly leads: Leads;
  /** On this machine; undefined when not published. */
  readonly port: number | undefined;
  /** Containers that its clients get to; empty while they wait for one. */
  readonly to: readonly string[];
  /** Why nobody gets in, and what to do; undefined when all is well. */
  readonly problem: string | undefined;
}

/** Of a container beside the servers that does not run. Pure. */
function stoppedProblem(status: string): string {
  return `the container is ${status}; npm start starts it`;
}

/** Undefined when there are none. */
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

/** The block of the status page. Pure. */
export function poolerLines(poolers: readonly PoolerView[]): string[] {
  const width = Math.max(...poolers.map(({ container }) => container.length));
  return poolers.map(({ container, leads, port, to, problem }) => {
    const use = leads === 'primary' ? 'writes' : 'reads';
    const where = problem ?? (to.length === 0 ? 'clients wait for a server' : `leads to ${to.join(', ')}`);
    return `${container.padEnd(width)} : port ${port ?? 'unknown'} for ${use}, ${where}`;
  });
}

/** What keeps clients out. Pure. */
export function poolerProblems(poolers: readonly PoolerView[] = []): string[] {
  return poolers.flatMap(({ container, problem }) => (problem === undefined ? [] : [`${container}: ${problem}`]));
}

/** The block of the status page. */
export function exporterLine({ container, port, status }: Exporter): string {
  const what = status === 'running' ? 'metrics for Prometheus' : stoppedProblem(status);
  return `${container} : port ${port ?? 'unknown'}, ${what}`;
}

/** A cluster is healthy without it. */
export function exporterRemarks({ exporter }: Pick<ClusterView, 'exporter'>): string[] {
  if (exporter === undefined || exporter.status === 'running') return [];
  return [`${exporter.container}: ${stoppedProblem(exporter.status)}`];
}
