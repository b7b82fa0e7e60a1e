/** The rules that depend on a cluster's data, and so can change between two deploys of the same code. Read-only. */
import { hasNewerImage } from '../../access/data-versions.js';
import { withLive } from '../../access/open.js';
import { UserError } from '../../lib/errors.js';
import { merged } from '../../preflight/findings.js';
import { expectUpgradable, previewUpgrade, versionChangeIn, type VersionChange } from '../upgrade/check.js';
import { findCollationChanges } from './collation-changes.js';
import { findLostDependencies } from './lost-dependencies.js';
import { findServerObstacles } from './obstacles.js';
import type { PendingDeploy } from './pending-deploy.js';
import type { RuleFindings } from './walk-rules.js';
import { checkWorkerRoom } from './worker-room.js';

const settled: Partial<Record<VersionChange['decision'], string>> = {
  finish: 'An upgrade of PostgreSQL was interrupted after its point of no return. The deploy finishes it.',
  undo: 'An upgrade of PostgreSQL was interrupted before its point of no return. The deploy undoes it first.',
};

export function checkPostgresVersion({ cluster, seen }: PendingDeploy): RuleFindings {
  const { refusals, decision } = versionChangeIn(cluster, seen);
  // checkUpgrade() tells of one that can begin
  return { refusals, warnings: refusals.length > 0 ? [] : [settled[decision] ?? []].flat(), upgrade: null };
}

export async function checkData(deploy: PendingDeploy): Promise<RuleFindings> {
  const { cluster, docker, isBuilt } = deploy;
  // listed again: the trials may have taken minutes
  const { containers, volumes } = await docker.objects(cluster.prefix);
  const { answering, facts, restarts, warnings, ...obstacles } = await findServerObstacles(containers, cluster, docker);
  const staying = containers.filter(({ node }) => cluster.definitions[node] !== undefined);
  const lost = await findLostDependencies(cluster.server, { containers: staying, answering, isBuilt }, deploy);
  const room = await checkWorkerRoom(cluster, { containers: staying, volumes, facts, isBuilt }, docker);
  const sorting = isBuilt ? await findCollationChanges(cluster.server.image, staying, docker) : {};
  return {
    ...merged(obstacles, lost, room, sorting),
    restarts,
    warnings: warnings.concat(room.warnings ?? [], sorting.warnings ?? []),
  };
}

export async function checkUpgrade(deploy: PendingDeploy): Promise<RuleFindings> {
  const { cluster, seen, isBuilt, report } = deploy;
  if (!versionChangeIn(cluster, seen).upgrades) return {};
  const { objects } = seen;
  if (report === undefined) return previewUpgrade(cluster, { objects, isBuilt });
  // once the roll has begun, it may be what makes the cluster healthy; Join applies these rules again
  if (hasNewerImage(objects)) return {};
  try {
    await withLive(cluster, async (live) => expectUpgradable(cluster, live, report));
    return {};
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { refusals: [error.message] };
  }
}
