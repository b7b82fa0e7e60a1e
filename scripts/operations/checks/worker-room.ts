/**
 * Refuses an edit that leaves a background worker no room. PostgreSQL starts without that worker and only logs it, so
 * the trial passes. Parallel queries are not counted: they run without workers too.
 */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { ownWorkers, restartSettingsIn, workerLimitIn } from '../../../cluster/settings/postgres.js';
import type { ClusterObjects, Container, Docker } from '../../access/docker.js';
import { activeEngines } from '../../access/engines.js';
import type { ServerFacts } from '../../access/server-facts.js';
import type { Findings } from '../../preflight/findings.js';
import { declaredSettings } from '../settings/declared-settings.js';
import { countRegistered, hasOtherLibraries, jobWorkers, type WorkerSetup } from './count-workers.js';

interface Existing extends Pick<ClusterObjects, 'containers' | 'volumes'> {
  /** Of the primary, or else of another server; undefined if none answers. */
  readonly facts: ServerFacts | undefined;
  readonly isBuilt: boolean;
}

type WorkerFindings = Partial<Findings> & { readonly warnings?: readonly string[] };

/** @throws UserError when Docker does not answer */
export async function checkWorkerRoom(
  cluster: HookCluster,
  existing: Existing,
  docker: Docker,
): Promise<WorkerFindings> {
  const { containers, volumes, facts, isBuilt } = existing;
  const altered = facts?.files.filter(({ file }) => file.endsWith('/postgresql.auto.conf')) ?? [];
  const setup = { ...cluster.server, settings: { ...valuesOf(altered), ...declaredSettings(cluster) } };
  const limit = workerLimitIn(setup.environment);
  const own = ownWorkers(setup.environment, setup.settings);
  const { registered, ...findings } = await countDeclared(setup, isBuilt, docker);
  const workers = own + (registered ?? 0) + jobWorkers(setup);
  const subscriptions = facts?.subscriptions ?? 0;
  const least = workers + subscriptions;
  // the trial refuses what is no number
  if (Number.isNaN(limit) || limit >= least) return findings;

  const shares = [
    `${own} for pgraft and PostgreSQL`,
    ...(workers > own ? [`${workers - own} for preloadLibraries`] : []),
    ...(subscriptions > 0 ? [`${subscriptions} for subscriptions`] : []),
  ];
  const uncounted =
    registered === undefined ? ' and for the workers of preloadLibraries that could not be counted' : '';
  const shortage =
    `max_worker_processes = ${limit} leaves a background worker no room; set it to at least ${least} in postgresSettings ` +
    `(${shares.join(', ')}), and higher for parallel queries${uncounted}`;
  // without containers nothing tells what the servers ran with, and the deploy is their repair
  const isTolerated =
    containers.length === 0
      ? limit >= own && cluster.nodes.some(({ volume }) => volumes.includes(volume))
      : await haveShortage(containers, { workers, limit }, facts ? valuesOf(facts.files) : setup.settings, docker);
  return { ...findings, ...(isTolerated ? { warnings: [`${shortage}.`] } : { refusals: [shortage] }) };
}

async function countDeclared(
  setup: WorkerSetup,
  isBuilt: boolean,
  docker: Docker,
): Promise<Partial<Findings> & { readonly registered?: number }> {
  // the review says already that the settings were not tried
  if (!isBuilt && hasOtherLibraries(setup)) return {};
  const count = await countRegistered(setup, activeEngines(docker).engines[0]);
  if (count.kind === 'counted') return { registered: count.workers };
  if (count.kind === 'no-start')
    return { unchecked: [`Whether the workers of preloadLibraries have room: ${count.problem}.`] };
  return { unanswered: [`the workers of preloadLibraries could not be counted: ${count.problem}`] };
}

/** Whether each server already needs as many workers, and lacks as many. A roll that has begun must not spread a shortage. */
async function haveShortage(
  containers: readonly Container[],
  declared: { readonly workers: number; readonly limit: number },
  settings: WorkerSetup['settings'],
  docker: Docker,
): Promise<boolean> {
  for (const { container, image = '', environment = [] } of containers) {
    const setup = { image, environment, settings: { ...settings, ...restartSettingsIn(environment) } };
    const count = await countRegistered(setup, docker.engineOf(container));
    const workers =
      ownWorkers(setup.environment, setup.settings) +
      (count.kind === 'counted' ? count.workers : 0) +
      jobWorkers(setup);
    const lacking = workers - workerLimitIn(environment);
    if (workers < declared.workers || lacking < declared.workers - declared.limit) return false;
  }
  return true;
}

function valuesOf(entries: ServerFacts['files']): Record<string, string> {
  return Object.fromEntries(entries.map(({ name, value }) => [name, value]));
}
