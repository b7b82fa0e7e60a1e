/**
 * The rules by which a deploy is refused before any server is touched. The hooks apply them (prepare-deploy.ts), and so
 * does plan review. Nothing here builds an image or writes a file.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { readRecord, recordPath } from '../../../cluster/cluster-record.js';
import { trialHash } from '../../../cluster/container-definition.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hostPorts } from '../../../cluster/topology.js';
import { findShortages } from '../../preflight/capacity.js';
import { findObstacles, findPortObstacles, portObstacles } from '../../preflight/guards.js';
import { projectDirectory } from '../../lib/paths.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import { checkMachines } from '../machines/preflight.js';
import { merged, type Findings } from '../../preflight/findings.js';
import { findLostDependencies } from './lost-dependencies.js';
import { findServerObstacles, type Obstacles, type Restart } from './obstacles.js';
import { reportRefusals } from './report-refusals.js';
import { tryTls } from '../tls/users-certificate.js';
import { hasNewBucket, trySettings } from './trial.js';
import { checkWorkerRoom } from './worker-room.js';
import type { PlannedUpgrade } from '../../plan/upgrade.js';
import { findVersionChange, previewUpgrade, type VersionChange } from '../upgrade/check.js';
import { UnreachableError } from '../../access/docker-errors.js';
import { isPassive, readSiteIfKnown, type Site } from '../../access/site.js';
import { isRefusal } from '../../lib/errors.js';
import { pendingSource, siteRefusal } from '../sites/rules.js';
import { hasImage } from '../../access/engines.js';

export interface RuleTools {
  readonly docker: Docker;
  /** The prefixes of the clusters that the same deploy deletes: Guard waits for their ports. @default - none */
  readonly deleted?: readonly string[];
}

interface Refusals {
  readonly refusals: string[];
  readonly unchecked: string[];
  readonly restarts: readonly Restart[];
  readonly warnings?: readonly string[];
  /** See ReviewInput. */
  readonly upgrade?: PlannedUpgrade | null;
}

const settled: Partial<Record<VersionChange['decision'], string>> = {
  finish: 'An upgrade of PostgreSQL was interrupted after its point of no return. The deploy finishes it.',
  undo: 'An upgrade of PostgreSQL was interrupted before its point of no return. The deploy undoes it first.',
};

/**
 * What a deploy of `cluster` would be refused for, and what could not be checked. Whether Terraform's state knows the
 * cluster's objects is not among the rules: only the hook Guard asks that.
 *
 * @returns also the servers that the deploy restarts, which Terraform's plan does not show
 * @throws UserError when Docker does not answer
 */
export async function findRefusals(cluster: HookCluster, tools: RuleTools): Promise<Refusals> {
  const machines = await checkMachines(cluster, tools.docker);
  // the other rules need the machines' engines
  if (machines.refusals.length > 0) return { refusals: [...machines.refusals], unchecked: [], restarts: [] };
  const [objects, isBuilt] = await Promise.all([
    tools.docker.objects(cluster.prefix),
    hasImage(cluster.server.image, tools.docker),
  ]);
  const change = await findVersionChange(cluster, objects, tools.docker);
  // the data's needs and the trial would only repeat it
  if (change.refusals.length > 0) return { refusals: [...change.refusals], unchecked: [], restarts: [], upgrade: null };
  const site = await readSiteIfKnown(cluster.prefix, tools.docker);
  const ofSite = await checkSite(cluster, site, isBuilt, tools);
  const { upgrade = null, ...ofUpgrade } =
    change.upgrades && !isPassive(site) ? await previewUpgrade(cluster, { objects, isBuilt }) : {};
  const [host, data, trial, tls] = await Promise.all([
    checkHost(cluster, objects, tools),
    checkData(cluster, objects, isBuilt, tools),
    previewTrial(cluster, isBuilt, tools),
    tryTls(cluster, tools, isBuilt),
  ]);
  const { refusals, unchecked, unanswered } = merged(machines, ofSite, ofUpgrade, host, data, trial, tls);
  return {
    refusals: [...refusals],
    unchecked: [...unchecked, ...unanswered.map((problem) => `${problem}.`)],
    restarts: data.restarts,
    warnings: data.warnings.concat(settled[change.decision] ?? []),
    upgrade,
  };
}

async function checkSite(cluster: HookCluster, site: Site, isBuilt: boolean, { docker }: RuleTools): Promise<Findings> {
  const refusal = siteRefusal(cluster, site);
  if (refusal !== undefined || cluster.standbyOf === undefined) return merged({ refusals: [refusal ?? []].flat() });
  if (!isBuilt)
    return merged({ unchecked: ['Whether the archive of standbyOf can be read: the image is not built yet.'] });
  try {
    await pendingSource(cluster, site, docker);
    return merged();
  } catch (error) {
    if (!isRefusal(error) || error instanceof UnreachableError) throw error;
    return merged({ refusals: [error.message] });
  }
}

/** Ports, memory, disk and report replicas. These need no image. */
export async function checkHost(
  cluster: HookCluster,
  objects: ClusterObjects,
  { docker, deleted = [] }: RuleTools,
): Promise<Findings> {
  const isNew = objects.containers.length + objects.volumes.length + objects.networks.length === 0;
  const [conflicts, shortages] = await Promise.all([
    isNew ? findObstacles(cluster, docker, { sweepComes: true, deleted }) : findBusyPorts(cluster, docker),
    findShortages(cluster, cluster.server, docker),
  ]);
  const ofServers = [...portsOfOtherServers(cluster, objects), ...reportRefusals(cluster.nodes, objects.containers)];
  return merged({ refusals: [...conflicts, ...ofServers, ...shortages] });
}

/** What depends on the data, and so can change between two deploys of the same code. */
export async function checkData(
  cluster: HookCluster,
  { containers, volumes }: ClusterObjects,
  isBuilt: boolean,
  tools: RuleTools,
): Promise<Omit<Obstacles, 'answering' | 'facts'>> {
  const { answering, facts, restarts, warnings, ...obstacles } = await findServerObstacles(
    containers,
    cluster,
    tools.docker,
  );
  const staying = containers.filter(({ node }) => cluster.definitions[node] !== undefined);
  const lost = await findLostDependencies(cluster.server, { containers: staying, answering, isBuilt }, tools);
  const room = await checkWorkerRoom(cluster, { containers: staying, volumes, facts, isBuilt }, tools.docker);
  return { ...merged(obstacles, lost, room), restarts, warnings: warnings.concat(room.warnings ?? []) };
}

/** Whether an earlier deploy has tried this image with these settings and this backup store. */
export function hasPassedTrial(cluster: HookCluster): boolean {
  const { tried } = readRecord(recordPath(projectDirectory, cluster.prefix));
  return tried?.settings === trialHash(cluster) && tried.problem === undefined;
}

async function previewTrial(cluster: HookCluster, isBuilt: boolean, tools: RuleTools): Promise<Findings> {
  if (isBuilt && hasPassedTrial(cluster)) return merged();
  return merged(
    isBuilt
      ? await trySettings(cluster, tools)
      : {
          unchecked: [
            'Whether the image builds, and PostgreSQL starts in it with these settings: it is not built yet.',
          ],
        },
    (await hasNewBucket(cluster, tools.docker))
      ? { unchecked: ['Whether the backup store can be written to: only the deploy tries that.'] }
      : {},
  );
}

/** Milliseconds in which a pooler that the same deploy starts or stops holds its port without being listed as running. */
const settling = 3_000;

async function findBusyPorts(cluster: HookCluster, docker: Docker): Promise<string[]> {
  if ((await findPortObstacles(cluster, docker)).length === 0) return [];
  await sleep(settling);
  return findPortObstacles(cluster, docker);
}

/** Servers are replaced in no fixed order, so one cannot count on another having left its port. */
function portsOfOtherServers(cluster: HookCluster, { containers }: ClusterObjects): string[] {
  // each has a machine of its own
  if (cluster.machines !== undefined) return [];
  const staying = containers.filter(({ node, status }) => status === 'running' && node in cluster.definitions);
  const busy = hostPorts(cluster).flatMap(({ port, container }) => {
    const holder = staying.find(
      (one) => one.container !== container && [one.postgres?.port, one.healthPort].includes(port),
    );
    return holder === undefined ? [] : [{ port, holder: `${holder.container} until that is replaced` }];
  });
  return portObstacles(busy, cluster);
}
